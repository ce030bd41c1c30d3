// Streams that have ended: their history, and the button that dismisses a warning.

import {card, keep_list, link, make, set, set_text} from "./dom.js";
import {age, ago, count, counted, duration} from "./words.js";

const kRows = 50;

/**
 * An entry of "ended": see ended_json.hpp.
 * @typedef {{id: string, row: string, name: string, client: {name: string}, state: string, text: string, reason: string,
 *            joined: number, at: number, back: ?number, dismissed: boolean, needs_attention: boolean, total_in: number,
 *            total_done: number, failed: number, incomplete: boolean}} Ended
 */

/**
 * @param {Ended} stream
 * @returns {string} the class of its pill and of its line in Health
 */
export function level_of(stream) {
  if (!stream.needs_attention) return "past";
  return stream.state === "lost" || stream.incomplete ? "bad" : "warn";
}

/** @param {string} label */
export function dismiss_button(label) {
  let path = "";
  const button = document.createElement("button");
  button.className = "dismiss";
  button.textContent = label;
  button.hidden = true;
  button.addEventListener("click", async () => {
    const answer = await fetch("api/v2/ended" + path, {method: "DELETE"}).catch(() => undefined);
    set_text(button, answer?.ok ? label : `${label} failed: ${answer ? "status " + answer.status : "no connection"}`);
    dispatchEvent(new HashChangeEvent("hashchange"));  // asks for the new state at once
  });
  /** @param {string | undefined} id An empty one means all streams, and undefined hides the button. */
  const update = (id) => {
    button.hidden = id === undefined;
    path = id ? "/" + id : "";
  };
  return Object.assign(button, {update});
}

/** @param {Ended} stream */
function ended_row(stream) {
  const anchor = link("#/streams/" + stream.row, make("b", "", stream.name));
  anchor.className = "row";
  const pill = make("span", "pill");
  const note = make("td", "wrap quiet wide-only");
  const when = make("td", "r");
  const totals = [stream.total_in, stream.total_done].map((total) => make("td", "r wide-only", count(total)));
  const row = make("tr", "", make("td", "two-lines wrap", anchor, make("span", "", stream.client.name)), make("td", "", pill), note, when,
                   make("td", "r wide-only", age(stream.at - stream.joined)), ...totals,
                   make("td", stream.failed > 0 ? "r wide-only bad-text" : "r wide-only", count(stream.failed)));
  /** @param {Ended & {now: number}} now */
  const update = (now) => {
    set(pill, "class", "pill " + level_of(now));
    set_text(pill, now.state);
    const is_normal = now.state === "finished" && !now.incomplete;
    const since = now.back !== null && !is_normal ? "back after " + duration(Math.max(now.back, 1)) : now.dismissed ? "dismissed" : "";
    set_text(note, [now.reason, since].filter(Boolean).join("; "));
    set_text(when, ago(now.now - now.at));
  };
  return Object.assign(row, {update});
}

export class EndedCard {
  constructor() {
    this.rows = make("tbody", "links");
    const figures = ["Ran for", "In", "Done", "Errors"].map((title) => make("th", "r wide-only", title));
    const head = make("tr", "", make("th", "", "Stream"), make("th", "", "State"), make("th", "wide-only", "Details"), make("th", "r", "When"), ...figures);
    this.dismiss = dismiss_button("Dismiss all");
    this.element = card("Ended streams", "", make("div", "scroll", make("table", "ended", make("thead", "", head), this.rows)), this.dismiss);
    this.element.hidden = true;
  }

  /**
   * @param {Ended[]} streams The newest one is first.
   * @param {number} now
   * @param {(stream: Ended) => boolean} fits The filter of the page.
   */
  update(streams, now, fits) {
    this.element.hidden = streams.length === 0;
    // Many short streams must not hide one that has died.
    const has_died = (/** @type {Ended} */ one) => Number(one.state === "lost" || one.state === "failed" || one.incomplete);
    const wanted = streams.filter(fits);
    const shown = new Set([...wanted].sort((a, b) => has_died(b) - has_died(a)).slice(0, kRows));
    const rows = wanted.filter((one) => shown.has(one)).map((one) => ({...one, now}));
    keep_list(this.rows, rows, (/** @type {Ended} */ one) => `${one.id} ${one.at}`, ended_row);
    set_text(this.element.note, rows.length < streams.length ? `${rows.length} of ${counted(streams.length, "stream")}` : "");
    this.dismiss.update(streams.filter((one) => one.needs_attention).length > 1 ? "" : undefined);
  }
}
