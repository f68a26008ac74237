// The data browser: buckets, their keys, and values, one page at a time.
// The location is {bucket, prefix, path, after}, as ../queries.h describes,
// or has `find` and the parameters of a query.

import { fromHex, query, queryString, toHex } from "./api.js";
import { byId, element, link, note, show, table, userText } from "./dom.js";
import { showQueryForm } from "./find.js";
import { bytes, counted, number } from "./format.js";

const REFRESH_MS = 2000;
const SET_TYPES = ["set", "rwset", "gset"];
const href = (place) => `#data?${queryString(place)}`;
const typeOf = (path) => path.split(".").at(-1);

function showPath({ bucket, path }) {
  const steps = path?.split("/") ?? [];
  const step = (id, place) => [
    " / ",
    link(href(place), userText(fromHex(id.split(".")[0]))),
  ];
  show(
    byId("path"),
    link("#data", "Buckets"),
    bucket && step(bucket, { bucket }),
    steps.map((id, i) =>
      step(id, { bucket, path: steps.slice(0, i + 1).join("/") }),
    ),
    path && [" ", element("span.tag", typeOf(path))],
  );
}

// An identity may have access to a bucket, or a prefix, that it cannot list.
function showForm({ bucket, prefix = "", path }) {
  const form = byId("find");
  const [input, button] = form.elements;
  form.hidden = Boolean(path);
  input.placeholder = input.ariaLabel = bucket ? "Key prefix" : "Bucket name";
  input.value = fromHex(prefix).text;
  show(button, bucket ? "Filter" : "Open");
  form.onsubmit = (event) => {
    event.preventDefault();
    const typed = toHex(input.value);
    location.hash = href(
      bucket ? { bucket, prefix: typed } : { bucket: typed },
    );
  };
}

const schemaDetails = ({ prefix, text }) =>
  element(
    "details",
    element("summary", prefix.text === "" ? "all keys" : userText(prefix)),
    element("pre", text),
  );

const bucketRow = ({
  id,
  name,
  objects,
  bytes: size,
  quota_bytes: quota,
  schemas = [],
}) => [
  link(href({ bucket: id }), userText(name)),
  number(objects),
  bytes(size),
  [bytes(quota), size > quota && element("span.toned.degraded", " exceeded")],
  schemas.map(schemaDetails),
];

const buckets = ({ rows, measuring, silent }) => [
  rows.length === 0
    ? note("There are no buckets.")
    : [
        table(
          ["Bucket", "Objects", "Size", "Quota", "Schemas"],
          rows.map(bucketRow),
        ),
        note(
          measuring
            ? "Measuring…"
            : "Figures are approximate. A size is that of one uncompressed copy.",
        ),
      ],
  silent && note(`The list may be incomplete: no response from ${silent}.`),
];

const keys = ({ rows }, { bucket }) =>
  rows.length === 0
    ? note("No key matches.")
    : table(
        ["Key", "Type"],
        rows.map(({ id, name, type }) => [
          link(href({ bucket, path: id }), userText(name)),
          type,
        ]),
      );

const find = ({ rows }, { bucket }) =>
  rows.length === 0
    ? note("No document matches.")
    : table(
        ["Key", "Document"],
        rows.map(({ id, name, text }) => [
          link(href({ bucket, path: id }), userText(name)),
          userText(text),
        ]),
      );

const sideBySide = (values) =>
  element(
    "ul.values",
    values.map((value) => element("li", userText(value))),
  );

function fields(rows, { bucket, path }) {
  const open = ({ id }, label) =>
    link(href({ bucket, path: `${path}/${id}` }), label);
  const content = ({ summary, values }) =>
    summary ?? (values.length > 1 ? sideBySide(values) : values.map(userText));
  switch (typeOf(path)) {
    case "list":
      return table(
        ["Item"],
        rows.map((row) => [content(row)]),
      );
    case "zset":
      return table(
        ["Member", "Score"],
        rows.map((row) => [userText(row.name), content(row)]),
      );
    default:
      return table(
        ["Field", "Type", "Value"],
        rows.map((row) => [
          open(row, userText(row.name)),
          row.type,
          content(row),
        ]),
      );
  }
}

function leaf(values, type) {
  if (SET_TYPES.includes(type))
    return table(
      ["Element"],
      values.map((it) => [userText(it)]),
    );
  return [
    type === "hll" && note("Estimated number of distinct elements:"),
    values.length > 1 &&
      element(
        "p",
        element("b", `${values.length} concurrent values. `),
        "They are all kept until a writer that has read them overwrites them.",
      ),
    sideBySide(values),
  ];
}

function value({ present, rows, values, replicas, expires_ms }, place) {
  if (!present) return note("There is no value here.");
  return [
    rows ? fields(rows, place) : leaf(values, typeOf(place.path)),
    note(
      replicas > 0 && `Read from ${counted(replicas, "replica")}. `,
      expires_ms && `Expires ${new Date(expires_ms).toLocaleString()}.`,
    ),
  ];
}

const PAGES = { buckets, keys, find, value };

function pageOf(place) {
  if (!place.bucket) return "buckets";
  if (place.path) return "value";
  return place.find ? "find" : "keys";
}

export const data = {
  enter(place) {
    if (document.activeElement.closest("#contents, #pages"))
      byId("path").focus();
    showPath(place);
    showForm(place);
    showQueryForm(place, (next) => {
      location.hash = href(next);
    });
    show(byId("contents"));
    show(byId("pages"));
  },
  load: (place) => query(pageOf(place), place),
  // A listing queries the whole cluster, so it is repeated only until its
  // figures are measured.
  refreshMs({ path }, backoff, { measuring }) {
    if (path) return Math.max(REFRESH_MS, backoff);
    return measuring ? REFRESH_MS : null;
  },
  render(answer, place) {
    show(byId("contents"), PAGES[pageOf(place)](answer, place));
    show(
      byId("pages"),
      place.after && link(href({ ...place, after: undefined }), "First page"),
      answer.next && link(href({ ...place, after: answer.next }), "Next page"),
    );
  },
};
