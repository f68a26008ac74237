// The members by region and zone, and their table.

import { byId, element, note, show, table } from "./dom.js";
import { ago, bytes, counted, duration, number } from "./format.js";

const ROWS_MAX = 25;
const TONES = ["critical", "degraded", "notice", "healthy"];
const compare = new Intl.Collator("en", { numeric: true }).compare;

export const perSecond = (node, count) => (1000 * node[count]) / node.window_ms;

function withState(node, findings) {
  const own = findings.filter(({ nodes }) => nodes.includes(node.name));
  const states = own.map(({ kind }) => kind.replaceAll("_", " "));
  if (!node.in_ring) states.push(node.excluded ? "removed" : "not in the ring");
  const tone = own[0]?.severity ?? (node.in_ring ? "healthy" : "notice");
  return { ...node, tone, state: states.join(", ") || "up" };
}

const grouped = (nodes, key) =>
  [...new Set(nodes.map((node) => node[key]))]
    .sort(compare)
    .map((name) => [name, nodes.filter((node) => node[key] === name)]);

// In a large cluster, only the nodes with problems are labeled.
function topology(nodes) {
  const tile = ({ name, tone, state }) =>
    Object.assign(
      element(
        `li.${tone}`,
        (nodes.length <= ROWS_MAX || TONES.indexOf(tone) < 2) && name,
      ),
      { title: `${name}: ${state}` },
    );
  const zone = ([name, members]) =>
    element(
      "div",
      note(
        name ? `Zone ${name}` : "No zone",
        " · ",
        counted(members.length, "node"),
      ),
      element("ul", members.map(tile)),
    );
  return grouped(nodes, "region").map(([name, members]) =>
    element(
      "div",
      name && element("h3", `Region ${name}`),
      element("div.zones", grouped(members, "zone").map(zone)),
    ),
  );
}

const COLUMNS = {
  Node: (node) => element("b", node.name),
  State: (node) => element(`span.toned.${node.tone}`, node.state),
  Address: (node) => node.address,
  Partitions: (node) => node.partitions,
  Data: (node) => bytes(node.data_bytes),
  "Disk free": (node) => bytes(node.disk_free_bytes),
  "Requests/s": (node) =>
    number(perSecond(node, "reads") + perSecond(node, "writes")),
  p99: (node) => duration(node.p99_us / 1000 || null),
  Hints: (node) => number(node.hints),
  Uptime: (node) => duration(node.uptime_ms),
  "Last backup": (node, now) =>
    node.last_backup_ms ? ago(node.last_backup_ms, now) : "–",
};

export function showNodes({ nodes, health, now_ms }) {
  const filter = byId("node-filter").value.trim().toLowerCase();
  const matching = nodes
    .filter(({ name, region, zone }) =>
      [name, region, zone].some((it) => it.toLowerCase().includes(filter)),
    )
    .map((node) => withState(node, health.findings))
    .sort((a, b) => compare(a.name, b.name));
  show(byId("topology"), topology(matching));
  const rows = matching
    .sort((a, b) => TONES.indexOf(a.tone) - TONES.indexOf(b.tone))
    .slice(0, ROWS_MAX)
    .map((node) => Object.values(COLUMNS).map((cell) => cell(node, now_ms)));
  show(
    byId("nodes"),
    rows.length ? table(Object.keys(COLUMNS), rows) : note("No node matches."),
    matching.length > ROWS_MAX &&
      note(
        `${ROWS_MAX} of ${matching.length} ` +
          "nodes, problems first. Filter to see the others.",
      ),
  );
}
