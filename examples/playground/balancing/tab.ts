import { h, set, write } from '../dom.ts';
import { guideLink, guides } from '../guides.ts';
import { MAX_REQUESTS, SLOWDOWN, type Service } from './service.ts';
import { SERVERS, strategies, Traffic, type Strategy } from './traffic.ts';

/** Simulated time per real time: slow enough to see individual requests. */
const SPEED = 1 / 4;
/** The refresh interval of the statistics, in real milliseconds: slow enough to read them. */
const STATS_EVERY_MS = 500;
/** The range of the rate slider, in requests per second. Four healthy servers can handle 200. */
const RATES = { least: 20, most: 180, step: 20 };

/** The same requests for three balancers, with one slow server. */
export class BalancingTab {
  readonly element: HTMLElement;
  readonly #traffic = new Traffic(1);
  readonly #panels: readonly StrategyPanel[];
  readonly #choices: ReadonlyMap<string | null, HTMLInputElement>;
  #statsDueInMs = 0;

  constructor() {
    const choose = (name: string | null): void => void (this.#traffic.slow = name);
    const names = [...SERVERS, null];
    this.#choices = new Map(
      names.map((name) => [name, h('input', { type: 'radio', name: 'slow', onchange: () => choose(name) })]),
    );
    this.#panels = this.#traffic.services.map((service, i) => new StrategyPanel(strategies[i]!, service, choose));
    const labels = [...this.#choices].map(([name, input]) => h('label', {}, input, h('span', {}, name ?? 'none')));
    this.element = h(
      'div',
      { class: 'balancing' },
      h(
        'section',
        { class: 'panel' },
        h('h1', {}, 'One slow server'),
        h('p', { class: 'lead' }, LEAD, guideLink(guides.balancer)),
        h('fieldset', { class: 'tools' }, h('legend', {}, 'Slow server:'), ...labels),
        this.#rate(),
      ),
      ...this.#panels.map(({ element }) => element),
    );
  }

  #rate(): HTMLElement {
    const output = h('output', {}, `${this.#traffic.rate} a second`);
    const change = (): void => {
      this.#traffic.rate = slider.valueAsNumber;
      write(output, `${this.#traffic.rate} a second`);
    };
    const { least: min, most: max, step } = RATES;
    const slider = h('input', { type: 'range', min, max, step, value: this.#traffic.rate, oninput: change });
    return h('label', { class: 'bar' }, 'Requests', slider, output);
  }

  /** Advances the simulation by `elapsedMs` of real time, and redraws. */
  frame(elapsedMs: number): void {
    this.#traffic.run(elapsedMs * SPEED);
    this.#statsDueInMs -= elapsedMs;
    const isStatsDue = this.#statsDueInMs <= 0;
    if (isStatsDue) this.#statsDueInMs = STATS_EVERY_MS;
    for (const panel of this.#panels) panel.draw(this.#traffic.slow, isStatsDue);
    this.#choices.get(this.#traffic.slow)!.checked = true;
  }

  /** Selects the slow server by its letter. Returns whether the key was handled. */
  key(key: string): boolean {
    if (!SERVERS.includes(key) && key !== 'n') return false;
    this.#traffic.slow = key === 'n' ? null : key;
    return true;
  }
}

const LEAD = `Three groups of servers get the same requests, each by another balancer of quorate. One server takes ${SLOWDOWN} times as long: click another one, or press its letter (n for none). `;

/** Shows the server queues and latencies of one strategy. */
class StrategyPanel {
  readonly element: HTMLElement;
  readonly #service: Service;
  readonly #columns: ReadonlyMap<string, HTMLElement>;
  readonly #figures = h('p', { class: 'figures' });

  constructor({ name, rule }: Strategy, service: Service, choose: (server: string) => void) {
    this.#service = service;
    this.#columns = new Map(
      SERVERS.map((server) => [server, h('div', { onclick: () => choose(server) }, h('i'), h('b', {}, server))]),
    );
    const columns = h('div', { class: 'columns', 'aria-hidden': 'true' }, ...this.#columns.values());
    this.element = h(
      'section',
      { class: 'panel' },
      h('h2', {}, name),
      columns,
      this.#figures,
      h('p', { class: 'lead' }, rule),
    );
  }

  draw(slow: string | null, withFigures: boolean): void {
    for (const [server, column] of this.#columns) {
      set(column, 'class', server === slow ? 'slow' : '');
      set(column, 'style', `--filled: ${(100 * this.#service.requestsOf(server)) / MAX_REQUESTS}%`);
    }
    if (!withFigures) return;
    const { medianMs, p99Ms, refused } = this.#service.measure();
    const lost = refused === 0 ? 'none refused' : `${(100 * refused).toFixed(0)} % refused`;
    this.#figures.replaceChildren(
      h('b', {}, `${p99Ms.toFixed(0)} ms`),
      ` for 99 of 100 · ${medianMs.toFixed(0)} ms for half · ${lost}`,
    );
  }
}
