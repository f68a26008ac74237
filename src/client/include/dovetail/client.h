// The Dovetail client library: include this, and link dovetail::client.
// src/client/client.h says what it offers, and has a first program.
#ifndef DOVETAIL_SRC_CLIENT_INCLUDE_DOVETAIL_CLIENT_H_
#define DOVETAIL_SRC_CLIENT_INCLUDE_DOVETAIL_CLIENT_H_

#include "src/client/client.h"
#include "src/client/document.h"

#endif  // DOVETAIL_SRC_CLIENT_INCLUDE_DOVETAIL_CLIENT_H_
