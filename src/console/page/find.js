// The form for queries over json documents; ../queries.h has its parameters.

import { fromHex, toHex } from "./api.js";
import { byId, element, show } from "./dom.js";

const COMPARISONS = ["==", "!=", "<", "<=", ">", ">=", "contains"];
const textOf = (hex = "") => fromHex(hex).text;

// What is not JSON is a string without its quotes.
function asJson(typed) {
  try {
    JSON.parse(typed);
    return typed;
  } catch {
    return JSON.stringify(typed);
  }
}

function control(tag, label, value, ...children) {
  const it = element(tag, children);
  it.ariaLabel = it.placeholder = label;
  it.value = value;
  return it;
}

const predicateRow = (place, i) =>
  element(
    "div",
    control("input", "Field, e.g. /status", textOf(place[`field${i}`])),
    control(
      "select",
      "Comparison",
      textOf(place[`op${i}`]) || "==",
      COMPARISONS.map((it) => element("option", it)),
    ),
    control("input", "Value", textOf(place[`value${i}`])),
  );

function parametersOf(form) {
  const { order, descending, scan } = form.elements;
  const parameters = {
    find: 1,
    order: toHex(order.value.trim()) || undefined,
    descending: descending.checked ? 1 : undefined,
    scan: scan.checked ? 1 : undefined,
  };
  [...byId("predicates").children]
    .map((row) => [...row.children].map(({ value }) => value))
    .filter(([field]) => field.trim())
    .forEach(([field, op, value], i) => {
      parameters[`field${i}`] = toHex(field.trim());
      parameters[`op${i}`] = toHex(op);
      parameters[`value${i}`] = toHex(asJson(value));
    });
  return parameters;
}

// Shows the query of `place`, with room for one more predicate.
export function showQueryForm(place, go) {
  const section = byId("query");
  const form = section.querySelector("form");
  section.hidden = !place.bucket || Boolean(place.path);
  section.open = Boolean(place.find);
  let count = 0;
  while (`field${count}` in place) ++count;
  show(
    byId("predicates"),
    Array.from({ length: Math.max(2, count + 1) }, (_, i) =>
      predicateRow(place, i),
    ),
  );
  form.elements.order.value = textOf(place.order);
  form.elements.descending.checked = Boolean(place.descending);
  form.elements.scan.checked = Boolean(place.scan);
  form.onsubmit = (event) => {
    event.preventDefault();
    go({ bucket: place.bucket, prefix: place.prefix, ...parametersOf(form) });
  };
}
