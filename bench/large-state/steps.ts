import { closeSync, openSync, readSync } from 'node:fs';
import { performance, PerformanceObserver } from 'node:perf_hooks';

/** The interval at which CPU time is sampled. */
const LOOK_MS = 1;
/** How long to wait for garbage collections to be reported. */
const REPORT_MS = 20;

interface Span {
  readonly from: number;
  readonly to: number;
}

interface Step extends Span {
  readonly worked: number;
}

/**
 * Finds the longest event loop turn by CPU time, excluding garbage collection. May overestimate by up to 1 ms. Linux
 * only.
 */
export class Steps {
  readonly #steps: Step[] = [];
  readonly #collections: Span[] = [];
  readonly #observer = new PerformanceObserver((list) => {
    for (const { startTime: from, duration } of list.getEntries())
      this.#collections.push({ from, to: from + duration });
  });
  readonly #schedule = openSync('/proc/thread-self/schedstat', 'r');
  readonly #text = Buffer.alloc(100);
  readonly #timer = setInterval(() => this.#look(), LOOK_MS);
  #last = { at: performance.now(), worked: this.#worked() };

  readonly #begun = this.#last.worked;

  constructor() {
    this.#observer.observe({ entryTypes: ['gc'] });
  }

  /** The CPU time of this thread in milliseconds. Calling `process.cpuUsage()` makes the kernel update the counter. */
  #worked(): number {
    process.cpuUsage();
    const length = readSync(this.#schedule, this.#text, 0, this.#text.length, 0);
    return parseInt(this.#text.toString('latin1', 0, length)) / 1e6;
  }

  #look(): void {
    const { at: from, worked } = this.#last;
    this.#last = { at: performance.now(), worked: this.#worked() };
    this.#steps.push({ from, to: this.#last.at, worked: this.#last.worked - worked });
  }

  /** The CPU milliseconds of this thread since construction. On an idle machine this is close to the elapsed time. */
  get threadMs(): number {
    return this.#worked() - this.#begun;
  }

  /** Stops sampling, and resolves with the longest step in milliseconds. */
  async longest(): Promise<number> {
    clearInterval(this.#timer);
    await new Promise((resolve) => setTimeout(resolve, REPORT_MS));
    this.#observer.disconnect();
    closeSync(this.#schedule);
    let longest = 0;
    for (const step of this.#steps) {
      if (step.worked > longest) longest = Math.max(longest, step.worked - this.#collectedIn(step));
    }
    return longest;
  }

  #collectedIn({ from, to }: Span): number {
    return this.#collections.reduce((sum, gc) => sum + Math.max(0, Math.min(to, gc.to) - Math.max(from, gc.from)), 0);
  }
}
