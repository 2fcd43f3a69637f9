import { h } from '../dom.js';
import { guideLink } from '../guides.js';
import type { Chronicle, TimedEvent } from './chronicle.js';
import { tell } from './words.js';

/** The number of recent events listed. */
const LISTED = 40;

/** A list of events, newest first. Each expands to show an explanation. */
export class Feed {
  readonly element = h('ol', { class: 'feed' });
  #chronicle: Chronicle | null = null;
  #count = 0;

  draw(chronicle: Chronicle): void {
    if (chronicle !== this.#chronicle) {
      this.element.replaceChildren();
      this.#count = 0;
    }
    this.#chronicle = chronicle;
    if (chronicle.count === this.#count) return;
    const fresh = chronicle.events.slice(-Math.min(LISTED, chronicle.count - this.#count));
    this.#count = chronicle.count;
    this.element.prepend(...fresh.map(item).reverse());
    while (this.element.childElementCount > LISTED) this.element.lastElementChild!.remove();
  }
}

function item({ at, event }: TimedEvent): HTMLLIElement {
  const { what, why, guide } = tell(event);
  const mine = event.type === 'acted' ? 'mine' : '';
  const summary = h('summary', {}, h('span', { class: 'at' }, `${at.toFixed(0)} ms`), what);
  return h('li', { class: mine }, h('details', {}, summary, h('p', {}, `${why} `, guideLink(guide))));
}
