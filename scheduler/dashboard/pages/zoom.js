// Zooms and pans a drawing. The wheel and a finger that moves up or down always scroll the page.

import {make} from "./dom.js";

const kStep = 1.25;     // of a button or a key
const kLargest = 3;     // scale
const kKeyPan = 80;     // pixels
const kDrag = 5;        // pixels that a pointer must move before it drags instead of clicking
const kOfWindow = 0.8;  // the part of the window's height that the drawing may always use

/** @type {Record<string, [number, number]>} */
export const kArrows = {ArrowRight: [1, 0], ArrowLeft: [-1, 0], ArrowDown: [0, 1], ArrowUp: [0, -1]};

/** @typedef {{x: number, y: number}} Point A position in the window. */

/**
 * @param {string} text
 * @param {string} label
 * @param {() => void} action
 * @returns {HTMLButtonElement}
 */
export function tool(text, label, action) {
  const out = Object.assign(make("button", "", text), {type: "button", title: label, ariaLabel: label});
  out.addEventListener("click", action);
  return out;
}

export class Zoom {
  /** @param {HTMLElement} keys The keys work while the focus is in this element. */
  constructor(keys) {
    this.plane = make("div", "plane");
    this.scaled = make("div", "scaled", this.plane);
    this.element = make("div", "viewport", this.scaled);
    this.tools = make("span", "zoom", tool("−", "Zoom out (-)", () => this.zoom(1 / kStep)), tool("+", "Zoom in (+)", () => this.zoom(kStep)),
                      tool("Fit", "Fit the graph to the width (0)", () => this.reset()));
    this.size = {width: 1, height: 1};
    this.factor = 1;  // 1: the drawing fits the width
    /** @type {Map<number, Point>} */
    this.pointers = new Map();
    this.is_dragging = false;
    keys.addEventListener("keydown", (event) => this.key(event));
    this.listen();
  }

  listen() {
    const {element} = this;
    element.addEventListener("wheel", this.wheel.bind(this), {passive: false});
    element.addEventListener("pointerdown", this.press.bind(this));
    element.addEventListener("pointermove", this.move.bind(this));
    for (const end of ["pointerup", "pointercancel", "pointerleave"]) element.addEventListener(end, this.release.bind(this));
    element.addEventListener("touchmove", this.keep_two_fingers, {passive: false});
    element.addEventListener("click", this.click.bind(this), {capture: true});
  }

  /**
   * Replaces the drawing, and keeps the zoom and the position.
   * @param {{width: number, height: number}} size
   * @param {Element[]} children
   */
  show({width, height}, children) {
    this.size = {width, height};
    Object.assign(this.plane.style, {width: width + "px", height: height + "px"});
    this.plane.replaceChildren(...children);
    this.apply();
  }

  apply() {
    const {width, height} = this.size;
    const fit = Math.min(1, this.element.clientWidth / width);
    const tall = kOfWindow * innerHeight;
    this.factor = Math.min(kLargest / fit, Math.max(this.factor, Math.min(1, tall / (height * fit))));
    const scale = fit * this.factor;
    this.plane.style.transform = `scale(${scale})`;
    Object.assign(this.scaled.style, {width: width * scale + "px", height: height * scale + "px"});
    this.element.style.maxHeight = Math.max(height * fit, tall) + "px";
    this.element.classList.toggle("zoomed", this.factor > 1.001);
  }

  reset() {
    this.factor = 1;
    this.apply();
  }

  /**
   * @param {number} by
   * @param {Point} [fixed] It stays where it is. The default is the middle of the visible part.
   */
  zoom(by, fixed) {
    const view = this.element.getBoundingClientRect();
    const {x, y} = fixed ?? {x: view.left + view.width / 2, y: (Math.max(0, view.top) + Math.min(innerHeight, view.bottom)) / 2};
    const before = this.plane.getBoundingClientRect();
    this.factor *= by;
    this.apply();
    const after = this.plane.getBoundingClientRect();
    const grown = after.width / before.width;
    this.element.scrollBy(after.left + (x - before.left) * grown - x, after.top + (y - before.top) * grown - y);
  }

  /** @param {KeyboardEvent} event */
  key(event) {
    if (event.ctrlKey || event.metaKey || event.altKey || this.element.offsetParent === null) return;
    const way = kArrows[event.key];
    if (way && event.shiftKey) this.element.scrollBy(way[0] * kKeyPan, way[1] * kKeyPan);
    else if (event.key === "+" || event.key === "=") this.zoom(kStep);
    else if (event.key === "-") this.zoom(1 / kStep);
    else if (event.key === "0") this.reset();
    else return;
    event.preventDefault();
  }

  /** @param {WheelEvent} event Browsers also report a pinch on a touchpad as the wheel with Ctrl. */
  wheel(event) {
    const pixels = event.deltaMode === WheelEvent.DOM_DELTA_PIXEL ? 1 : 30;
    if (event.ctrlKey || event.metaKey) {
      this.zoom(Math.min(kStep, Math.max(1 / kStep, Math.exp(-event.deltaY * pixels / 100))), {x: event.clientX, y: event.clientY});
    } else if (this.factor > 1 && Math.abs(event.deltaX) > Math.abs(event.deltaY)) {
      this.element.scrollBy(event.deltaX * pixels, 0);
    } else {
      return;
    }
    event.preventDefault();
  }

  /** @param {PointerEvent} event */
  press(event) {
    if (this.pointers.size === 0) this.is_dragging = false;
    if (event.button === 0) this.pointers.set(event.pointerId, {x: event.clientX, y: event.clientY});
  }

  /** @param {PointerEvent} event */
  move(event) {
    const from = this.pointers.get(event.pointerId);
    if (!from) return;
    const to = {x: event.clientX, y: event.clientY};
    const distance = (/** @type {Point} */ a, /** @type {Point} */ b) => Math.hypot(a.x - b.x, a.y - b.y);
    if (!this.is_dragging && distance(from, to) < kDrag) return;
    this.is_dragging = true;
    this.element.setPointerCapture(event.pointerId);
    this.pointers.set(event.pointerId, to);
    const other = [...this.pointers.values()].find((one) => one !== to);
    // The drawing follows the middle between two fingers.
    if (other) this.zoom(Math.max(1, distance(to, other)) / Math.max(1, distance(from, other)), {x: (from.x + other.x) / 2, y: (from.y + other.y) / 2});
    this.element.scrollBy((from.x - to.x) / this.pointers.size, (from.y - to.y) / this.pointers.size);
  }

  /** @param {PointerEvent} event */
  release(event) {
    this.pointers.delete(event.pointerId);
  }

  /** @param {TouchEvent} event Otherwise the browser would scroll the page with them. */
  keep_two_fingers(event) {
    if (event.touches.length > 1 && event.cancelable) event.preventDefault();
  }

  /** @param {MouseEvent} event The end of a drag selects nothing. A click that a key causes has no `detail`. */
  click(event) {
    if (this.is_dragging && event.detail > 0) event.stopPropagation();
  }
}
