// What one edit costs in Chromium under a small and a large live result, from
// the write until the listener has its row. The sizes take turns.
/* global edit, mine, notes, until */
import assert from "node:assert/strict";

import { launch, newTab, serve } from "./browser.mjs";
import { newUser } from "./tokens.mjs";

const SIZES = [150, 15_000];
const ROUNDS = 7;
const EDITS_PER_ROUND = 100;
const RATIO_MAX = 3;

/** Gives the page `edit(count)`, which returns the milliseconds of one. */
async function prepare(size) {
  const note = (i) => notes.json(`${mine}${i % size}`);
  for (let from = 0; from < size; from += 150) {
    await Promise.all(
      Array.from({ length: 150 }, (_, i) =>
        note(from + i).write({ n: from + i, text: "x".repeat(100) }),
      ),
    );
  }
  let rows;
  let shown;
  notes.live({ prefix: mine, orderBy: "/n", scan: true }, (latest) => {
    rows = latest.documents;
    shown?.();
  });
  await until(() => rows?.length === size);
  let serial = 0;
  globalThis.edit = async (count) => {
    const began = performance.now();
    for (let i = 0; i < count; ++i) {
      const delivered = new Promise((resolve) => (shown = resolve));
      // Each edit moves its row to the front.
      await Promise.all([note(++serial * 7).set("/n", -serial), delivered]);
      if (rows[0].value.n !== -serial) throw new Error("the edit is missing");
    }
    return (performance.now() - began) / count;
  };
}

const median = (all) => [...all].sort((a, b) => a - b)[all.length >> 1];

const cleanups = [];
const t = { after: (cleanup) => cleanups.unshift(cleanup) };
const browser = await launch();
try {
  const pages = [];
  for (const size of SIZES) {
    const origin = await serve(t);
    const page = await newTab(t, browser, origin, newUser(), {
      autoSync: false,
    });
    await page.evaluate(prepare, size);
    pages.push({ page, size, times: [] });
  }
  for (let round = 0; round < ROUNDS; ++round) {
    for (const { page, times } of pages) {
      await page.bringToFront();
      times.push(await page.evaluate((count) => edit(count), EDITS_PER_ROUND));
    }
  }
  for (const { size, times } of pages)
    console.log(`one edit, ${size} live rows: ${median(times).toFixed(2)} ms`);
  const [small, large] = pages.map((it) => median(it.times));
  console.log(`ratio: ${(large / small).toFixed(2)}`);
  assert.ok(large <= RATIO_MAX * small, "an edit costs more with more rows");
} finally {
  for (const cleanup of cleanups) await cleanup();
  await browser.close();
}
