// The live graph of a stream. Nodes are buttons, edges are SVG. Built when the shape of the graph or the width
// changes, and only touched in between.
//
// Three ways to draw the same groups: `row` has room for all figures of a node, `columns` is for many nodes,
// `list` for narrow windows. Columns follow each other from left to right if that fits, and otherwise downwards.

import {bar, make, set, set_text, svg} from "./dom.js";
import {age, count, counted, rate, share, short, short_count} from "./words.js";
import {groups_of, place_across, place_down} from "./layout.js";
import {kArrows, tool, Zoom} from "./zoom.js";

const kCell = {narrow: 112, wide: 168, height: 114, below: 36, location: 22};
const kHead = 22;      // the height of the caption within a column
const kFrame = 8;      // the padding and the border of a column, on both sides together
const kLongest = 14;   // nodes of a column that stands beside others
const kTall = 600;     // a drawing of this height fits into most windows
const kMany = 14;      // nodes, beyond which a list folds what is quiet
const kListBelow = 640;
const kNarrowest = 700;  // a narrower window shrinks the drawing
const kWaits = 0.5;    // from here on waiting is what a node mostly does
const kMostly = 0.5;   // of the elements of a node

const kKinds = {here: "in the program", workers: "on the workers, as one task"};
const kShort = "on the workers";

/**
 * @param {{place: string, worker_share?: number}} node
 * @returns {string} how much of the work of a node in the program the workers do; empty if none
 */
export function worker_words({place, worker_share}) {
  return place === "here" && worker_share > 0 ? share(worker_share) + " on workers" : "";
}

/**
 * @param {{name: string, kind: string, location?: ?string}} node
 * @returns {string} the name of a node; a lambda has its kind instead, and its location stands beside that
 */
function label_of({name, kind, location}) {
  return location && name.startsWith("lambda") ? kind : name;
}

/**
 * @param {{name: string, kind: string, location?: ?string}} node
 * @returns {string} "parse", "map at main.cpp:12"
 */
export function full_name(node) {
  return label_of(node) + (node.location ? " at " + node.location : "");
}

function describe(node, is_slowest, dead_letters) {
  const parts = [`${full_name(node)}, ${node.kind}`, `${rate(node.rate)} per second`, `busy ${share(node.busy)}`,
                 `waits for downstream nodes ${share(node.waits)}`];
  if (worker_words(node)) parts.push(worker_words(node));
  if (node.queued > 0) parts.push(`${count(node.queued)} queued`);
  if (node.failed > 0) parts.push(counted(node.failed, "error"));
  if (dead_letters) parts.push("its errors go to " + full_name(dead_letters));
  if (is_slowest) parts.push("the slowest node");
  return parts.join(", ");
}

function note(node) {
  if (node.stuck) return "stuck for " + age(node.stuck);
  return node.waits >= kWaits && node.waits > node.busy ? "waits " + share(node.waits) : "busy " + share(node.busy);
}

// A long name may continue on the next line after a separator.
function breakable(text) {
  return text.split(/(?<=_|::)/).flatMap((part, i) => i > 0 ? [make("wbr"), part] : [part]);
}

function node_button(graph, node) {
  const name = make("span", "name", ...breakable(label_of(node)));
  const speed = make("span", "speed");
  const time = bar();
  const state = make("span", "note");
  const queued = make("span", "queued");
  const failed = make("span", "failed");
  const where = make("span", "where");
  const out = make("button", "node", name, speed, time, state, make("span", "flags", queued, failed, where));
  if (node.location) out.append(make("span", "location", ...breakable(node.location)));
  out.type = "button";
  out.dataset.node = node.id;
  out.addEventListener("click", () => graph.on_select(node.id));
  out.update = (now, {slowest, selected, entry}, dead_letters) => {
    const is_slowest = now.id === slowest;
    set_text(speed, graph.mode === "columns" ? short(now.rate) :
                    now.rate < 0.05 && now.total ? count(now.total) + " in all" : rate(now.rate) + " /s");
    time.update([["busy", now.busy], ["waits", now.waits]]);
    set_text(state, note(now));
    set_text(queued, now.queued > 0 ? short_count(now.queued) + " queued" : "");
    // Beside the queue, there is no room for the word.
    const word = now.queued > 0 ? "" : now.failed === 1 ? " error" : " errors";
    set_text(failed, now.failed > 0 ? short_count(now.failed) + word : "");
    set_text(where, worker_words(now));
    out.classList.toggle("shared", now.place === "here" && now.worker_share >= kMostly);
    out.classList.toggle("slowest", is_slowest);
    out.classList.toggle("waiting", !is_slowest && now.waits >= kWaits);
    out.classList.toggle("has-errors", now.failed > 0);
    set(out, "aria-pressed", String(now.id === selected));
    out.classList.toggle("sender", !!dead_letters && dead_letters.id === selected);
    set(out, "aria-label", describe(now, is_slowest, dead_letters));
    set(out, "title", describe(now, is_slowest, dead_letters));
    out.tabIndex = now.id === entry ? 0 : -1;
  };
  return out;
}

// Elements pile up in front of `next`: the way to the slowest node is made of such edges.
function leads_to_wait(node, next) {
  if (next.queued > next.limit / 2) return true;
  return node.waits >= kWaits && (next.place === "workers" || next.busy + next.waits >= kWaits);
}

function senders_caption(group) {
  return "errors of " + counted(group.senders.length, "node");
}

export class Graph {
  constructor(on_select) {
    this.on_select = on_select;
    this.element = make("div", "graph");
    this.element.setAttribute("role", "group");
    this.element.setAttribute("aria-label", "The nodes of the stream. Arrow keys go from node to node. " +
                                            "+, - and 0 zoom, and Shift with an arrow key pans.");
    this.element.addEventListener("keydown", (event) => this.key(event));
    this.zoom = new Zoom(this.element);
    this.list = make("div", "list");
    this.wants_drawing = false;  // in a narrow window
    this.switch = tool("Draw the graph", "Draw the graph instead of a list", () => {
      this.wants_drawing = !this.wants_drawing;
      this.build();
      this.refresh();
    });
    this.element.append(make("div", "tools", this.switch, this.zoom.tools), this.zoom.element, this.list);
    this.opened = new Set();  // groups of a list that were opened or closed by hand
    new ResizeObserver(() => this.resize()).observe(this.element);
  }

  resize() {
    if (!this.graph || this.element.clientWidth === this.width) return;
    this.build();
    this.refresh();
  }

  update(graph, slowest, selected) {
    const shape = graph.nodes.map((one) => one.id + full_name(one)).join() + graph.edges.map((one) => one.from + (one.errors ? "!" : ">") + one.to).join();
    Object.assign(this, {graph, slowest, selected});
    if (shape !== this.shape) {
      this.shape = shape;
      this.build();
    }
    this.refresh();
  }

  refresh() {
    if (!this.buttons) return;  // it has no width yet
    const by_id = new Map(this.graph.nodes.map((one) => [one.id, one]));
    const dead_letters = new Map(this.graph.edges.filter((one) => one.errors).map((one) => [one.from, by_id.get(one.to)]));
    const {slowest, selected} = this;
    const entry = [selected, slowest].find((id) => by_id.has(id)) ?? this.graph.nodes[0]?.id;  // of the key Tab
    for (const [id, button] of this.buttons) button.update(by_id.get(id), {slowest, selected, entry}, dead_letters.get(id));
    for (const {path, from, to} of this.lines) {
      const next = by_id.get(to);
      const is_full = leads_to_wait(by_id.get(from), next);
      path.classList.toggle("full", is_full);
      path.setAttribute("marker-end", is_full ? "url(#arrow-full)" : "url(#arrow)");
    }
    for (const fold of this.folds) fold(by_id);
  }

  build() {
    this.width = this.element.clientWidth;
    if (this.width === 0) return;
    this.room = Math.max(this.width, kNarrowest);
    const focused = this.element.contains(document.activeElement) ? document.activeElement.dataset.node : undefined;
    this.buttons = new Map(this.graph.nodes.map((one) => [one.id, node_button(this, one)]));
    this.lines = [];
    this.folds = [];
    this.list.replaceChildren();
    const is_narrow = this.width < kListBelow;
    const is_list = is_narrow && !this.wants_drawing;
    this.element.classList.toggle("narrow", is_narrow);
    set(this.switch, "aria-pressed", String(this.wants_drawing));
    if (is_list) this.build_list();
    else if (!this.build_row()) this.build_columns();
    if (focused) this.buttons.get(Number(focused))?.focus({preventScroll: true});
  }

  set_mode(mode) {
    this.mode = this.element.dataset.mode = mode;
  }

  draw(layout) {
    this.lines = [];
    this.zoom.show(layout, [this.draw_edges(layout), ...layout.groups.map((one) => this.group_box(one))]);
  }

  // Returns false unless the graph is a line that fits with its whole names.
  build_row() {
    const layout_with = (cell) => {
      const size = (group) => {
        const is_low = group.below || group.is_apart;
        const h = (is_low ? kCell.below : kCell.height) + ((is_low ? group : this.graph).nodes.some((one) => one.location) ? kCell.location : 0);
        const where = group.place === "here" || group.nodes.length > 1 ? kKinds[group.place] : kShort;
        return {w: cell * group.nodes.length, h, enter: h / 2, leave: () => h / 2, is_row: true, is_low, cell,
                caption: group.senders ? senders_caption(group) : group.below ? "" : where};
      };
      return place_across(this.graph, {size, gap: {x: 40, y: 48, below: 30, widest: 72}, width: this.room});
    };
    const {groups, edges} = layout_with(kCell.narrow);
    const steps = groups.filter((one) => !one.is_low);
    const is_line = steps.length < 6 && edges.length === steps.length - 1 && edges.every((one) => !one.edge.errors) &&
                    new Set(steps.map((one) => one.layer)).size === steps.length;
    const cells = steps.reduce((sum, one) => sum + one.nodes.length, 0);
    const cell = Math.floor((this.room - 2 * kFrame - (steps.length - 1) * 40) / cells);
    if (!is_line || cell < kCell.narrow) return false;
    const layout = layout_with(Math.min(cell, kCell.wide));
    if (layout.width > this.room) return false;
    this.set_mode("row");
    this.draw(layout);
    return [...this.element.querySelectorAll(".name, .location")].every((one) => one.scrollWidth <= one.clientWidth);
  }

  build_columns() {
    this.set_mode("columns");
    const ruler = make("div", "together ruler", ...this.buttons.values());
    this.list.append(ruler);
    // offsetWidth is rounded.
    const sizes = new Map([...this.buttons].map(([id, one]) => [id, {w: one.offsetWidth + 1, h: one.offsetHeight}]));
    ruler.remove();
    const size = (group, workers) => {
      const caption = group.senders ? senders_caption(group) : group.place === "workers" ? workers : "";
      let bottom = kFrame / 2 + (caption ? kHead : 0);
      const middles = group.nodes.map(({id}) => (bottom += sizes.get(id).h) - sizes.get(id).h / 2);
      return {w: Math.max(...group.nodes.map(({id}) => sizes.get(id).w)) + kFrame, h: bottom + kFrame / 2, caption, enter: middles[0],
              leave: (i) => middles[i]};
    };
    const across = place_across(this.graph, {size: (one) => size(one, kShort), gap: {x: 28, y: 18, below: 14, widest: 90}, width: this.room,
                                             longest: kLongest});
    if (across.width <= this.room && across.height <= kTall) return this.draw(across);
    // Here the height is scarce, so only the colour says that a group runs on the workers.
    const down = place_down(this.graph, {size: (one) => size(one, ""), gap: {x: 18, y: 18, widest: 56}, width: this.room, tall: kTall});
    const is_across = across.width === down.width ? across.height <= down.height : across.width < down.width;
    this.draw(is_across ? across : down);
  }

  group_box(group) {
    const out = make("div", "together " + group.place + (group.is_low ? " below" : "") + (group.senders ? " dead-letters" : ""),
                     ...group.nodes.map((one) => this.buttons.get(one.id)));
    if (group.caption) out.prepend(make("span", "caption", group.caption));
    Object.assign(out.style, {left: group.x + "px", top: group.y + "px", width: group.w + "px", height: group.h + "px"});
    return out;
  }

  draw_edges(layout) {
    const out = svg("svg", {width: layout.width, height: layout.height, "aria-hidden": "true"});
    const marks = svg("defs");
    for (const id of ["arrow", "arrow-full", "arrow-errors"]) {
      const mark = svg("marker", {id, viewBox: "0 0 8 8", refX: 7, refY: 4, markerWidth: 8, markerHeight: 8,
                                  markerUnits: "userSpaceOnUse", orient: "auto"});
      mark.append(svg("path", {d: "M0 0.5L7.5 4L0 7.5Z"}));
      marks.append(mark);
    }
    out.append(marks);
    for (const {edge, d} of layout.edges) {
      const path = svg("path", {class: edge.errors ? "edge errors" : "edge", d});
      if (edge.errors) path.setAttribute("marker-end", "url(#arrow-errors)");
      else this.lines.push({path, from: edge.from, to: edge.to});
      out.append(path);
    }
    for (const group of layout.groups.filter((one) => one.below)) {
      const x = group.below.x + (this.mode === "row" ? group.cell / 2 : 22);
      const top = group.below.group.y + group.below.group.h;
      out.append(svg("path", {class: "edge errors", d: `M${x} ${top}L${x} ${group.y}`, "marker-end": "url(#arrow-errors)"}));
    }
    return out;
  }

  // One group below the other. Of many, those where nothing happens are one line each.
  build_list() {
    this.set_mode("list");
    this.zoom.plane.replaceChildren();
    const {groups} = groups_of(this.graph);
    const folds = this.graph.nodes.length > kMany;
    const names = new Map(this.graph.nodes.map((one) => [one.id, full_name(one)]));
    groups.forEach((group, i) => {
      const up = this.graph.edges.filter((one) => one.to === group.nodes[0].id);
      const follows = i > 0 && up.length === 1 && !up[0].errors && up[0].from === groups[i - 1].nodes.at(-1).id;
      const named = (word, edges) => !follows && edges.length > 0 && word + edges.map((one) => names.get(one.from)).join(", ");
      const words = [group.place === "workers" && "on the workers", named("from ", up.filter((one) => !one.errors)),
                     group.senders ? senders_caption(group) : named("errors of ", up.filter((one) => one.errors))].filter(Boolean);
      const box = make("div", "together " + group.place, ...group.nodes.map((one) => this.buttons.get(one.id)));
      const caption = make("span", "caption" + (follows ? " follows" : ""), words.join(" · "));
      this.list.append(caption);
      if (folds && group.nodes.length > 1) this.list.append(this.fold(group, box));
      this.list.append(box);
    });
  }

  fold(group, box) {
    const name = make("span", "name", ...breakable(full_name(group.nodes[0]) + " … " + full_name(group.nodes.at(-1))));
    const note = make("span", "note");
    const time = bar();
    const out = make("button", "node fold", name, note, time);
    out.type = "button";
    const id = group.nodes[0].id;
    out.addEventListener("click", () => {
      this.opened.add(id);
      this.refresh();
      this.buttons.get(id).focus();
    });
    this.folds.push((by_id) => {
      const nodes = group.nodes.map((one) => by_id.get(one.id));
      const busiest = nodes.reduce((a, b) => b.busy > a.busy ? b : a);
      const failed = nodes.reduce((sum, one) => sum + one.failed, 0);
      const is_open = this.opened.has(id) || nodes.some((one) => one.id === this.slowest || one.id === this.selected);
      set_text(note, `${nodes.length} nodes, ${rate(nodes.at(-1).rate)} /s` + (failed ? ", " + counted(failed, "error") : ""));
      time.update([["busy", busiest.busy], ["waits", Math.min(1 - busiest.busy, busiest.waits)]]);
      out.hidden = is_open;
      box.hidden = !is_open;
    });
    return out;
  }

  // To the nearest node in the direction of the arrow.
  key(event) {
    const way = kArrows[event.key];
    const from = event.target.closest(".node");
    if (!way || !from || event.shiftKey) return;
    event.preventDefault();
    const middle = (node) => {
      const box = node.getBoundingClientRect();
      return [box.left + box.width / 2, box.top + box.height / 2];
    };
    const [x, y] = middle(from);
    let best;
    for (const node of this.element.querySelectorAll(".node")) {
      if (node === from || node.offsetParent === null) continue;
      const [dx, dy] = [middle(node)[0] - x, middle(node)[1] - y];
      const along = dx * way[0] + dy * way[1];
      if (along < 4) continue;
      const far = along + 3 * Math.abs(dx * way[1] + dy * way[0]);
      if (!best || far < best.far) best = {node, far};
    }
    best?.node.focus();
  }
}
