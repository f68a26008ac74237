// The busiest keys, partitions, buckets and identities.

import { query } from "./api.js";
import { byId, element, note, show, table, userText } from "./dom.js";
import { number } from "./format.js";

const RATES = ["Reads/s", "Writes/s", "Share"];

function rates({ reads, writes }, all) {
  return [
    number(Math.round(reads)),
    number(Math.round(writes)),
    `${((100 * (reads + writes)) / all).toFixed(1)}%`,
  ];
}

const keyOf = ({ key }) =>
  key ? userText(key) : element("span.muted", "hidden");

export const traffic = {
  load: () => query("traffic"),
  refreshMs: (place, backoff) => Math.max(5000, backoff),
  render(answer) {
    const { requests, keys, silent } = answer;
    show(
      byId("traffic-total"),
      `About ${number(Math.round(requests))} requests a second, from a sample `,
      "of the last 10 seconds.",
      silent && ` This lacks the requests to ${silent}.`,
    );
    show(
      byId("busiest-keys"),
      keys.length === 0
        ? note("No requests.")
        : table(
            ["Bucket", "Key", ...RATES],
            keys.map((row) => [
              userText(row.name),
              keyOf(row),
              ...rates(row, requests),
            ]),
          ),
      keys.some((row) => !row.key) &&
        note("A key is hidden unless you have permission to read it."),
    );
    for (const [name, heading] of [
      ["partitions", "Partition"],
      ["buckets", "Bucket"],
      ["identities", "Identity"],
    ]) {
      show(
        byId(`busiest-${name}`),
        answer[name].length === 0
          ? note("No requests.")
          : table(
              [heading, ...RATES],
              answer[name].map((row) => [
                userText(row.name),
                ...rates(row, requests),
              ]),
            ),
      );
    }
  },
};
