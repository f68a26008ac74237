// The edge replicas that the nodes have heard from.

import { fromHex, query, toHex } from "./api.js";
import { byId, element, note, show, table, userText } from "./dom.js";
import { ago } from "./format.js";

const HEADINGS = [
  "Edge",
  "Last contact",
  "From",
  "At node",
  "Refused writes",
  "Last refusal",
];

const [input] = byId("edge-filter").elements;
input.form.onsubmit = (event) => {
  event.preventDefault();
  location.hash = `#edges?filter=${toHex(input.value)}`;
};

const row = (edge, now) => [
  userText({ text: edge.name }),
  ago(edge.last_contact_ms, now),
  edge.address,
  edge.node,
  edge.refusals && element("b.toned.critical", edge.refusals),
  edge.refusals > 0 && [
    ago(edge.last_refusal_ms, now),
    edge.last_refusal && [": ", userText({ text: edge.last_refusal })],
  ],
];

export const edges = {
  enter({ filter = "" }) {
    input.value = fromHex(filter).text;
  },
  load: (place) => query("edges", place),
  refreshMs: () => 15000, // each query connects to every member
  render({ rows, more, silent, now_ms }, { filter }) {
    show(
      byId("edge-list"),
      rows.length > 0 &&
        table(
          HEADINGS,
          rows.map((edge) => row(edge, now_ms)),
        ),
      rows.length === 0 &&
        note(filter ? "No edge matches." : "No edge has connected."),
      note("Since each node's last start. Refusals include retries."),
      more && note("There are more. Filter to see them."),
      silent && note(`The list may be incomplete: no response from ${silent}.`),
    );
  },
};
