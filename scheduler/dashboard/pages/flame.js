// A flame graph: each function is below its caller, and as wide as its share of the time. A click zooms in.

import {make, set_text} from "./dom.js";

/**
 * @typedef {{frames: string[], line: string, samples: number}} Stack
 * @typedef {{name: string, samples: number, parent?: Call, children: Map<string, Call>}} Call
 */

const kNarrowest = 0.003;  // of the width; narrower calls appear after zooming in
const kDeepest = 300;
const kRowPixels = 23;

/** @param {string} name */
export function is_library(name) {
  return /^(penstock::|std::|(boost(::|_))?asio[:_]|absl::|grpc::|google::|fmt::|spdlog::|operator new|[_[])| \[.*\]$|\$plt$/.test(name);
}

/** @param {number} part */
export function percent(part) {
  return (100 * part).toFixed(1) + " %";
}

/** @param {Stack[]} stacks */
function tree_of(stacks) {
  /** @type {Call} */
  const root = {name: "all", samples: 0, children: new Map()};
  for (const {frames, samples} of stacks) {
    let call = root;
    root.samples += samples;
    for (const name of frames.slice(0, kDeepest)) {
      const child = call.children.get(name) ?? {name, samples: 0, parent: call, children: new Map()};
      call.children.set(name, child);
      child.samples += samples;
      call = child;
    }
  }
  return root;
}

export class Flame {
  constructor() {
    this.calls = make("div", "flame");
    this.detail = make("p", "quiet flame-detail");
    this.element = make("div", "", this.calls, this.detail);
    this.total = 0;
  }

  /** @param {Stack[]} stacks */
  show(stacks) {
    const root = tree_of(stacks);
    this.total = root.samples;
    this.zoom(root);
    set_text(this.detail, "Each function is below its caller. Choose one to zoom in, and “all” to zoom out.");
  }

  /**
   * @param {Call} chosen
   * @returns {HTMLElement} its button
   */
  zoom(chosen) {
    const callers = [];
    for (let call = chosen.parent; call; call = call.parent) callers.unshift(call);
    this.calls.replaceChildren(...callers.map((call, depth) => this.button(call, depth, 0, 1)));
    this.calls.style.height = kRowPixels * this.draw(chosen, callers.length, 0, 1) + "px";
    return this.calls.children[callers.length];
  }

  /**
   * @param {Call} call
   * @param {number} depth
   * @param {number} left
   * @param {number} width
   * @returns {number} the number of rows down to its deepest callee
   */
  draw(call, depth, left, width) {
    this.calls.append(this.button(call, depth, left, width));
    let rows = depth + 1;
    for (const child of [...call.children.values()].sort((a, b) => b.samples - a.samples)) {
      const part = width * child.samples / call.samples;
      if (part >= kNarrowest) rows = Math.max(rows, this.draw(child, depth + 1, left, part));
      left += part;
    }
    return rows;
  }

  /**
   * @param {Call} call
   * @param {number} depth
   * @param {number} left
   * @param {number} width
   */
  button(call, depth, left, width) {
    const kind = call.name === "[waiting]" ? "waiting" : depth < 2 || is_library(call.name) ? "library" : "own";
    const out = make("button", kind, call.name);
    out.title = `${call.name}: ${percent(call.samples / this.total)}`;
    Object.assign(out.style, {top: kRowPixels * depth + "px", left: 100 * left + "%", width: 100 * width + "%"});
    out.addEventListener("click", () => this.zoom(call).focus());
    for (const event of ["focus", "pointerenter"]) out.addEventListener(event, () => set_text(this.detail, out.title));
    return out;
  }
}
