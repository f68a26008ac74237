// A fake node that reports 300 members, for page_test.py. It prints its address
// and serves until its standard input ends.
#include <iostream>

#include "tests/client/fake_node.h"
#include "tests/console/simulated_view.h"

int main() {
  auto view =
      dovetail::console::SimulatedView(300, 4096, {"asia", "europe", "us"});
  dovetail::console::Disconnect(view.members[286]);
  view.members[41].health->fsync_us = 900'000;
  for (size_t i = 292; i < 300; ++i) {
    view.members[i].health->transfers = i - 270;
    view.members[i].health->transfers_left_ms = (i - 270) * 60'000;
    view.members[i].load->transfer_rate = 48 << 20;
  }
  view.autopilot.state = "on";
  view.autopilot.reason = "transfers";
  view.autopilot.waiting = "data is still moving";
  dovetail::FakeNode node;
  node.SetView(view);
  std::cout << node.address() << std::endl;
  std::cin.get();
}
