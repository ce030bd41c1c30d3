// Draws lines or bars with two axes on a canvas, with a tooltip and an optional legend.

import {make} from "./dom.js";

/**
 * @typedef {object} Series
 * @property {string} label
 * @property {string} color The name of a CSS variable, such as "--accent".
 * @property {(?number)[]} values One value for each time or bucket. null leaves a gap.
 * @property {number} [fill] The opacity of the area below the line.
 * @property {boolean} [is_limit] Draws the first value as a dashed line across the whole chart.
 *
 * @typedef {object} Figure A figure has lines if it has `time`, and otherwise one group of bars for each of `buckets`.
 * @property {Series[]} series
 * @property {{values: number[], span: number, step: number, text: (seconds: number) => string}} [time]
 *     The axis runs from -span to 0. The values are in ascending order.
 * @property {string[]} [buckets]
 * @property {{text: (value: number) => string, reach?: number, top?: number, unit?: "whole" | "binary"}} y
 *     The axis includes 0, `reach` and all values. With `top`, it has four equal steps from 0 to `top` instead.
 * @property {(index: number) => string} title The first line of the tooltip.
 * @property {(value: number, label: string) => string} row The line of the tooltip for one series.
 * @property {boolean} [is_stacked]
 * @property {boolean} [is_smooth]
 * @property {boolean} [has_legend]
 *
 * @typedef {Series & {tops: (?number)[]}} Layer `tops` includes the series below if the figure is stacked.
 * @typedef {{x: (index: number) => number, y: (value: number) => number, left: number, right: number, top: number, bottom: number}} Frame
 * @typedef {[number, number]} Point
 */

const [kLeft, kTop, kBottom, kLabelGap] = [58, 15, 28, 14];

/** @type {Map<Element, Chart>} The charts of the open page, by canvas. */
export const charts = new Map();
const observer = new ResizeObserver((entries) => entries.forEach(({target}) => charts.get(target)?.draw()));

// Call this before you replace the page. All listeners are on the page's own elements, so they need no removal.
export function release_charts() {
  observer.disconnect();
  charts.clear();
}

/**
 * @param {Figure["y"]} axis
 * @param {number[]} values
 * @returns {{low: number, high: number, ticks: number[]}} a range with at most five round ticks
 */
function y_scale({reach = 0, top, unit}, values) {
  if (top) return {low: 0, high: top, ticks: [0, 1, 2, 3, 4].map((i) => i * top / 4)};
  const least = Math.min(0, ...values);
  const most = Math.max(reach, ...values) || (least < 0 ? 0 : 1);
  const power = Math.max(unit ? 1 : 0, 10 ** Math.floor(Math.log10((most - least) / 4)));
  let step = power * ([1, 2, 5, 10].find((i) => Math.ceil(most / (i * power)) - Math.floor(least / (i * power)) <= 4) ?? 20);
  const [low, high] = [Math.floor(least / step) * step, Math.ceil(most / step) * step];
  if (unit === "binary") step = Math.max(1, 2 ** Math.ceil(Math.log2(high / 4)));
  return {low, high, ticks: Array.from({length: Math.floor((high - low) / step + 1e-9) + 1}, (_, i) => low + i * step)};
}

/**
 * Continues the path through the points. A curve stays between the heights of its ends, so it shows no false peak.
 * @param {CanvasRenderingContext2D} ctx
 * @param {Point[]} points
 * @param {boolean} [is_smooth]
 */
function trace(ctx, points, is_smooth) {
  points.forEach(([x, y], i) => {
    if (i === 0 || !is_smooth) return ctx.lineTo(x, y);
    const [from_x, from_y] = points[i - 1];
    const [before, after] = [points[i - 2]?.[1] ?? from_y, points[i + 1]?.[1] ?? y];
    const between = (/** @type {number} */ value) => Math.min(Math.max(value, Math.min(from_y, y)), Math.max(from_y, y));
    const pull = (x - from_x) / 4;
    ctx.bezierCurveTo(from_x + pull, between(from_y + (y - before) / 8), x - pull, between(y - (after - from_y) / 8), x, y);
  });
}

/**
 * @param {(?number)[]} values
 * @returns {number[][]} the indexes of each run of values between gaps
 */
function runs(values) {
  /** @type {number[][]} */
  const out = [];
  values.forEach((value, i) => {
    if (value === null) return;
    if (i === 0 || values[i - 1] === null) out.push([]);
    out[out.length - 1].push(i);
  });
  return out;
}

/** @param {Series} series */
function swatch({color}) {
  const out = make("i");
  out.style.background = `var(${color})`;
  return out;
}

// A chart fills its canvas, whose parent must have the class "chart". Each draw() reads the size, the
// pixel density and the colours again, so a chart stores only its figure, the pointer and the hidden series.
export class Chart {
  /**
   * @param {HTMLCanvasElement} canvas
   * @param {Figure} figure The legend keeps the labels of this first figure.
   */
  constructor(canvas, figure) {
    this.canvas = canvas;
    this.figure = figure;
    this.ctx = /** @type {CanvasRenderingContext2D} */ (canvas.getContext("2d"));
    this.style = getComputedStyle(canvas);
    /** @type {Set<string>} */
    this.hidden = new Set();
    /** @type {?Point} */
    this.pointer = null;
    this.tooltip = make("div", "tooltip");
    this.tooltip.hidden = true;
    canvas.after(this.tooltip);
    if (figure.has_legend) canvas.before(make("div", "legend", ...figure.series.map((one) => this.legend_button(one))));
    const point = (/** @type {?Point} */ pointer) => {
      this.pointer = pointer;
      this.draw();
    };
    canvas.onpointerdown = canvas.onpointermove = (event) => point([event.offsetX, event.offsetY]);
    // A finger causes "pointerleave" as soon as it lifts, but "mouseleave" only when it taps elsewhere.
    canvas.onmouseleave = canvas.onpointercancel = () => point(null);
    charts.set(canvas, this);
    observer.observe(canvas);
  }

  /** @param {Series} series */
  legend_button(series) {
    const button = make("button", "", swatch(series), series.label);
    button.setAttribute("aria-pressed", "true");
    button.onclick = () => {
      if (!this.hidden.delete(series.label)) this.hidden.add(series.label);
      button.setAttribute("aria-pressed", String(!this.hidden.has(series.label)));
      this.draw();
    };
    return button;
  }

  /** @param {string} name */
  color(name) {
    return this.style.getPropertyValue(name).trim();
  }

  draw(figure = this.figure) {
    this.figure = figure;
    const {canvas, ctx} = this;
    const {clientWidth: width, clientHeight: height} = canvas;
    if (width <= kLeft || height === 0) return;  // The observer draws the chart when it becomes visible.
    // Setting the size also clears the canvas and resets its context.
    [canvas.width, canvas.height] = [Math.round(width * devicePixelRatio), Math.round(height * devicePixelRatio)];
    ctx.scale(canvas.width / width, canvas.height / height);
    ctx.font = `11.5px ${this.style.fontFamily}`;

    /** @type {Layer[]} */
    const layers = [];
    for (const series of figure.series.filter(({label}) => !this.hidden.has(label))) {
      const below = figure.is_stacked ? layers.at(-1)?.tops : undefined;
      layers.push({...series, tops: series.values.map((value, i) => value === null ? null : value + (below?.[i] ?? 0))});
    }
    const {time, buckets = []} = figure;
    const visible = (time?.values ?? buckets).map((_, i) => i)
        .filter((i) => (!time || time.values[i] >= -time.span) && layers.some(({tops}) => tops[i] !== null));
    const frame = this.draw_axes(width, height, layers.flatMap(({tops}) => visible.map((i) => tops[i] ?? 0)));
    ctx.save();
    ctx.beginPath();
    ctx.rect(frame.left, frame.top - 1, frame.right - frame.left, frame.bottom - frame.top + 2);
    ctx.clip();
    if (time) this.draw_lines(frame, layers);
    else this.draw_bars(frame, layers);
    ctx.restore();
    this.show_tooltip(frame, layers, visible);
  }

  /**
   * @param {number} width
   * @param {number} height
   * @param {number[]} values
   * @returns {Frame}
   */
  draw_axes(width, height, values) {
    const {ctx, figure: {time, buckets = [], y: axis, has_legend}} = this;
    // The times begin at the right end, so that the label "now" stays when others are skipped.
    const labels = time ? Array.from({length: time.span / time.step + 1}, (_, i) => time.text(-i * time.step)) : buckets;
    const widths = labels.map((label) => ctx.measureText(label).width);
    const overhang = time ? widths[0] / 2 : ((widths.at(-1) ?? 0) - (width - kLeft) / (labels.length + 1)) / 2;
    const [left, right, top, bottom] = [kLeft, width - Math.max(0, overhang + 3), has_legend ? kTop / 2 : kTop, height - kBottom];
    const pitch = (right - left) / (time ? labels.length - 1 : labels.length);
    const {low, high, ticks} = y_scale(axis, values);
    const x = (/** @type {number} */ i) => time ? right + time.values[i] / time.step * pitch : left + (i + 0.5) * pitch;
    const y = (/** @type {number} */ value) => bottom - (value - low) / (high - low) * (bottom - top);

    ctx.fillStyle = this.color("--line");
    for (const tick of ticks) ctx.fillRect(left, Math.floor(y(tick) * devicePixelRatio) / devicePixelRatio, right - left, 1);
    ctx.fillStyle = this.color("--quiet");
    ctx.textBaseline = "middle";
    ctx.textAlign = "right";
    for (const tick of ticks) ctx.fillText(axis.text(tick), left - 8, y(tick), left - 8);
    ctx.textAlign = "center";
    const every = Math.ceil((Math.max(...widths) + kLabelGap) / pitch);
    labels.forEach((label, i) => {
      if (i % every === 0) ctx.fillText(label, time ? right - i * pitch : x(i), bottom + 18);
    });
    return {x, y, left, right, top, bottom};
  }

  /**
   * @param {Frame} frame
   * @param {Layer[]} layers The first layer is drawn last, so that it covers the others.
   */
  draw_lines({x, y, left, right}, layers) {
    const {ctx, figure: {is_stacked, is_smooth}} = this;
    ctx.lineWidth = is_stacked ? 1.5 : 1.75;
    ctx.lineJoin = "round";
    for (const [place, {tops, color, fill, is_limit}] of [...layers.entries()].reverse()) {
      ctx.fillStyle = ctx.strokeStyle = this.color(color);
      ctx.setLineDash(is_limit ? [5, 4] : []);
      const below = is_stacked ? layers[place - 1]?.tops : undefined;
      for (const run of runs(tops)) {
        const points = (/** @type {Layer["tops"]} */ values) => run.map((i) => /** @type {Point} */ ([x(i), y(values[i] ?? 0)]));
        if (fill) {
          ctx.beginPath();
          trace(ctx, points(tops), is_smooth);
          trace(ctx, points(below ?? []).reverse(), is_smooth);
          ctx.globalAlpha = fill;
          ctx.fill();
          ctx.globalAlpha = 1;
        }
        ctx.beginPath();
        trace(ctx, is_limit ? [[left, y(tops[0] ?? 0)], [right, y(tops[0] ?? 0)]] : points(tops), is_smooth);
        ctx.stroke();
      }
    }
  }

  /**
   * @param {Frame} frame
   * @param {Layer[]} layers
   */
  draw_bars({x, y}, layers) {
    const is_grouped = this.figure.series.length > 1;
    const slot = (x(1) - x(0)) * (is_grouped ? 0.85 : 0.9) / layers.length;
    const width = slot * (is_grouped ? 0.95 : 1);
    layers.forEach(({tops, color}, place) => {
      this.ctx.fillStyle = this.color(color);
      const offset = (place - (layers.length - 1) / 2) * slot - width / 2;
      tops.forEach((value, i) => this.ctx.fillRect(x(i) + offset, y(0), width, y(value ?? 0) - y(0)));
    });
  }

  /**
   * Shows the values that are nearest to the pointer, and marks them on the lines.
   * @param {Frame} frame
   * @param {Layer[]} layers
   * @param {number[]} visible The indexes that the pointer can choose.
   */
  show_tooltip({x, y, left, right, top, bottom}, layers, visible) {
    const {canvas, ctx, figure, tooltip} = this;
    const [at_x, at_y] = this.pointer ?? [-1, -1];
    tooltip.hidden = at_x < left || at_x > right || at_y < top || at_y > bottom || visible.length === 0;
    if (tooltip.hidden) return;
    const index = visible.reduce((best, i) => Math.abs(x(i) - at_x) < Math.abs(x(best) - at_x) ? i : best);
    tooltip.replaceChildren(make("b", "", figure.title(index)));
    for (const layer of layers) {
      const value = layer.values[index] ?? null;
      if (value === null) continue;
      tooltip.append(make("div", "", swatch(layer), figure.row(value, layer.label)));
      if (!figure.time) continue;
      ctx.fillStyle = this.color(layer.color);
      ctx.beginPath();
      ctx.arc(x(index), y(layer.tops[index] ?? 0), 3.5, 0, 2 * Math.PI);
      ctx.fill();
    }
    const fits_right = x(index) + 10 + tooltip.offsetWidth <= canvas.clientWidth;
    tooltip.style.left = Math.max(0, fits_right ? x(index) + 10 : x(index) - 10 - tooltip.offsetWidth) + "px";
    tooltip.style.top = canvas.offsetTop + Math.max(0, Math.min(at_y - tooltip.offsetHeight / 2, bottom - tooltip.offsetHeight)) + "px";
  }
}
