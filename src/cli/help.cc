#include "src/cli/help.h"

#include "crdt/type.h"

namespace dovetail::cli {

const char kFooter[] = R"(
Put data that starts with a dash after a double dash:
  dovetail set add shop cart:1 -- -x
Exit codes:
  0  success
  1  failed with no effect; see the error message
  2  invalid command line; nothing was sent
  3  no node could be reached
  4  failed, but may have taken effect: timeout or lost connection
  5  not found (only with --exit-status or --raw; otherwise 0)
  6, 7  `cluster health` found the cluster degraded (6) or critical (7)
Examples:
  dovetail json write shop order:7 '{"customer":"ann","lines":[]}'
  dovetail set add shop cart:1 milk bread
  dovetail --r all set read shop cart:1
  dovetail counter add shop likes -2
  dovetail register write shop code 1234 --ttl 10m
  dovetail register write shop logo --file logo.png     (- is standard input)
  dovetail register read shop logo --raw > copy.png
  dovetail expire shop cart:1 set 24h
  dovetail ttl shop cart:1 set
  dovetail map users ann address:map/city:register write Graz
  dovetail get shop cart:1 --json)";

const char kMapFooter[] = R"(
Forms:
  map BUCKET KEY PATH VERB [ARGUMENT...]  read or change one field. PATH is
                                          NAME:TYPE/NAME:TYPE..., and VERB a verb
                                          of the last type. If a name contains a
                                          slash, write PATH as a JSON list:
                                          '["text/html:register"]'
  map read BUCKET KEY                     read all fields
  map remove BUCKET KEY NAME:TYPE         remove a field and everything in it
  map clear BUCKET KEY                    remove all fields
  map at BUCKET KEY PATH VERB ...         same as the first form, for a bucket
                                          named read, remove, clear or at)";

const char kExecFooter[] = R"(
Each line is one operation or one atomic batch:
  {"type":"set","verb":"add","bucket":"b","key":"k","path":["f:set"],
   "elements":["x","y"]}
  {"batch":[OPERATION,...]}
If the optional `path` is set, the object is a map. Verbs: add remove clear
write write-blind enable disable reset remove-field delete expire expire-at
persist read. Other members: "amount" (counter add), "value" (write), "field"
(remove-field), "ttl_ms" (expire), "at_ms" (expire-at, Unix time), "token"; for
reads "element", "after", "limit", "want_token". A zset has add, increment and
remove, with the member in "elements" and the number as a string in "value"; a list
has push-back, push-front, write and remove, with a position in "elements"; an hll
has add, and merge with the "value" of an export. A json document has write, with an
object as "value" and pointers in "atomic", and patch, with an array of steps. Write
bytes that are not UTF-8 as {"base64":"..."}. Results are printed one per line, in the
order of the input:
  {"line":1,"ok":true,"not_observed":false,"acks":2}
  {"line":2,"ok":true,"present":true,"value":["x","y"]}
  {"line":3,"ok":false,"code":"UNAVAILABLE","message":"...","maybe":true}
"maybe" marks a failed write that may have taken effect. "stand_ins" lists the
fallback nodes that responded; with --json, "nodes" lists all nodes that
responded. Lines run independently, up to --in-flight of them concurrently.
A batch can have conditions: the verbs require-absent, require-unchanged with a
"token", and require-at-least with an "amount". If one does not hold, nothing is
written and the result has "condition_failed". "condition_index" says which one,
counted from 0 among the conditions.
The exit code is 1 if any line failed.)";

const char kExportFooter[] = R"(
Export a bucket to a file and import it again:
  dovetail export shop --output shop.jsonl
  dovetail exec shop.jsonl
exec sets registers, flags and counters to the exported values, and adds elements
and fields to sets and maps. An export contains visible values and expiration
times. It omits causal history (such as removals) and bucket properties; use
`dovetail backup` for a full copy.
If the export fails, the exit code is 1, and the last line on standard output is
incomplete.)";

const char kClusterFooter[] = R"(
With `autopilot on`, nodes join automatically and `drain` removes one.
Manual changes are staged first and take effect on commit:
  dovetail cluster replace b e      (or join, leave, weight; repeatable)
  dovetail cluster plan
  dovetail cluster commit --epoch 4
Sizes in a plan are estimates that assume a node's partitions are equally large.)";

const char kBucketFooter[] = R"(
Bucket properties are request defaults, set with the same options:
  --r LEVEL --w LEVEL --quorums sloppy|strict --durability wal|fsync
  --timeout 500ms --value-bytes-max N --ttl 24h
The value `default` removes a property. A request overrides the properties of its
bucket, except for value-bytes-max, which is a limit. ttl applies to new objects.
The replication factor (N) is set by the ring and is the same for all buckets;
`dovetail bucket describe` shows it.
  dovetail bucket create orders --w all --quorums strict
  dovetail bucket update orders --w default --timeout 1s)";

namespace {

const char* SummaryOf(crdt::Type type) {
  switch (type) {
    case crdt::Type::kSet:
      return "OR-set (observed-remove): a concurrent add wins over a remove";
    case crdt::Type::kRemoveSet:
      return "remove-wins set: a concurrent remove wins over an add";
    case crdt::Type::kGrowSet:
      return "G-set (grow-only): elements cannot be removed";
    case crdt::Type::kCounter:
      return "resettable PN-counter: supports increments and decrements";
    case crdt::Type::kRegister:
      return "LWW register: the last write wins";
    case crdt::Type::kString:
      return "Redis-style string; integer values can be incremented";
    case crdt::Type::kSortedSet:
      return "Redis-style sorted set: members with scores";
    case crdt::Type::kList:
      return "Redis-style list: an ordered sequence of values";
    case crdt::Type::kHll:
      return "HyperLogLog: approximate count of distinct elements";
    case crdt::Type::kMultiValue:
      return "multi-value register: keeps all concurrent writes";
    case crdt::Type::kEnableFlag:
      return "enable-wins flag: a boolean, initially false";
    case crdt::Type::kDisableFlag:
      return "disable-wins flag: a boolean, initially true";
    case crdt::Type::kMap:   // its command takes paths
    case crdt::Type::kJson:  // json/commands.h
    case crdt::Type::kScore:
    case crdt::Type::kExpiry:
      break;
  }
  return nullptr;
}

std::vector<VerbRow> VerbsOf(crdt::Type type) {
  const VerbRow add{"add", "ELEMENT", "add elements"};
  const VerbRow remove{"remove", "ELEMENT", "remove observed elements"};
  const VerbRow read{"read", "",
                     "read all elements, or a page with --after and --limit"};
  const VerbRow contains{"contains", "ELEMENT",
                         "check whether an element is in the set"};
  const VerbRow clear{"clear", "", "remove all observed contents"};
  const VerbRow enable{"enable", "", "set the flag to true"};
  const VerbRow disable{"disable", "", "set the flag to false"};
  const VerbRow read_value{"read", "", "read the value"};
  switch (type) {
    case crdt::Type::kSet:
    case crdt::Type::kRemoveSet:
      return {add, remove, read, contains, clear};
    case crdt::Type::kGrowSet:
      return {add, read, contains};
    case crdt::Type::kCounter:
      return {
          {"add", "AMOUNT",
           "increment by AMOUNT; a negative amount decrements"},
          {"reset", "",
           "reset the counter: undo all observed increments and decrements"},
          read_value};
    case crdt::Type::kRegister:
      return {{"write", "VALUE", "write a value"}, read_value, clear};
    case crdt::Type::kString:
      return {{"write", "VALUE", "write a value and clear any TTL"},
              {"add", "AMOUNT",
               "increment by AMOUNT; a negative amount decrements"},
              read_value,
              clear};
    case crdt::Type::kSortedSet:
      return {
          {"add", "MEMBER_SCORE", "add a member, or set its score"},
          {"increment", "MEMBER_AMOUNT", "increment the score of a member"},
          {"remove", "MEMBER", "remove an observed member"},
          {"read", "",
           "read members in name order, or a page with --after and --limit"},
          clear};
    case crdt::Type::kList:
      return {{"push-back", "VALUE", "append a value"},
              {"push-front", "VALUE", "prepend a value"},
              {"insert", "INDEX_VALUE",
               "insert a value before an index; negative: from the end"},
              {"write", "POSITION_VALUE", "replace the value at a position"},
              {"remove", "POSITION", "remove the value at a position"},
              {"read", "", "read the values; --json shows their positions"},
              clear};
    case crdt::Type::kHll:
      return {add,
              {"read", "", "read the estimated number of distinct elements"}};
    case crdt::Type::kMultiValue:
      return {
          {"write", "VALUE", "write a value, replacing all observed values"},
          {"write-blind", "VALUE",
           "write a value, keeping existing values as siblings"},
          read_value,
          clear};
    case crdt::Type::kEnableFlag:
    case crdt::Type::kDisableFlag:
      return {enable, disable, read_value};
    case crdt::Type::kMap:
    case crdt::Type::kJson:
    case crdt::Type::kScore:
    case crdt::Type::kExpiry:
      break;
  }
  return {};
}

}  // namespace

std::vector<TypeRow> TypeRows() {
  std::vector<TypeRow> rows;
  for (const crdt::Type type : crdt::kAllTypes) {
    if (const char* const summary = SummaryOf(type))
      rows.push_back({crdt::TraitsOf(type).name, summary, VerbsOf(type)});
  }
  return rows;
}

}  // namespace dovetail::cli
