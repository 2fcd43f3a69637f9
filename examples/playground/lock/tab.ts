import { h, write } from '../dom.ts';
import { guideLink, guides } from '../guides.ts';
import { Sale, TTL_MS, type Write } from './sale.ts';
import { Timeline } from './timeline.ts';

const SELLERS = ['Ann', 'Ben'];

/** Shows what happens when a lock's owner is paused, with and without fencing tokens. */
export class LockTab {
  readonly element: HTMLElement;
  readonly #timeline = new Timeline(SELLERS);
  readonly #buttons = SELLERS.map((name) =>
    h('button', { type: 'button', onclick: () => this.#sale.togglePause(name) }),
  );
  readonly #count = h('p', { class: 'figures' });
  readonly #verdict = h('p', { class: 'meaning', 'aria-live': 'polite' });
  readonly #fence = h('input', { type: 'checkbox', onchange: () => (this.#sale.fenced = this.#fence.checked) });
  #sale = Sale.open(SELLERS, false);

  constructor() {
    const restart = (): void => void (this.#sale = Sale.open(SELLERS, this.#fence.checked));
    this.element = h(
      'div',
      { class: 'locking' },
      h(
        'section',
        { class: 'panel' },
        h('h1', {}, 'Pause the owner of a lock'),
        h('p', { class: 'lead' }, LEAD, guideLink(guides.locks)),
        h(
          'div',
          { class: 'bar' },
          ...this.#buttons,
          h('label', {}, this.#fence, ' Check fencing tokens'),
          h('button', { type: 'button', onclick: restart }, 'Start again'),
        ),
      ),
      h(
        'section',
        { class: 'panel' },
        h('h2', {}, 'Who acts as the owner'),
        this.#timeline.element,
        this.#count,
        this.#verdict,
      ),
    );
  }

  /** Advances the simulation by `elapsedMs` of real time, and redraws. */
  frame(elapsedMs: number): void {
    const sale = this.#sale;
    void sale.run(elapsedMs);
    this.#timeline.draw(sale);
    this.#buttons.forEach((button, i) =>
      write(button, `${sale.isPaused(SELLERS[i]!) ? 'Resume' : 'Pause'} ${SELLERS[i]}`),
    );
    const missing = sale.left - sale.shouldBeLeft;
    write(
      this.#count,
      `${sale.left} tickets left, by the last write${missing === 0 ? '' : `; in truth ${sale.shouldBeLeft}`}`,
    );
    const lastConflict = sale.writes.findLast(({ left, overwrote }) => left === null || overwrote);
    if (lastConflict !== undefined) write(this.#verdict, judge(lastConflict));
  }

  /** A seller's initial toggles that seller's pause, and `t` toggles fencing. */
  key(key: string): boolean {
    const seller = SELLERS.find((name) => name[0]!.toLowerCase() === key);
    if (seller !== undefined) this.#sale.togglePause(seller);
    else if (key === 't') this.#fence.click();
    else return false;
    return true;
  }
}

const LEAD = `Ann and Ben sell tickets. Each takes the lock, reads how many are left, and writes one less. Pause the one who has the lock (a or b) for longer than ${TTL_MS / 1000} seconds: the lock goes to the other one. Then let both go on. `;

function judge({ seller, left, token }: Write): string {
  return left === null
    ? `${seller} was refused: token ${token} is lower than one that was seen since. Nothing is lost.`
    : `Two acted as the owner at once: ${seller} wrote over a sale of the other one, and it is lost. No lock can prevent it, since who is paused does not notice. Check tokens, and try again.`;
}
