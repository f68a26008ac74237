#include "src/cli/help.h"

namespace dovetail::cli {

const char kFooter[] = R"(
Put data that starts with a dash after a double dash:
  dovetail set add shop cart:1 -- -x
Exit codes:
  0  done
  1  failed without effect; the message says why
  2  wrong command line; nothing was sent
  3  no node could be reached
  4  failed, but may have taken effect: a deadline or a lost connection
  5  nothing to read (only with --exit-status or --raw; otherwise 0)
Examples:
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
With `path`, which is optional, the object is a map. Verbs: add remove clear
write write-blind enable disable reset remove-field delete expire expire-at
persist read. Other members: "amount" (counter add), "value" (write), "field"
(remove-field), "ttl_ms" (expire), "at_ms" (expire-at, since 1970), "token"; for
reads "element", "after", "limit", "want_token". A zset has add, increment and
remove, with the member in "elements" and the number as a text in "value"; a list
has push-back, push-front, write and remove, with a position in "elements"; an hll
has add, and merge with the "value" of an export. Write bytes that are not UTF-8 as
{"base64":"..."}. Results are printed one per line, in the order of the input:
  {"line":1,"ok":true,"not_observed":false,"acks":2}
  {"line":2,"ok":true,"present":true,"value":["x","y"]}
  {"line":3,"ok":false,"code":"UNAVAILABLE","message":"...","maybe":true}
"maybe" marks a failed change that may have taken effect. "stand_ins" lists the
nodes that answered in place of owners; with --json, "nodes" lists all nodes that
answered. Lines run independently of each other, --in-flight of them at a time.
The exit code is 1 if any line failed.)";

const char kExportFooter[] = R"(
Write a bucket to a file, and read it back:
  dovetail export shop --output shop.jsonl
  dovetail exec shop.jsonl
exec gives registers, flags and counters the exported values, and adds elements
and fields to sets and maps. An export has the values that a reader sees and the
times when objects expire. It has no history, such as removed elements, and no
properties of the bucket; `dovetail backup` copies everything.
If the export fails, the exit code is 1, and the last line on standard output is
incomplete.)";

const char kClusterFooter[] = R"(
Changes of the members are staged first, and take effect with commit:
  dovetail cluster replace b e      (or join, leave, weight; more than one)
  dovetail cluster plan
  dovetail cluster commit --epoch 4
The bytes in a plan are estimates: every partition of a node counts the same.)";

const char kBucketFooter[] = R"(
Properties are defaults for requests, and use the options of requests:
  --r LEVEL --w LEVEL --quorums sloppy|strict --durability wal|fsync
  --timeout 500ms --value-bytes-max N --ttl 24h
The value `default` removes a property. A request overrides the properties of its
bucket, except for value-bytes-max, which is a limit. ttl applies to new objects.
The number of replicas (N) is set by the ring and is the same for all buckets;
`dovetail bucket describe` shows it.
  dovetail bucket create orders --w all --durability fsync
  dovetail bucket update orders --w default --timeout 1s)";

std::vector<TypeRow> TypeRows() {
  const VerbRow add{"add", "ELEMENT", "add elements"};
  const VerbRow remove{"remove", "ELEMENT",
                       "remove elements that were observed"};
  const VerbRow read{"read", "",
                     "read all elements, or a page with --after and --limit"};
  const VerbRow contains{"contains", "ELEMENT",
                         "check whether an element is in the set"};
  const VerbRow clear{"clear", "", "remove everything that was observed"};
  const VerbRow enable{"enable", "", "set the flag to true"};
  const VerbRow disable{"disable", "", "set the flag to false"};
  const VerbRow read_value{"read", "", "read the value"};
  return {
      {"set",
       "sets; a concurrent add wins over a remove",
       {add, remove, read, contains, clear}},
      {"rwset",
       "sets; a concurrent remove wins over an add",
       {add, remove, read, contains, clear}},
      {"gset", "sets that only grow", {add, read, contains}},
      {"counter",
       "counters",
       {{"add", "AMOUNT", "add a number; a negative one is subtracted"},
        {"reset", "",
         "reset the counter: undo all additions that were observed"},
        read_value}},
      {"register",
       "registers; the last write wins",
       {{"write", "VALUE", "write a value"}, read_value, clear}},
      {"string",
       "texts that can be added to while they are integers, as in Redis",
       {{"write", "VALUE", "write a value; it ends a time to live"},
        {"add", "AMOUNT", "add a number; a negative one is subtracted"},
        read_value,
        clear}},
      {"zset",
       "members with scores, as the sorted sets of Redis",
       {{"add", "MEMBER_SCORE", "add a member, or set its score"},
        {"increment", "MEMBER_AMOUNT", "add a number to the score of a member"},
        {"remove", "MEMBER", "remove what was observed of a member"},
        {"read", "",
         "read the members by name, or a page with --after and --limit"},
        clear}},
      {"list",
       "values in order, as the lists of Redis",
       {{"push-back", "VALUE", "add a value at the end"},
        {"push-front", "VALUE", "add a value at the beginning"},
        {"write", "POSITION_VALUE", "replace the value at a position"},
        {"remove", "POSITION", "remove the value at a position"},
        {"read", "", "read the values; --json shows their positions"},
        clear}},
      {"hll",
       "counts of different elements, as the HyperLogLogs of Redis",
       {add, {"read", "", "read about how many different ones were added"}}},
      {"mv",
       "registers that keep concurrent values",
       {{"write", "VALUE",
         "write a value that replaces the values that were observed"},
        {"write-blind", "VALUE", "write a value beside the existing ones"},
        read_value,
        clear}},
      {"ewflag",
       "flags, false at first; enable wins",
       {enable, disable, read_value}},
      {"dwflag",
       "flags, true at first; disable wins",
       {enable, disable, read_value}},
  };
}

}  // namespace dovetail::cli
