// Where the rows of a stream have gone: in all, and in each node.

import {card, keep_list, make, set_text} from "./dom.js";
import {count} from "./words.js";

/**
 * @typedef {Record<string, number>} Rows
 * @typedef {{id: number, name: string, place: string, role: string, rows: ?Rows}} Node
 * @typedef {{id: number|string, name: string, rows: Rows}} Line
 */

const kFates = [
  ["read", "Read", "Rows of all sources, including bad records"],
  ["filtered", "Filtered", "Rows that filter(), unique(), a join or a similar node has dropped without an error"],
  ["late", "Late", "Rows that came after the watermark"],
  ["failed", "Failed", "Rows that have failed after all retries"],
  ["aggregated", "Aggregated", "Rows that windows, totals, batches and tables have taken"],
  ["waiting", "Waiting", "Rows in queues, in joins, on workers, or in a sink that has no confirmation yet"],
  ["written", "Written", "Rows and results that sinks have taken, without dead letters and late rows"],
];
const kCounts = [...kFates.map(([fate]) => fate), "set_aside"];

/**
 * @param {Node[]} nodes
 * @returns {Rows}
 */
function sum_of(nodes) {
  return Object.fromEntries(kCounts.map((fate) => [fate, nodes.reduce((sum, one) => sum + (one.rows?.[fate] ?? 0), 0)]));
}

/**
 * Functions on workers share a line, because the client sees only the result of their whole task.
 * @param {Node[]} nodes
 * @param {Rows} former
 * @returns {Line[]}
 */
function lines_of(nodes, former) {
  const remote = nodes.filter((one) => one.place === "workers" || one.role === "remote");
  const lines = nodes.filter((one) => remote.indexOf(one) <= 0).map((one) => one === remote[0] ?
    {id: one.id, name: "on the workers", rows: sum_of(remote)} : {id: one.id, name: one.name, rows: sum_of([one])});
  lines.sort((a, b) => Math.sign(a.rows.set_aside) - Math.sign(b.rows.set_aside));
  const removed = {id: "removed", name: "former nodes", rows: former};
  return [...lines, removed].filter((one) => one.id === remote[0]?.id || Object.values(one.rows).some(Boolean));
}

function line_item() {
  const [name, counts] = [make("b"), make("span")];
  /** @param {Line} line */
  const update = (line) => {
    set_text(name, line.name);
    const parts = kCounts.filter((fate) => line.rows[fate] > 0).map((fate) => count(line.rows[fate]) + " " + fate.replace("_", " "));
    set_text(counts, parts.join(", ") || "0 waiting");
  };
  return Object.assign(make("li", "", name, " ", counts), {update});
}

export class RowsCard {
  constructor() {
    this.values = new Map(kFates.map(([fate]) => [fate, make("dd")]));
    const figures = kFates.map(([fate, name, title]) => Object.assign(make("div", "", make("dt", "", name), this.values.get(fate)), {title}));
    this.lines = make("ul", "row-lines");
    this.element = card("Where the rows went", "", make("dl", "figures row-fates", ...figures), this.lines);
    this.element.classList.add("rows-card");
    this.element.hidden = true;
  }

  /** @param {{rows?: Rows, former_rows?: Rows, snapshot?: object, graph: {nodes: Node[]}}} stream */
  update({rows, former_rows = {}, snapshot, graph}) {
    this.element.hidden = !rows;
    if (!rows) return;
    const period = rows.is_partial ? "some runs or nodes were not counted" : snapshot ? "in all runs with this state" : "in this run";
    const of_nodes = sum_of(graph.nodes);
    const repeats = kFates.some(([fate]) => of_nodes[fate] > rows[fate]);
    set_text(this.element.note, period + (repeats ? "; the totals follow the largest branch, and count each row once" : ""));
    for (const [fate, value] of this.values) {
      set_text(value, count(rows[fate]));
      value.classList.toggle("bad-text", rows[fate] > 0 && (fate === "late" || fate === "failed"));
    }
    keep_list(this.lines, lines_of(graph.nodes, former_rows), (/** @type {Line} */ one) => one.id, line_item);
  }
}
