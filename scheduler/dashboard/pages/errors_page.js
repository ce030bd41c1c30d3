// The last failed tasks. Those of one function with the same type of error are one entry: the same mistake many times
// must not hide the others. Nodes that fail in programs have one entry each.

import {card, hint, keep_list, link, make, set, set_text} from "./dom.js";
import {ago, bytes, clock, count, duration} from "./words.js";

const kAlike = 20;  // rows

const type_of = (error) => error.type || error.kind.replaceAll("_", " ");
const group_of = (error) => JSON.stringify([error.client, error.task, type_of(error)]);
const address_of = (error) => "#/errors/" + error.id;

function groups_of(errors) {
  const groups = new Map();
  for (const error of errors) {
    const group = groups.get(group_of(error)) ?? [];
    groups.set(group_of(error), [...group, error]);
  }
  return [...groups.values()];
}

// An entry of a list: a group of failed tasks, or a node that fails in a program.
function list_item() {
  const type = make("b");
  const times = make("span", "times");
  const when = make("span", "quiet when");
  const text = make("span", "clamp");
  const place = make("span", "quiet");
  const anchor = link("", make("span", "head", type, times, make("span", "grow"), when), text, place);
  const out = make("li", "", anchor);
  out.update = (entry) => {
    set(anchor, "href", entry.href);
    set(anchor, "aria-current", entry.is_shown ? "true" : undefined);
    set_text(type, entry.type);
    set_text(times, entry.times > 1 ? count(entry.times) + " ×" : "");
    set_text(when, ago(entry.age));
    set_text(text, entry.text);
    set_text(place, entry.place);
  };
  return out;
}

function alike_row(error) {
  const when = make("td", "r");
  const anchor = link(address_of(error), make("span", "clamp", error.text));
  anchor.className = "row";
  const out = make("tr", "", when, make("td", "wrap", anchor), make("td", "", error.worker || "–"));
  out.update = ({at, now, shown}) => {
    set_text(when, ago(now - at));
    set(anchor, "aria-current", shown ? "true" : undefined);
  };
  return out;
}

// What happened to the task, from submit to its end. `errors` are all attempts that failed, oldest first.
function steps_of(errors, unix_ms, at) {
  const [first] = errors;
  const begin = first.submitted;
  const size = first.input_bytes ? ` with ${bytes(first.input_bytes)} of input` : "";
  const steps = [{when: clock(unix_ms - (at - begin)), title: "Submitted" + size}];
  const step = (time, title, text) => steps.push({when: "+ " + (duration(time - begin)), kind: "failed", title, text});
  for (const error of errors) {
    for (const death of error.deaths) step(death.at, `Worker ${death.worker} was lost while running the task`, death.reason);
    if (error.kind === "worker_lost" && error.deaths.length) continue;
    const where = (error.worker ? ` on ${error.worker}` : "") + (error.run ? ` after ${duration(error.run)}` : "");
    step(error.at, (error.attempt > 0 ? `Attempt ${error.attempt} failed` : "Failed") + where, type_of(error));
  }
  return steps;
}

function step_item() {
  const when = make("span", "when");
  const title = make("b");
  const text = make("p", "quiet");
  const out = make("li", "", when, make("div", "", title, text));
  out.update = (step) => {
    set(out, "class", step.kind);
    set_text(when, step.when);
    set_text(title, step.title);
    set_text(text, step.text ?? "");
  };
  return out;
}

export class ErrorsPage {
  constructor() {
    this.title = "Errors";
    this.groups = make("ul", "errors");
    this.none = hint("No task has failed.");
    this.list = card("Errors of tasks", "", this.groups, this.none);
    this.nodes = make("ul", "errors");
    this.node_card = card("Errors in programs", "the last one of each node", this.nodes);
    this.node_card.hidden = true;
    const back = link("#/errors", "All errors");
    back.className = "back";
    this.type = make("h1");
    this.text = make("p", "what");
    this.place = make("p", "quiet");
    this.alike = make("tbody", "links");
    const head = make("tr", "", make("th", "r", "When"), make("th", "", "Text"), make("th", "", "Worker"));
    this.alike_card = make("div", "alike", make("h2", "", "Errors of this kind"),
                           make("div", "scroll", make("table", "", make("thead", "", head), this.alike)));
    this.stream = link("");
    this.steps = make("ol", "steps");
    this.story = make("section", "card story", back, this.type, this.text, this.place, this.stream, this.steps, this.alike_card);
    this.tasks = make("div", "columns master", this.list, this.story);
    this.element = make("div", "", this.tasks, this.node_card);
  }

  accepts() { return true; }

  show(id) {
    this.selected = id ? Number(id) : undefined;
    this.tasks.classList.toggle("one", !!id);
  }

  paths() { return ["/v2/errors"]; }

  update({at, unix_ms, errors, node_errors}) {
    const nodes = node_errors.map(({client, stream, node, ...last}) => ({
      href: `#/streams/${stream.id}/${node.id}`, type: last.type, times: last.failed, age: at - last.at, text: last.text,
      place: `${node.name} in the stream ${stream.name} of ${client}` + (last.origin ? `; the last one came from ${last.origin}` : ""),
    }));
    keep_list(this.nodes, nodes, (one) => one.href, list_item);
    this.node_card.hidden = node_errors.length === 0;
    errors = [...errors].reverse();
    if (at < this.at) this.shown = undefined;  // the scheduler was restarted
    this.at = at;
    // The page keeps the error that it shows, even if newer ones push it out of the list.
    const wanted = this.selected ?? this.shown?.id ?? errors[0]?.id;
    if (this.shown?.id !== wanted) {
      this.shown = errors.find((one) => one.id === wanted);
      this.attempts = new Map();  // by id
    }
    const {shown} = this;
    const groups = groups_of(errors).map(([last, ...earlier]) => ({
      key: group_of(last), href: address_of(last), is_shown: shown && group_of(shown) === group_of(last), type: type_of(last),
      times: earlier.length + 1, age: at - last.at, text: last.text, place: `${last.task} of ${last.client}`,
    }));
    keep_list(this.groups, groups, (one) => one.key, list_item);
    set_text(this.list.note, errors.length ? `the last ${errors.length}` : "");
    this.none.hidden = errors.length > 0;
    this.tasks.classList.toggle("without", errors.length === 0 && !shown);
    this.place.hidden = this.steps.hidden = this.alike_card.hidden = !shown;
    this.stream.hidden = !shown?.stream;
    set_text(this.type, shown ? type_of(shown) : "Error not found");
    set_text(this.text, shown ? shown.text : "The scheduler keeps the last 100 errors. This one is not among them.");
    if (!shown) return;
    const more = [`${shown.task} of ${shown.client}`, shown.worker && "on " + shown.worker,
                  "at " + clock(unix_ms - (at - shown.at)), shown.attempt > 1 && "attempt " + shown.attempt];
    set_text(this.place, more.filter(Boolean).join(", "));
    set_text(this.stream, shown.stream ? "Stream " + shown.stream.name : "");
    set(this.stream, "href", "#/streams/" + shown.stream?.id);
    for (const one of errors) if (one.element === shown.element) this.attempts.set(one.id, one);
    const attempts = [...this.attempts.values()].sort((a, b) => a.id - b.id);
    keep_list(this.steps, steps_of(attempts, unix_ms, at).map((step, i) => ({...step, i})), (step) => step.i, step_item);
    const alike = errors.filter((one) => group_of(one) === group_of(shown)).slice(0, kAlike);
    keep_list(this.alike, alike.map((one) => ({...one, now: at, shown: one.id === shown.id})), (one) => one.id, alike_row);
  }
}
