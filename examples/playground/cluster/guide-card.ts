import { h, write } from '../dom.ts';
import { guideLink } from '../guides.ts';
import type { Run } from './run.ts';
import { opening, tour, type Step } from './story.ts';

/** The card at the top of the page. It shows the instructions for each tour step, then explains the result. */
export class GuideCard {
  readonly element;
  readonly #title = h('h1', { tabindex: -1 });
  readonly #text = h('p', { class: 'lead' });
  readonly #meaning = h('p', { class: 'meaning', 'aria-live': 'polite' });
  readonly #back = h('button', { type: 'button', onclick: () => this.#go(this.#index - 1) }, 'Back');
  readonly #next = h('button', { type: 'button', onclick: () => this.#go(this.#index + 1) });
  readonly #count = h('span', { class: 'count' });
  readonly #begin: (step: Step) => void;
  /** The index of the current tour step; -1 outside the tour. */
  #index = -1;
  #reached = false;

  /** @param begin - shows the cluster of a step */
  constructor(begin: (step: Step) => void) {
    this.#begin = begin;
    const buttons = h('p', { class: 'bar' }, this.#back, this.#next, this.#count);
    this.element = h(
      'section',
      { class: 'panel guide', 'aria-label': 'Tour' },
      this.#title,
      this.#text,
      this.#meaning,
      buttons,
    );
    this.#show();
  }

  get #step(): Step {
    return tour[this.#index] ?? opening;
  }

  draw(run: Run): void {
    if (this.#reached || !this.#step.reached(run)) return;
    this.#reached = true;
    this.#meaning.replaceChildren(`${this.#step.meaning} `, guideLink(this.#step.guide));
    this.#next.classList.add('primary');
  }

  #go(index: number): void {
    this.#index = index < tour.length ? index : -1;
    this.#show();
    this.#begin(this.#step);
    this.#title.focus({ preventScroll: true });
  }

  #show(): void {
    const last = this.#index === tour.length - 1;
    this.#reached = false;
    write(this.#title, this.#step.title);
    write(this.#text, this.#step.text);
    this.#meaning.replaceChildren();
    this.#back.hidden = this.#index < 0;
    this.#next.classList.toggle('primary', this.#index < 0);
    write(this.#next, this.#index < 0 ? 'Take the tour' : last ? 'End the tour' : 'Next');
    write(this.#count, this.#index < 0 ? '' : `${this.#index + 1} of ${tour.length}`);
  }
}
