// Gives RocksDB an instrumented std::string. Otherwise TSan's stacks end in
// libstdc++, without the frames of RocksDB that tests/tsan.supp names.
#include <string>

template class std::basic_string<char>;
