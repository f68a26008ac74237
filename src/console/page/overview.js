// The first screen: health, traffic, the autopilot and transfers.

import { query } from "./api.js";
import { Chart } from "./chart.js";
import { byId, element, message, note, show, table } from "./dom.js";
import { bytes, counted, duration, number } from "./format.js";
import { perSecond, showNodes } from "./nodes.js";

const TRANSFERS_SHOWN = 5;

const requests = new Chart(
  byId("charts"),
  "Requests/s",
  { reads: "accent", writes: "second" },
  number,
);
const errors = new Chart(
  byId("charts"),
  "Errors/s",
  { failed: "critical" },
  number,
);
const latency = new Chart(
  byId("charts"),
  "Latency, worst node",
  { p50: "accent", p99: "second" },
  duration,
);

const sum = (nodes, value) =>
  nodes.reduce((total, node) => total + (value(node) || 0), 0);

function completeCopies({ wanted, fewest, under_replicated }) {
  const text = `${fewest} of ${wanted} copies complete`;
  return under_replicated === 0
    ? text
    : `${under_replicated} under-replicated, at worst ${text}`;
}

function showHealth({ health, nodes, partitions }) {
  const members = nodes.filter((node) => node.in_ring);
  byId("health").className = `card ${health.verdict}`;
  show(byId("verdict"), health.verdict);
  show(
    byId("totals"),
    [
      `${sum(members, (node) => node.reachable)} of ` +
        `${counted(members.length, "node")} up`,
      counted(partitions, "partition"),
      completeCopies(health.copies),
      `${bytes(sum(nodes, (node) => node.data_bytes))} stored`,
    ].join(" · "),
  );
  show(
    byId("findings"),
    health.findings.map(({ severity, summary, advice, command }) =>
      element(
        `li.${severity}`,
        element("span.toned", severity),
        element("h3", message(summary)),
        note(message(advice), " ", command && element("code", command)),
      ),
    ),
  );
}

function showTraffic({ nodes }) {
  const rate = (count) => sum(nodes, (node) => perSecond(node, count));
  const worst = (key) =>
    Math.max(0, ...nodes.map((node) => node[key] ?? 0)) / 1000 || null;
  requests.add([rate("reads"), rate("writes")]);
  errors.add([rate("failures")]);
  latency.add([worst("p50_us"), worst("p99_us")]);
}

function timeLeft({ transfers_stalled, transfers_left_ms: ms }) {
  if (transfers_stalled) return element("span.toned.critical", "stalled");
  return ms ? `about ${duration(ms)}` : "unknown";
}

function showTransfers({ nodes, paused }) {
  const receivers = nodes
    .filter((node) => node.transfers > 0)
    .sort(
      (a, b) =>
        b.transfers_stalled - a.transfers_stalled ||
        b.transfers_left_ms - a.transfers_left_ms,
    );
  const rows = receivers
    .slice(0, TRANSFERS_SHOWN)
    .map((node) => [
      node.name,
      node.transfers,
      `${bytes(node.transfer_rate)}/s`,
      paused ? "paused" : timeLeft(node),
    ]);
  const others = receivers.length - rows.length;
  show(
    byId("transfers"),
    rows.length
      ? table(["To node", "Partitions", "Rate", "Time left"], rows)
      : note("No data is moving."),
    others > 0 && note(`and ${counted(others, "other node")}`),
  );
}

function showAutopilot({ autopilot: { state, next, waiting } }) {
  show(
    byId("autopilot"),
    note("State: ", state || "unknown"),
    next && element("p", "Next: ", message(next)),
    waiting && element("p", "Waiting: ", message(waiting)),
  );
}

let latest;
byId("node-filter").oninput = () => latest && showNodes(latest);

export const overview = {
  load: () => query("overview"),
  // The answer's cost grows with the number of members.
  refreshMs: () => Math.max(2000, 20 * (latest?.nodes.length ?? 0)),
  render(cluster) {
    latest = cluster;
    document.title = `${cluster.cluster}: ${cluster.health.verdict} · Dovetail`;
    show(byId("cluster"), cluster.cluster);
    show(byId("source"), `As seen by node ${cluster.node} · read-only`);
    showHealth(cluster);
    showTraffic(cluster);
    showTransfers(cluster);
    showAutopilot(cluster);
    showNodes(cluster);
  },
};
