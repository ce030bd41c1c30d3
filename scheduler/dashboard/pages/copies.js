// The shards of a stream that has its state in PostgreSQL, with their standbys and their last takeovers.

import {card, keep_list, make, set, set_text} from "./dom.js";
import {ago, bytes, counted, rate} from "./words.js";

/**
 * An entry of "copies": see copies.hpp.
 * @typedef {{holder: ?string, previous: ?string, takeover: ?number, mail?: {incoming: number, outgoing: number, awaited: ?number},
 *            stream: ?{row: string, in: number, words: string, is_held_up: boolean}}} Shard
 * @typedef {{name: string, standbys: string[], split_keys: ?string, shards: Shard[]}} Copies
 */

/**
 * @param {{shard?: {index: number, count: number}}} stream
 * @returns {string} the words that follow its name
 */
export function shard_words({shard}) {
  return shard && shard.count > 1 ? `, shard ${shard.index}` : "";
}

/** @param {{index: number}} shard */
function shard_row({index}) {
  const [copy, pill, taken, last] = [make("a"), make("span"), make("td", "r wide-only"), make("td", "wrap quiet")];
  const letters = make("td", "wrap");
  /** @param {Shard & {now: number}} shard */
  const update = ({holder, previous, takeover, mail, stream, now}) => {
    const awaited = mail?.awaited ?? null;
    set_text(letters, mail ? `${bytes(mail.incoming)} in, ${bytes(mail.outgoing)} out` : "");
    set_text(copy, holder ?? "–");
    set(copy, "href", stream && "#/streams/" + stream.row);
    set(pill, "class", "pill " + (!holder ? "bad" : awaited !== null || stream?.is_held_up ? "warn" : "good"));
    set_text(pill, !holder ? "no instance" : awaited !== null ? `waits for shard ${awaited}` : stream?.words ?? "runs");
    set_text(taken, stream ? rate(stream.in) : "–");
    set_text(last, takeover === null ? "none" : ago(now - takeover) + (previous ? ", from " + previous : ""));
  };
  return Object.assign(make("tr", "", make("td", "", String(index)), make("td", "wrap", copy), make("td", "", pill), taken, last, letters),
                       {update});
}

/** @param {Copies} copies */
function copies_card({name}) {
  const [rows, waiting, warning] = [make("tbody"), make("p", "standbys"), make("p", "bad-text")];
  const mail_title = make("th");
  const head = make("tr", "", ...["Shard", "Instance", "State"].map((title) => make("th", "", title)), make("th", "r wide-only", "In / s"),
                    make("th", "", "Last takeover"), mail_title);
  const out = card("Instances of " + name, "", make("div", "scroll", make("table", "", make("thead", "", head), rows)), waiting, warning);
  /** @param {Copies & {now: number}} copies */
  const update = ({shards, standbys, split_keys, now}) => {
    set_text(out.note, `${counted(shards.length, "shard")}, ${counted(standbys.length, "standby")}`);
    keep_list(rows, shards.map((one, index) => ({...one, index, now})), (/** @type {{index: number}} */ one) => one.index, shard_row);
    set_text(waiting, standbys.length > 0 ? "Standbys: " + standbys.join(", ") : "No standby waits to take over.");
    set_text(mail_title, shards.some((one) => one.mail) ? "Waiting shuffle data" : "");
    set_text(warning, split_keys ?? "");
    warning.hidden = !split_keys;
  };
  return Object.assign(out, {update});
}

export class CopiesCards {
  constructor() {
    this.element = make("div", "copies");
  }

  /**
   * @param {Copies[]} all
   * @param {number} now
   */
  update(all, now) {
    keep_list(this.element, all.map((one) => ({...one, now})), (/** @type {Copies} */ one) => one.name, copies_card);
  }
}
