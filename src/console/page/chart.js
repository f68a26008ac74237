// A time series of the last minutes, collected while the page is open.

import { element, show } from "./dom.js";

const HISTORY_MS = 300000;
const SAMPLE_MS = 10000; // the nodes report averages over this time
const GAP_MS = 30000; // a longer pause breaks the line

const { Dygraph } = window; // an optional build dependency
// Its legend has inline styles, which the content security policy forbids.
if (Dygraph) Dygraph.PLUGINS = [Dygraph.Plugins.Axes, Dygraph.Plugins.Grid];

const color = (name) =>
  getComputedStyle(document.body).getPropertyValue(`--${name}`).trim();

export class Chart {
  // `series` maps each label to the name of a color in style.css.
  constructor(parent, title, series, format) {
    this.series = Object.entries(series);
    this.format = format;
    this.points = [];
    this.legend = element("p.legend.muted");
    this.plot = element("div.plot");
    this.plot.ariaHidden = "true";
    this.plot.hidden = !Dygraph;
    parent.append(
      element(
        "section.card",
        element("div.heading", element("h2", title), this.legend),
        this.plot,
      ),
    );
    matchMedia("(prefers-color-scheme: dark)").addEventListener(
      "change",
      () => this.graph && this.draw(Date.now()),
    );
  }

  add(values) {
    show(
      this.legend,
      this.series.map(([label, tone], i) =>
        element(
          "span",
          `${label} `,
          element(`b.toned.${tone}`, this.format(values[i])),
        ),
      ),
    );
    const now = Date.now();
    this.points = this.points.filter(([time]) => now - time < HISTORY_MS);
    if (this.points.length === 0)
      this.points.push([new Date(now - SAMPLE_MS), ...values]);
    if (now - this.points.at(-1)?.[0] > GAP_MS)
      this.points.push([new Date(now - 1), ...values.map(() => null)]);
    this.points.push([new Date(now), ...values]);
    if (Dygraph) this.draw(now);
  }

  draw(now) {
    const highest = Math.max(...this.points.flatMap((point) => point.slice(1)));
    const options = {
      labels: ["time", ...this.series.map(([label]) => label)],
      colors: this.series.map(([, tone]) => color(tone)),
      dateWindow: [Number(this.points[0][0]), now],
      valueRange: [0, Math.max(1, highest * 1.2)],
      gridLineColor: color("muted"),
      gridLineWidth: 0.15,
      axisLineColor: color("line"),
      axisLabelFontSize: 11,
      strokeWidth: 2,
      fillGraph: true,
      fillAlpha: 0.08,
      highlightCircleSize: 0,
      interactionModel: {},
      axes: {
        x: { drawGrid: false, pixelsPerLabel: 80 },
        y: {
          axisLabelFormatter: this.format,
          axisLabelWidth: 44,
          pixelsPerLabel: 22,
        },
      },
    };
    if (this.graph) {
      this.graph.resize();
      this.graph.updateOptions({ ...options, file: this.points });
    } else {
      this.graph = new Dygraph(this.plot, this.points, options);
    }
  }
}
