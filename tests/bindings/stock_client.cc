// stock_client ADDRESS REQUEST: calls `execute` with a request in the text
// format of Cap'n Proto and prints the reply. It links only generated code.
#include <capnp/ez-rpc.h>
#include <capnp/serialize-text.h>

#include <cstdio>

#include "net/wire/dovetail.capnp.h"

int main(int argc, char** argv) {
  namespace wire = dovetail::net::wire;
  if (argc != 3) return 2;
  capnp::EzRpcClient client(argv[1]);
  auto request = client.getMain<wire::Dovetail>().executeRequest();
  const capnp::TextCodec text;
  text.decode(argv[2], wire::ExecuteRequest::Builder(request));
  const auto reply = request.send().wait(client.getWaitScope());
  std::puts(text.encode(wire::ExecuteReply::Reader(reply)).cStr());
}
