// What an operator asks of a cluster, in a few words for the audit lines of the
// log. Names that others chose are shown by Shown().
#ifndef DOVETAIL_NET_ACCESS_ADMIN_WORDS_H_
#define DOVETAIL_NET_ACCESS_ADMIN_WORDS_H_

#include <string>

#include "net/client_types.h"

namespace dovetail::net {

// "stage that b leaves"
std::string InWords(const ClusterAdmin& admin);
// "grant client/web read in bucket shop". Of a prefix it only says that there
// is one: it is the begin of keys.
std::string InWords(const replica::RightsChange& change);
// "change the properties of bucket shop"
std::string InWords(const replica::BucketChange& change);
// "clear bucket shop: begun". Of a prefix, as above.
std::string InWords(const NoteBulkChange& note);

}  // namespace dovetail::net

#endif  // DOVETAIL_NET_ACCESS_ADMIN_WORDS_H_
