import { h } from '../dom.ts';
import { guideLink } from '../guides.ts';
import type { EventLog, TimedEvent } from './chronicle.ts';
import { explain } from './words.ts';

/** The number of recent events listed. */
const MAX_ITEMS = 40;

/** A list of events, newest first. Each expands to show an explanation. */
export class Feed {
  readonly element = h('ol', { class: 'feed' });
  #eventLog: EventLog | null = null;
  #count = 0;

  draw(eventLog: EventLog): void {
    if (eventLog !== this.#eventLog) {
      this.element.replaceChildren();
      this.#count = 0;
    }
    this.#eventLog = eventLog;
    if (eventLog.count === this.#count) return;
    const fresh = eventLog.events.slice(-Math.min(MAX_ITEMS, eventLog.count - this.#count));
    this.#count = eventLog.count;
    this.element.prepend(...fresh.map(item).reverse());
    while (this.element.childElementCount > MAX_ITEMS) this.element.lastElementChild!.remove();
  }
}

function item({ at, event }: TimedEvent): HTMLLIElement {
  const { what, why, guide } = explain(event);
  const mine = event.type === 'acted' ? 'mine' : '';
  const summary = h('summary', {}, h('span', { class: 'at' }, `${at.toFixed(0)} ms`), what);
  return h('li', { class: mine }, h('details', {}, summary, h('p', {}, `${why} `, guideLink(guide))));
}
