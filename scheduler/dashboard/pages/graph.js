// The live graph of a stream. Nodes are buttons, edges are SVG. Built when the shape of the graph or the width
// changes, and only touched in between.
//
// Three ways to draw the same groups: `row` has room for all figures of a node, `columns` is for many nodes,
// `list` for narrow windows.

import {bar, make, set, set_text, svg} from "./dom.js";
import {age, count, counted, rate, share, short, short_count} from "./words.js";
import {groups_of, kTurn, place} from "./layout.js";

const kCell = {narrow: 112, wide: 168, height: 114, below: 36};
const kLine = 27;
const kColumn = {narrow: 126, tight: 172, wide: 236};
const kMany = 14;      // nodes, beyond which a list folds what is quiet
const kListBelow = 640;
const kEdge = 6;       // left and right of the graph, for the outline of a node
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

function describe(node, is_slowest) {
  const parts = [`${node.name}, ${node.kind}`, `${rate(node.rate)} per second`, `busy ${share(node.busy)}`,
                 `waits for downstream nodes ${share(node.waits)}`];
  if (worker_words(node)) parts.push(worker_words(node));
  if (node.queued > 0) parts.push(`${count(node.queued)} queued`);
  if (node.failed > 0) parts.push(counted(node.failed, "error"));
  if (is_slowest) parts.push("the slowest node");
  return parts.join(", ");
}

function note(node) {
  if (node.stuck) return "stuck for " + age(node.stuck);
  return node.waits >= kWaits && node.waits > node.busy ? "waits " + share(node.waits) : "busy " + share(node.busy);
}

function node_button(graph, node) {
  const name = make("span", "name");
  const speed = make("span", "speed");
  const time = bar();
  const state = make("span", "note");
  const queued = make("span", "queued");
  const failed = make("span", "failed");
  const where = make("span", "where");
  const out = make("button", "node", name, speed, time, state, make("span", "flags", queued, failed, where));
  out.type = "button";
  out.dataset.node = node.id;
  out.addEventListener("click", () => graph.on_select(node.id));
  out.update = (now, slowest, selected) => {
    const is_slowest = now.id === slowest;
    set_text(name, now.name);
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
    set(out, "aria-label", describe(now, is_slowest));
    set(out, "title", describe(now, is_slowest));
    out.tabIndex = now.id === (selected ?? slowest) ? 0 : -1;
  };
  return out;
}

// Elements pile up in front of `next`: the way to the slowest node is made of such edges.
function leads_to_wait(node, next) {
  if (next.queued > next.limit / 2) return true;
  return node.waits >= kWaits && (next.place === "workers" || next.busy + next.waits >= kWaits);
}

function curve(points) {
  let path = `M${points[0][0]} ${points[0][1]}`;
  for (let i = 1; i < points.length; ++i) {
    const [[x0, y0], [x1, y1]] = [points[i - 1], points[i]];
    // An edge that leads back turns right of its start, and left of its end.
    const middle = x0 !== x1 ? (x0 + x1) / 2 : x0 + (i === 1 ? kTurn : -kTurn);
    path += i % 2 ? `C${middle} ${y0} ${middle} ${y1} ${x1} ${y1}` : `L${x1} ${y1}`;
  }
  return path;
}

export class Graph {
  constructor(on_select) {
    this.on_select = on_select;
    this.element = make("div", "graph");
    this.element.setAttribute("role", "group");
    this.element.setAttribute("aria-label", "The nodes of the stream. Arrow keys go from node to node.");
    this.element.addEventListener("keydown", (event) => this.key(event));
    this.opened = new Set();  // groups of a list that were opened or closed by hand
    new ResizeObserver(() => this.resize()).observe(this.element);
  }

  resize() {
    if (!this.graph || this.element.clientWidth === this.width) return;
    this.build();
    this.refresh();
  }

  update(graph, slowest, selected) {
    const shape = graph.nodes.map((one) => one.id + one.name).join() + graph.edges.map((one) => one.from + (one.errors ? "!" : ">") + one.to).join();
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
    for (const [id, button] of this.buttons) button.update(by_id.get(id), this.slowest, this.selected);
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
    this.room = this.width - 2 * kEdge;
    const focused = this.element.contains(document.activeElement) ? document.activeElement.dataset.node : undefined;
    this.buttons = new Map(this.graph.nodes.map((one) => [one.id, node_button(this, one)]));
    this.lines = [];
    this.folds = [];
    this.element.replaceChildren();
    if (this.width < kListBelow) this.build_list();
    else this.build_plane();
    this.element.dataset.mode = this.mode;
    if (focused) this.buttons.get(Number(focused))?.focus({preventScroll: true});
  }

  // In a row when that fits, else in columns.
  build_plane() {
    const {groups, links} = groups_of(this.graph);
    const steps = groups.filter((one) => !one.below);
    const is_line = steps.length < 6 && links.length === steps.length - 1 && links.every((one) => !one.edge.errors && !one.is_back) &&
                    new Set(steps.map((one) => one.layer)).size === steps.length;
    const cells = steps.reduce((sum, one) => sum + one.nodes.length, 0);
    const room = this.room - (steps.length - 1) * 40;
    this.mode = is_line && room / cells >= kCell.narrow ? "row" : "columns";
    const layout = this.mode === "row" ? this.row_layout(room / cells) : this.columns_layout(steps, links);
    const plane = make("div", "plane");
    plane.style.width = layout.width + "px";
    plane.style.height = layout.height + "px";
    plane.append(this.draw_edges(layout));
    for (const group of layout.groups) plane.append(this.group_box(group));
    this.element.append(plane);
    this.show_slowest();
  }

  row_layout(room) {
    const cell = Math.min(kCell.wide, Math.floor(room));
    const size = (group) => ({w: cell * group.nodes.length, h: group.below ? kCell.below : kCell.height, enter: kCell.height / 2,
                              leave: () => kCell.height / 2, is_row: true, cell});
    return place(this.graph, {size, gap: {x: 40, y: 44, below: 30}, width: this.room, widest_gap: 72});
  }

  columns_layout(steps, links) {
    const depth = Math.max(0, ...steps.map((one) => one.layer)) + 1;
    const room = this.room - (links.some((one) => one.is_back) ? 2 * kTurn : 0);
    const gap = depth > 4 && this.room < 1100 ? 28 : 38;
    const cell = Math.max(kColumn.narrow, Math.min(kColumn.wide, Math.floor((room - (depth - 1) * gap) / depth)));
    // Names count more than numbers, which the panel and the tooltip have, too.
    this.element.classList.toggle("tight", cell < kColumn.tight);
    const size = (group) => {
      const head = group.place === "workers" ? 22 : 0;
      return {w: cell, h: head + kLine * group.nodes.length + 8, head, enter: head + 4 + kLine / 2,
              leave: (i) => head + 4 + kLine * (i + 0.5)};
    };
    return place(this.graph, {size, gap: {x: gap, y: 18, below: 14}, width: this.room, widest_gap: 90});
  }

  group_box(group) {
    const out = make("div", "together " + group.place + (group.below ? " below" : ""), ...group.nodes.map((one) => this.buttons.get(one.id)));
    const caption = make("span", "caption", this.mode === "row" && (group.place === "here" || group.nodes.length > 1) ? kKinds[group.place] : kShort);
    if (this.mode === "row" ? !group.below : group.place === "workers") out.prepend(caption);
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
    for (const {edge, points} of layout.edges) {
      const path = svg("path", {class: edge.errors ? "edge errors" : "edge", d: curve(points)});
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
    this.mode = "list";
    const {groups} = groups_of(this.graph);
    const folds = this.graph.nodes.length > kMany;
    const names = new Map(this.graph.nodes.map((one) => [one.id, one.name]));
    groups.forEach((group, i) => {
      const up = this.graph.edges.filter((one) => one.to === group.nodes[0].id);
      const follows = i > 0 && up.length === 1 && !up[0].errors && up[0].from === groups[i - 1].nodes.at(-1).id;
      const named = (word, edges) => !follows && edges.length > 0 && word + edges.map((one) => names.get(one.from)).join(", ");
      const words = [group.place === "workers" && "on the workers", named("from ", up.filter((one) => !one.errors)),
                     named("errors of ", up.filter((one) => one.errors))].filter(Boolean);
      const box = make("div", "together " + group.place, ...group.nodes.map((one) => this.buttons.get(one.id)));
      const caption = make("span", "caption" + (follows ? " follows" : ""), words.join(" · "));
      this.element.append(caption);
      if (folds && group.nodes.length > 1) this.element.append(this.fold(group, box));
      this.element.append(box);
    });
  }

  fold(group, box) {
    const name = make("span", "name", group.nodes[0].name + " … " + group.nodes.at(-1).name);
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
      set_text(note, `${nodes.length} nodes` + (failed ? ", " + counted(failed, "error") : ""));
      time.update([["busy", busiest.busy], ["waits", Math.min(1 - busiest.busy, busiest.waits)]]);
      out.hidden = is_open;
      box.hidden = !is_open;
    });
    return out;
  }

  // A graph that is wider than its card begins where one has to look.
  show_slowest() {
    const target = this.buttons.get(this.selected ?? this.slowest);
    if (!target || this.element.scrollWidth <= this.element.clientWidth) return;
    const box = target.parentElement;
    this.element.scrollLeft = box.offsetLeft - (this.element.clientWidth - box.offsetWidth) / 2;
  }

  // To the nearest node in the direction of the arrow.
  key(event) {
    const ways = {ArrowRight: [1, 0], ArrowLeft: [-1, 0], ArrowDown: [0, 1], ArrowUp: [0, -1]};
    const way = ways[event.key];
    const from = event.target.closest(".node");
    if (!way || !from) return;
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
