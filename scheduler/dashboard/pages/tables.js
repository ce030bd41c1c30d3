// Tables of figures. Rows are reused, so that nothing flickers and a selection survives an update.

import {bar, card, make, set_text} from "./dom.js";
import {age, bytes, count, duration} from "./words.js";

const kMaxRows = 200;

// A column is {title, name, create(cell), fill(cell, item)}. `create` is called once for each cell.
function text(title, value, name = "") {
  return {title, name, create() {}, fill: (cell, item) => set_text(cell, value(item))};
}

function number(title, value) {
  return text(title, (item) => count(value(item)), "r");
}

function failures(title, value) {
  return {
    ...number(title, value),
    fill(cell, item) {
      set_text(cell, count(value(item)));
      cell.classList.toggle("bad-text", value(item) > 0);
    },
  };
}

class TableCard {
  constructor(id, title, columns, none) {
    this.columns = columns;
    this.body = make("tbody");
    const head = make("tr", "", ...columns.map((column) => make("th", column.name, column.title)));
    const table = make("table", "", make("thead", "", head), this.body);
    table.id = id;
    this.scroll = make("div", "scroll", table);
    this.none = make("p", "empty", none);
    this.element = card(title, "", this.scroll, this.none);
  }

  update(items) {
    const shown = items.slice(0, kMaxRows);
    this.none.hidden = items.length > 0;
    this.scroll.hidden = items.length === 0;
    while (this.body.rows.length > shown.length) this.body.deleteRow(-1);
    while (this.body.rows.length < shown.length) {
      const row = this.body.insertRow();
      for (const column of this.columns) {
        const cell = make("td", column.name);
        column.create(cell);
        row.append(cell);
      }
    }
    shown.forEach((item, i) => this.columns.forEach((column, j) => column.fill(this.body.rows[i].cells[j], item)));
  }
}

const all_of = (plan) => plan.waiting + plan.assigned + plan.done + plan.failed;

const progress = {
  title: "Progress", name: "progress",
  create(cell) {
    const used = bar();
    cell.append(make("div", "meter", used, make("span")));
    cell.used = used;
  },
  fill(cell, plan) {
    const all = Math.max(1, all_of(plan));
    const part = (plan.done + plan.failed) / all;
    cell.used.update([["fill", plan.done / all], ["hot", plan.failed / all], ["soft", plan.assigned / all]]);
    set_text(cell.lastChild.lastChild, part < 1 ? Math.min(99.9, 100 * part).toFixed(1) + " %" : "100 %");
  },
};

/**
 * Returns one row for each function. A function may be in several plans, such as one for blocks and one for single elements.
 * A task with many elements succeeds even if some of them throw, so only its stages have those errors.
 * @param {any[]} plans
 */
export function by_function(plans) {
  const rows = new Map();
  for (const plan of plans) {
    const stages = plan.stages.length > 0 ? plan.stages : [{name: plan.label, calls: 0, failed: 0, mean: 0}];
    // Timeouts and crashes belong to all functions of their task.
    const unexplained = Math.max(0, stages.reduce((left, stage) => left - stage.failed, plan.failed));
    for (const label of new Set(stages.map((stage) => stage.name))) {
      if (!rows.has(label)) rows.set(label, {label, waiting: 0, assigned: 0, done: 0, failed: 0, errors: 0, calls: 0, time: 0, mean_run: plan.mean_run});
      for (const tasks of ["waiting", "assigned", "done", "failed"]) rows.get(label)[tasks] += plan[tasks];
      rows.get(label).errors += unexplained;
    }
    for (const stage of stages) {
      const row = rows.get(stage.name);
      row.calls += stage.calls;
      row.errors += stage.failed;
      row.time += stage.calls * stage.mean;
    }
  }
  return [...rows.values()];
}

const wide_only = (column) => ({...column, name: column.name + " wide-only"});

export function functions_table() {
  return new TableCard("plan-table", "Tasks by function", [
    text("Function", (one) => one.label, "wrap"), wide_only(progress), wide_only(number("Waiting", (one) => one.waiting)),
    wide_only(number("On workers", (one) => one.assigned)), wide_only(number("Done", (one) => one.done)), number("Calls", (one) => one.calls),
    failures("Failed calls", (one) => one.errors), text("Mean run time", (one) => duration(one.calls > 0 ? one.time / one.calls : one.mean_run), "r"),
  ], "No connected program has tasks.");
}

export function clients_table() {
  return new TableCard("client-table", "Programs", [
    text("Name", (one) => one.name, "wrap"), number("Waiting", (one) => one.waiting), number("On workers", (one) => one.assigned),
    number("Done", (one) => one.done), failures("Failed", (one) => one.failed),
    text("Connected for", (one) => age(one.now - one.joined), "r"),
  ], "No program is connected. A program connects with penstock::Client::connect(\"HOST:8786\").");
}

function place_text(program) {
  if (program.failed > 0) return "failed on " + count(program.failed) + ": " + program.failure;
  if (program.failure !== "") return "upload failed: " + program.failure;
  if (program.running > 0) return "running on " + count(program.running);
  return {client: "offered", coming: "uploading", here: "uploaded"}[program.place];
}

export function uploads_table() {
  return new TableCard("program-table", "Uploaded programs", [
    text("Name", (one) => one.name, "wrap"), text("SHA-256", (one) => one.sha256.slice(0, 8)),
    text("Size", (one) => bytes(one.size), "r"), number("Clients", (one) => one.clients), text("State", place_text, "wrap"),
  ], "No client offers a program. To upload one, connect with ClientOptions{.upload = true}.");
}
