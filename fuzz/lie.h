// What a faulty node may make of an honest message.
//
// Random bytes hardly ever pass the decoder, name an open question and fit its
// ranges. An honest message with one field bent does all three, and so reaches
// the code that acts on it.
#ifndef DOVETAIL_FUZZ_LIE_H_
#define DOVETAIL_FUZZ_LIE_H_

#include <cstdint>
#include <optional>
#include <vector>

#include "fuzz/choices.h"
#include "replica/protocol/message.h"

namespace dovetail::fuzz {

// What a liar knows of its cluster. Nobody can guess the actor of a process
// that has not started: it is 62 random bits.
struct Known {
  uint32_t partitions = 0;
  std::vector<crdt::ActorId> processes;  // so far
};

// `message` with one field or one byte changed, as its receiver decodes it.
// Nullopt: the decoder refuses it.
std::optional<replica::Message> Lie(replica::Message message,
                                    const Known& known, Choices& choices);

}  // namespace dovetail::fuzz

#endif  // DOVETAIL_FUZZ_LIE_H_
