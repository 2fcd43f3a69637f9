import { set, svg } from '../dom.ts';
import { HISTORY_MS, type Sale, type Span, type Write } from './sale.ts';

/** The diagram's width. Small screens use `NARROW` instead, to keep marks legible. */
const WIDTH = 900;
const NARROW = 400;
const LEFT = 60;
const LANE = 74;
const BAR = 34;

/** A scrolling timeline of each seller's lock ownership, pauses and writes. */
export class Timeline {
  readonly element;
  readonly #marks = svg('g');
  readonly #sellers: readonly string[];

  constructor(sellers: readonly string[]) {
    this.#sellers = sellers;
    const names = sellers.map((name, i) => svg('text', { x: 0, y: middleOf(i) + 5, class: 'seller' }, name));
    this.element = svg('svg', { class: 'timeline', 'aria-hidden': 'true' }, ...names, this.#marks);
  }

  draw(sale: Sale): void {
    const width = this.element.clientWidth < NARROW ? NARROW : WIDTH;
    set(this.element, 'viewBox', `0 0 ${width} ${LANE * this.#sellers.length}`);
    const x = (at: number): number => Math.max(LEFT, width - 14 - ((sale.now - at) / HISTORY_MS) * (width - LEFT - 14));
    const spans = sale.spans.filter(({ until }) => until === null || x(until) > LEFT);
    const writes = sale.writes.filter(({ at }) => x(at) > LEFT);
    this.#marks.replaceChildren(
      ...spans.map((span) => this.#span(span, x(span.from), x(span.until ?? sale.now))),
      ...writes.map((write) => this.#write(write, x(write.at))),
    );
  }

  #span({ seller, type }: Span, from: number, until: number): SVGElement {
    const lane = this.#sellers.indexOf(seller);
    const height = type === 'lock' ? BAR : 8;
    const y = middleOf(lane) - BAR / 2 + (type === 'lock' ? 0 : BAR + 3);
    return svg('rect', {
      x: from,
      y,
      width: Math.max(1, until - from),
      height,
      rx: 4,
      class: `${type} seller-${lane}`,
    });
  }

  #write({ seller, left, overwrote }: Write, x: number): SVGElement {
    const kind = left === null ? 'refused' : overwrote ? 'lost' : 'good';
    const mark = svg(
      'g',
      { class: `write ${kind}` },
      svg('circle', { r: 12 }),
      svg('text', { y: 5 }, left === null ? '✕' : String(left)),
    );
    set(mark, 'transform', `translate(${x} ${middleOf(this.#sellers.indexOf(seller))})`);
    return mark;
  }
}

function middleOf(lane: number): number {
  return LANE * lane + 27;
}
