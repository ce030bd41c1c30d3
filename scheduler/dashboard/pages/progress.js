// How far a stream is behind: its unread input, the delay of its watermark, and its last snapshots.

import {DelayPlot} from "./plots.js";
import {bar, card, keep_list, make, set_text, spark} from "./dom.js";
import {age, ago, bytes, count, counted, duration, rate} from "./words.js";

/**
 * @typedef {{node: number, name: string, lag: number, unit: string, trend: string, per_second: number,
 *            history: [number, number][]}} Source
 * @typedef {{at: number, duration: number, bytes: number, problem: ?string}} Saved
 */

/**
 * @param {Source[]} sources
 * @returns {string} the lag of all sources in few words, such as "1,200 ↗"
 */
export function short_lag(sources) {
  const sums = [{unit: "messages", words: count}, {unit: "bytes", words: bytes}].flatMap(({unit, words}) => {
    const own = sources.filter((one) => one.unit === unit);
    return own.length > 0 ? [words(own.reduce((sum, one) => sum + one.lag, 0))] : [];
  });
  const has = (/** @type {string} */ trend) => sources.some((one) => one.trend === trend);
  return (sums.join(" + ") || "–") + (has("grows") ? " ↗" : has("shrinks") ? " ↘" : "");
}

// A bar for a stream whose sources know their size.
export function input_meter() {
  const [done, text] = [bar(), make("span")];
  const out = make("div", "input-meter", done, text);
  /**
   * @param {{done: number, total: number, unit: string, left: ?number} | undefined} input
   * @param {boolean} has_ended
   */
  const update = (input, has_ended = false) => {
    out.hidden = !input;
    if (!input) return;
    const words = input.unit === "bytes" ? bytes : count;
    done.update([["held", input.done / input.total]]);
    set_text(text, `${words(input.done)} of ${words(input.total)} done` + (input.left === null || has_ended ? "" : `, ${age(input.left)} left`));
  };
  return Object.assign(out, {update});
}

/** @param {Source} source */
function trend_text({unit, trend, per_second}) {
  if (trend === "unknown") return "no trend yet";
  return trend === "steady" ? trend : `${trend} by ${(unit === "bytes" ? bytes : rate)(Math.abs(per_second))}/s`;
}

function source_row() {
  const [name, lag, trend] = [make("b"), make("b"), make("span")];
  const line = spark(110, 30);
  const row = make("tr", "", make("td", "wrap two-lines", name), make("td", "grow-cell", line), make("td", "r two-lines", lag, trend));
  /** @param {Source} source */
  const update = (source) => {
    set_text(name, source.name);
    set_text(lag, source.unit === "bytes" ? bytes(source.lag) : counted(source.lag, "message"));
    set_text(trend, trend_text(source));
    lag.classList.toggle("bad-text", source.trend === "grows");
    line.update(source.history.map(([, amount]) => amount), 0);
  };
  return Object.assign(row, {update});
}

function snapshot_row() {
  const [when, result, took, changed] = [make("td"), make("td", "wrap"), make("td", "r"), make("td", "r")];
  /** @param {Saved & {now: number}} snapshot */
  const update = (snapshot) => {
    set_text(when, ago(snapshot.now - snapshot.at));
    set_text(result, snapshot.problem ?? "saved");
    result.classList.toggle("bad-text", snapshot.problem !== null);
    set_text(took, duration(snapshot.duration));
    set_text(changed, snapshot.problem === null ? bytes(snapshot.bytes) : "–");
  };
  return Object.assign(make("tr", "", when, result, took, changed), {update});
}

export class ProgressCards {
  constructor() {
    this.sources = make("tbody");
    this.source_card = card("Unread input", "last 5 min", make("table", "sources", this.sources));
    const canvas = make("canvas");
    canvas.setAttribute("role", "img");
    canvas.setAttribute("aria-label", "How far the watermark is behind the clock");
    this.delay = new DelayPlot(canvas);
    this.delay_card = card("Delay of the watermark", "behind the clock", make("div", "chart delay", canvas));
    this.snapshots = make("tbody");
    const head = make("tr", "", make("th", "", "Began"), make("th", "", "Result"), make("th", "r", "Took"), make("th", "r", "Changed"));
    this.snapshot_card = card("Recent snapshots", "", make("div", "scroll", make("table", "snapshots", make("thead", "", head), this.snapshots)));
    this.element = make("div", "columns progress-cards", this.source_card, this.delay_card, this.snapshot_card);
    for (const each of this.element.children) each.hidden = true;
  }

  /**
   * @param {{at: number, sources: Source[], event_time?: {history: [number, ?number][]}, snapshot?: {recent: Saved[]}}} stream
   * @param {number} end The time at which the chart ends.
   */
  update({at, sources, event_time, snapshot}, end) {
    this.source_card.hidden = sources.length === 0;
    keep_list(this.sources, sources, (/** @type {Source} */ one) => one.node, source_row);
    this.delay_card.hidden = !event_time;
    if (event_time) this.delay.update(event_time.history.map(([time, behind]) => [(time - end) / 1000, behind]));
    const recent = (snapshot?.recent ?? []).map((one, i) => ({...one, i, now: at}));
    this.snapshot_card.hidden = recent.length === 0;
    keep_list(this.snapshots, recent, (/** @type {{i: number}} */ one) => one.i, snapshot_row);
  }
}
