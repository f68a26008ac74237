// Numbers for people. An unknown one is a dash.

const compact = new Intl.NumberFormat("en", {
  notation: "compact",
  maximumSignificantDigits: 3,
});

// `units` are pairs of a name and a size, in ascending order.
const scaled = (units) => (value) => {
  if (!Number.isFinite(value)) return "–";
  const [name, size] = units.findLast((unit) => value >= unit[1]) ?? units[0];
  const shown = value / size;
  return `${Number(shown.toFixed(shown < 10 ? 1 : 0))} ${name}`;
};

export const number = (value) =>
  Number.isFinite(value) ? compact.format(Math.round(value * 100) / 100) : "–";

export const bytes = scaled(
  ["B", "KiB", "MiB", "GiB", "TiB", "PiB"].map((name, power) => [
    name,
    1024 ** power,
  ]),
);

// Takes milliseconds.
export const duration = scaled([
  ["ms", 1],
  ["s", 1e3],
  ["min", 6e4],
  ["h", 36e5],
  ["d", 864e5],
]);

export const ago = (then, now) =>
  now - then < 1000 ? "just now" : `${duration(now - then)} ago`;

export const counted = (count, noun) =>
  `${count.toLocaleString("en")} ${noun}${count === 1 ? "" : "s"}`;
