// The text and JSON forms, which the commands share with the HTTP API.
#ifndef DOVETAIL_SRC_CLI_FORMS_H_
#define DOVETAIL_SRC_CLI_FORMS_H_

#include "src/console/phrases.h"
#include "src/forms/json.h"
#include "src/forms/json_line.h"
#include "src/forms/json_tree.h"
#include "src/forms/operation.h"
#include "src/forms/words.h"

namespace dovetail::cli {

using console::BytesText;
using forms::AddTtl;
using forms::Arguments;
using forms::ArgumentsFromWords;
using forms::BytesOut;
using forms::CodeName;
using forms::DigestsJson;
using forms::Dump;
using forms::ErrorJson;
using forms::Hex;
using forms::IdText;
using forms::Json;
using forms::KindOf;
using forms::MakeOperation;
using forms::ObjectJson;
using forms::OperationKind;
using forms::ParseAmount;
using forms::ParseDurability;
using forms::ParseField;
using forms::ParseJsonLine;
using forms::ParseLevel;
using forms::ParseOperation;
using forms::ParsePath;
using forms::ParseQuorums;
using forms::ParseTimeout;
using forms::ParseToken;
using forms::ParseTtl;
using forms::ParseType;
using forms::ResultJson;
using forms::StatusJson;
using forms::Target;
using forms::TokenText;
using forms::TtlJson;
using forms::ViewJson;
using forms::Vouchers;

}  // namespace dovetail::cli

#endif  // DOVETAIL_SRC_CLI_FORMS_H_
