// Profiles a stream on request, and shows its flame graph and its slowest functions.

import {card, make, set_text} from "./dom.js";
import {Flame, is_library, percent} from "./flame.js";
import {ago, counted} from "./words.js";

/**
 * See profiles.hpp.
 * @typedef {{name: string, is_worker: boolean, samples: number, problem: ?string}} Process
 * @typedef {{state: string, seconds: number, age: number, processes: Process[],
 *            stacks: {frames: string, line: string, samples: number}[]}} Profile
 * @typedef {import("./flame.js").Stack} Stack
 */

const kListedFunctions = 10;

/**
 * Keeps the user's functions. Of the library's frames below them, it keeps the innermost one that has a name.
 * @param {string[]} frames
 */
function without_library([root, ...frames]) {
  const waiting = frames[frames.length - 1] === "[waiting]" ? frames.splice(-1) : [];
  const kept = [root];
  let tail = "";
  for (const frame of frames) {
    const lambda = frame.split(" with ")[1];
    if (!is_library(lambda ?? frame)) {
      const name = lambda ?? frame.replace(/::operator\(\)$/, "");
      if (name !== kept[kept.length - 1]) kept.push(name);
      tail = "";
    } else if (!tail || !frame.startsWith("[")) {
      tail = frame;
    }
  }
  return [...kept, ...(tail ? [tail] : []), ...waiting];
}

/**
 * @param {Stack[]} stacks
 * @param {boolean} shows_all otherwise, the time in a library counts for the user's function that has called it
 */
function slowest_functions(stacks, shows_all) {
  /** @type {Map<string, {own: number, total: number, lines: Map<string, number>}>} */
  const functions = new Map();
  for (const {frames, line, samples} of stacks) {
    const names = frames.slice(1).filter((name) => name !== "[waiting]");
    if (!shows_all && names.length > 1 && is_library(names[names.length - 1])) names.pop();
    for (const name of new Set(names)) {
      const entry = functions.get(name) ?? {own: 0, total: 0, lines: new Map()};
      functions.set(name, entry);
      entry.total += samples;
      if (name !== names[names.length - 1]) continue;
      entry.own += samples;
      entry.lines.set(line, (entry.lines.get(line) ?? 0) + samples);
    }
  }
  return [...functions].sort(([, a], [, b]) => b.own - a.own || b.total - a.total).slice(0, kListedFunctions);
}

/** @param {Process} process */
function problem_line({name, is_worker, samples, problem}) {
  const what = samples ? "was profiled in part" : "could not be profiled";
  return make("p", "bad-text", `${is_worker ? "Worker" : "Program"} '${name}' ${what}: ${problem}.`);
}

export class ProfileCard {
  constructor() {
    this.button = make("button", "start", "Profile");
    this.button.addEventListener("click", () => this.ask("PUT", `${this.id}?seconds=${this.seconds.value}`));
    this.seconds = make("select", "", ...[2, 5, 15, 60].map((n) => new Option(`for ${n} s`, String(n), n === 5, n === 5)));
    this.seconds.setAttribute("aria-label", "Duration of the profile");
    this.status = make("span", "quiet status");
    this.problems = make("div", "problems");
    this.shows_all = Object.assign(make("input"), {type: "checkbox"});
    this.shows_all.addEventListener("change", () => this.draw());
    this.flame = new Flame();
    this.functions = make("tbody");
    const head = make("tr", "", make("th", "", "Function"), make("th", "r", "Itself"), make("th", "r", "With callees"));
    this.advice = make("p", "quiet", "An inlined function counts as its caller. Compile with -g to see inlined functions and lines.");
    this.result = make("div", "", make("label", "quiet", this.shows_all, " Show all frames of Penstock and the system"), this.flame.element,
                       make("table", "", make("thead", "", head), this.functions), this.advice);
    this.result.hidden = true;
    this.element = card("Profile", "which functions of the whole stream take the time", make("div", "controls", this.button, this.seconds, this.status),
                        this.problems, this.result);
    this.element.classList.add("profile");
    /** @type {Profile | undefined} */
    this.profile = undefined;
    this.id = this.error = "";
    this.began = 0;
    this.is_asking = this.has_ended = false;
  }

  /** @param {{id: string, row: string, end?: object}} stream */
  update({id, row, end}) {
    this.id = id;
    this.has_ended = !!end;
    if (!this.is_asking && (!this.profile || this.profile.state === "recording")) this.ask("GET", row);
    this.show_status();
  }

  /**
   * @param {string} method
   * @param {string} target
   */
  async ask(method, target) {
    this.is_asking = true;
    this.show_status();
    try {
      const answer = await fetch("api/v2/profiles/" + target, {method, cache: "no-store"});
      const body = await answer.json();
      this.error = body.error ?? "";
      if (answer.ok) {
        this.profile = body;
        this.began = performance.now() - body.age;
      }
    } catch {
      this.error = "The dashboard has not answered. Try again.";
    }
    this.is_asking = false;
    this.draw();
    this.show_status();
  }

  show_status() {
    this.button.disabled = this.has_ended || this.is_asking || this.profile?.state === "recording";
    set_text(this.status, this.error || this.status_text());
  }

  status_text() {
    if (!this.profile || this.profile.state === "none") return this.has_ended ? "Only a running stream can be profiled." : "";
    const {state, seconds, processes, stacks} = this.profile;
    const age = performance.now() - this.began;
    if (state === "recording") return age < 1000 * seconds ? `Recording, ${Math.ceil(seconds - age / 1000)} s left` : "Looking up the names";
    const sampled = processes.filter((one) => one.samples || !one.problem);
    if (!stacks.length) return sampled.length === processes.length ? "There are no samples, because no node or task has run." : "There are no samples.";
    const workers = sampled.filter((one) => one.is_worker).length;
    const where = [sampled.length > workers && "the program", workers && counted(workers, "worker")].filter(Boolean);
    return `${seconds} s of ${where.join(" and ")}, ${counted(this.flame.total, "sample")}, ${ago(age)}`;
  }

  draw() {
    const processes = this.profile?.processes ?? [];
    const recorded = this.profile?.stacks ?? [];
    this.problems.replaceChildren(...processes.filter((one) => one.problem).map(problem_line));
    this.result.hidden = !recorded.length;
    const stacks = recorded.map(({frames, line, samples}) => (
      {frames: this.shows_all.checked ? frames.split(";") : without_library(frames.split(";")), line, samples}));
    this.advice.hidden = stacks.some(({line}) => line);
    this.flame.show(stacks);
    this.functions.replaceChildren(...slowest_functions(stacks, this.shows_all.checked).map(([name, {own, total, lines}]) => {
      const line = [...lines].sort(([, a], [, b]) => b - a)[0]?.[0];
      return make("tr", "", make("td", "wrap", make("code", "", name), " ", make("span", "quiet", line ? "mostly at " + line : "")),
                  make("td", "r", percent(own / this.flame.total)), make("td", "r", percent(total / this.flame.total)));
    }));
  }
}
