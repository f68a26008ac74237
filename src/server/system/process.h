// What a process is given by whoever starts it, made fit for a node that runs
// for months: standard streams, signals, the modes of files, descriptors. For
// the very beginning of main(), but for the last.
#ifndef DOVETAIL_SRC_SERVER_SYSTEM_PROCESS_H_
#define DOVETAIL_SRC_SERVER_SYSTEM_PROCESS_H_

#include <cstddef>
#include <cstdint>
#include <string>

#include "absl/strings/string_view.h"

namespace dovetail::server {

// Opens /dev/null for those of standard input, output and error that are
// closed: else the next file that is opened, one of the database, would get
// what is printed.
void OpenStandardStreams();

// A closed terminal or connection, or a file that may grow no more, is an error
// for who meets it and no reason to end without a word.
void IgnoreSignals();

// What is created from now on is for this user alone.
void KeepFilesPrivate();

// The name of this machine; empty if it has none.
std::string HostName();

// Raises the number of descriptors that this process may have open as far as it
// may, and returns it.
uint64_t RaiseDescriptorLimit();

// Who may have how many of them. Clients come last: their number is up to them,
// and a database or a link between nodes that finds no descriptor is worse than
// a client that asks another node.
struct DescriptorShares {
  int table_files = 0;  // of the database
  size_t client_connections = 0;
  size_t user_connections = 0;
};
// `connections_max`: more are not wanted, for their memory. `data_files`: the
// SST and blob files that exist.
DescriptorShares ShareDescriptors(uint64_t descriptors, size_t connections_max,
                                  uint64_t data_files = 0);

// `text` without line breaks and other control characters, which others may
// have put there: these are shown as \n and \x1b. For a line of the log.
std::string OneLine(absl::string_view text);

}  // namespace dovetail::server

#endif  // DOVETAIL_SRC_SERVER_SYSTEM_PROCESS_H_
