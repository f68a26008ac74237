// The Dovetail edge library: include this, and link dovetail::edge.
// src/edge/edge.h says what it offers.
#ifndef DOVETAIL_SRC_EDGE_INCLUDE_DOVETAIL_EDGE_H_
#define DOVETAIL_SRC_EDGE_INCLUDE_DOVETAIL_EDGE_H_

#include "src/edge/edge.h"

#endif  // DOVETAIL_SRC_EDGE_INCLUDE_DOVETAIL_EDGE_H_
