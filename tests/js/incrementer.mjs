// Increments a counter on an edge until it is killed, and prints a dot for each
// increment that has resolved. Its other writes make the log compact often.
import { writeSync } from "node:fs";
import { argv } from "node:process";

import { openEdge } from "dovetail";

import { identity, nodes } from "./setup.mjs";

const [directory, name] = argv.slice(2);
const edge = await openEdge(directory, { nodes, identity });
for (const padding = new Uint8Array(20_000); ;) {
  await edge.batch((batch) => {
    batch.bucket(name).counter("{t}n").add(1);
    batch.bucket(name).register("{t}padding").write(padding);
  });
  writeSync(1, ".");
}
