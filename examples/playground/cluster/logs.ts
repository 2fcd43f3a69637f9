import type { NodeId } from 'quorate/core';
import type { Entry } from 'quorate/raft/core';
import { h, set, write } from '../dom.ts';
import type { Cluster } from './cluster.ts';
import { logOf, viewOf, stateLabel, type ServerView } from './look.ts';
import { valueOf } from './server.ts';
import { termColor } from './terms.ts';
import type { Tool } from './tools.ts';

/** The width of a log entry in pixels, including the gap. */
const CELL_WIDTH = 34;
/**
 * Below this width, the log wraps under the server's status. Otherwise it shares the row with `STATUS_WIDTH` pixels of
 * status.
 */
const NARROW_WIDTH = 600;
const STATUS_WIDTH = 370;

/** An accessible list of servers, each with its state, value, log and a button for the selected tool. */
export class Logs {
  readonly element = h('ul', { class: 'logs' });
  readonly #rows = new Map<NodeId, Row>();
  readonly #use: (id: NodeId) => void;

  /** @param use - applies the selected tool to a server */
  constructor(use: (id: NodeId) => void) {
    this.#use = use;
  }

  draw(cluster: Cluster, tool: Tool): void {
    const members = cluster.members();
    if ([...this.#rows.keys()].join() !== members.join()) this.#arrange(members);
    const logs = members.map((id) => logOf(cluster, id));
    const last = Math.max(0, ...logs.map(({ entries }) => entries.at(-1)?.index ?? 0));
    const width = this.element.clientWidth;
    const count = Math.max(4, Math.floor((width - (width < NARROW_WIDTH ? 0 : STATUS_WIDTH)) / CELL_WIDTH));
    members.forEach((id, i) => {
      const view = viewOf(cluster, id);
      this.#rows
        .get(id)!
        .draw(view, tool.label(view), { ...logs[i]!, from: Math.max(1, last - count + 1), to: Math.max(last, count) });
    });
  }

  #arrange(members: readonly NodeId[]): void {
    this.#rows.clear();
    for (const id of members) this.#rows.set(id, new Row(id, () => this.#use(id)));
    this.element.replaceChildren(...[...this.#rows.values()].map(({ element }) => element));
  }
}

interface DrawnLog {
  readonly entries: readonly Entry[];
  readonly committed: number;
  /** The range of log indexes to show. */
  readonly from: number;
  readonly to: number;
}

class Row {
  readonly element;
  readonly #button;
  readonly #state = h('span', { class: 'state' });
  readonly #value = h('span', { class: 'value' });
  readonly #screenReaderText = h('span', { class: 'unseen' });
  readonly #cells = h('span', { class: 'cells', 'aria-hidden': 'true' });
  #lastSignature = '';

  constructor(id: NodeId, onclick: () => void) {
    this.#button = h('button', { type: 'button', onclick });
    this.element = h(
      'li',
      {},
      h('b', {}, id),
      this.#button,
      this.#state,
      this.#value,
      this.#screenReaderText,
      this.#cells,
    );
  }

  draw(view: ServerView, action: string | null, log: DrawnLog): void {
    set(this.element, 'class', `${view.condition} ${view.role}`);
    set(this.element, 'style', `--term: ${termColor(view.term)}`);
    write(this.#button, action ?? 'Lost');
    this.#button.disabled = action === null;
    set(this.#button, 'aria-label', `${action ?? 'Lost'} ${view.id}`);
    write(this.#state, `${stateLabel(view)}${view.cutOff ? ', cut off' : ''}, term ${view.term}`);
    write(this.#value, view.value === null ? '–' : `x = ${view.value}`);
    this.#drawLog(log);
  }

  #drawLog({ entries, committed, from, to }: DrawnLog): void {
    const last = entries.at(-1);
    const signature = [from, to, committed, last?.index, last?.term, entries.length].join();
    if (signature === this.#lastSignature) return;
    this.#lastSignature = signature;
    const upTo = Math.min(committed, last?.index ?? 0);
    write(this.#screenReaderText, `${last?.index ?? 0} entries, ${upTo} committed`);
    const byIndex = new Map(entries.map((entry) => [entry.index, entry]));
    const cells = Array.from({ length: to - from + 1 }, (_, i) => cellOf(from + i, byIndex.get(from + i), committed));
    this.#cells.replaceChildren(...cells);
  }
}

function cellOf(index: number, entry: Entry | undefined, committed: number): HTMLElement {
  if (entry === undefined) return h('i', { class: 'none' });
  const state = index <= committed ? 'committed' : 'open';
  const meaning = entry.type === 'noop' ? 'a leader begins its term' : 'who the members are';
  const value = valueOf(entry);
  const title = `entry ${index}, term ${entry.term}, ${state === 'open' ? 'not ' : ''}committed: ${value === null ? meaning : `x = ${value}`}`;
  const text = value === null ? (entry.type === 'noop' ? '·' : '⁂') : String(value);
  return h('i', { class: state, title, style: `--term: ${termColor(entry.term)}` }, text);
}
