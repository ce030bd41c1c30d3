// The last elements and the frequent keys of a node. They are users' data, so they only ever become text.

import {bar, card, keep_list, make, set_text} from "./dom.js";
import {clock, count, counted, share} from "./words.js";

/**
 * @typedef {{unix_ms: number, json: string, origin: string, error: string}} Sample
 * @typedef {{json: string, count: number, share: number}} Key
 * @typedef {{good: Sample[], failed: Sample[], late: Sample[], keys: Key[], keyed: number, is_exact: boolean}} Elements
 */

/** @type {Elements} */
const kNoElements = {good: [], failed: [], late: [], keys: [], keyed: 0, is_exact: true};

function sample_item() {
  const element = make("code");
  const origin = make("span", "origin");
  const time = make("span", "quiet");
  const error = make("div", "bad-text");
  const out = make("li", "", element, error, make("div", "about", origin, time));
  out.update = (/** @type {Sample} */ sample) => {
    set_text(element, sample.json || "(the element is not known)");
    set_text(origin, sample.origin);
    set_text(time, clock(sample.unix_ms));
    set_text(error, sample.error);
  };
  return out;
}

function key_item() {
  const name = make("code");
  const part = bar();
  const percent = make("b");
  const times = make("span", "quiet");
  const out = make("li", "", name, part, percent, times);
  out.update = (/** @type {Key} */ key) => {
    set_text(name, key.json);
    part.update([["fill", key.share]]);
    set_text(percent, share(key.share));
    set_text(times, count(key.count));
  };
  return out;
}

/**
 * A part of the card, which is hidden while its list is empty.
 * @param {string} name
 * @param {string} title
 * @param {() => HTMLElement} make_item
 */
function listing(name, title, make_item) {
  const list = make("ol");
  const note = make("span", "quiet");
  const out = make("div", "listing " + name, make("h3", "", title, " ", note), list);
  out.update = (/** @type {object[]} */ entries, remark = "") => {
    out.hidden = entries.length === 0;
    set_text(note, remark);
    keep_list(list, entries.map((one, i) => ({...one, i})), (/** @type {{i: number}} */ one) => one.i, make_item);
  };
  return out;
}

export class ElementCards {
  constructor() {
    this.keys = listing("frequent-keys", "Most frequent keys", key_item);
    this.failed = listing("failed-elements", "Failed", sample_item);
    this.late = listing("late-elements", "Late", sample_item);
    this.good = listing("good-elements", "Good", sample_item);
    this.set_aside = listing("dead-letters", "Set aside", sample_item);
    this.advice = make("p", "quiet");
    this.pause = make("input");
    this.pause.type = "checkbox";
    this.pause_label = make("label", "", this.pause, " Pause");
    this.element = card("Elements", "recent samples", this.pause_label,
                        make("div", "listings", this.keys, this.failed, this.late, this.good, this.set_aside), this.advice);
    this.element.classList.add("elements");
    this.node = 0;
  }

  /** @param {{id: number, place: string, rows?: {set_aside: number}, elements?: Elements}} node */
  update({id, place, rows, elements}) {
    if (id !== this.node) this.pause.checked = false;
    this.node = id;
    if (this.pause.checked) return;
    const {good, failed, late, keys, keyed, is_exact} = elements ?? kNoElements;
    this.keys.update(keys, `of the last ${counted(keyed, "element")}` + (is_exact ? "" : "; the counts are estimates"));
    this.failed.update(failed);
    this.late.update(late, "inputs");
    this.good.update(rows?.set_aside ? [] : good);
    this.set_aside.update(rows?.set_aside ? good : []);
    this.pause_label.hidden = this.element.note.hidden = !elements;
    set_text(this.advice, advice_for(elements, place));
    this.advice.hidden = !this.advice.textContent;
  }
}

/**
 * @param {Elements | undefined} elements
 * @param {string} place
 */
function advice_for(elements, place) {
  if (!elements) return "To see the last elements and the most frequent keys, set show_elements in ClientOptions or DashboardOptions.";
  if (elements.good.length === 0) {
    return place === "workers" ? "No result of this node has reached the program. Try the nodes after it." : "The program has seen no result of this node yet.";
  }
  const is_undescribed = /^"<[\w:(), <>*]+>"$/.test(elements.good[0].json);
  return is_undescribed ? "To see the members of a struct, include <penstock/formats.hpp> where the program builds the stream." : "";
}
