import { closeSync, openSync, readSync } from 'node:fs';
import { performance, PerformanceObserver } from 'node:perf_hooks';

/** The interval at which CPU time is sampled. */
const SAMPLE_MS = 1;
/** How long to wait for garbage collections to be reported. */
const GC_REPORT_DELAY_MS = 20;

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
export class StepProfiler {
  readonly #steps: Step[] = [];
  readonly #collections: Span[] = [];
  readonly #observer = new PerformanceObserver((list) => {
    for (const { startTime: from, duration } of list.getEntries())
      this.#collections.push({ from, to: from + duration });
  });
  readonly #schedstatFd = openSync('/proc/thread-self/schedstat', 'r');
  readonly #text = Buffer.alloc(100);
  readonly #timer = setInterval(() => this.#sample(), SAMPLE_MS);
  #last = { at: performance.now(), worked: this.#readCpuMs() };

  readonly #startCpuMs = this.#last.worked;

  constructor() {
    this.#observer.observe({ entryTypes: ['gc'] });
  }

  /** The CPU time of this thread in milliseconds. Calling `process.cpuUsage()` makes the kernel update the counter. */
  #readCpuMs(): number {
    process.cpuUsage();
    const length = readSync(this.#schedstatFd, this.#text, 0, this.#text.length, 0);
    return parseInt(this.#text.toString('latin1', 0, length)) / 1e6;
  }

  #sample(): void {
    const { at: from, worked } = this.#last;
    this.#last = { at: performance.now(), worked: this.#readCpuMs() };
    this.#steps.push({ from, to: this.#last.at, worked: this.#last.worked - worked });
  }

  /** The CPU milliseconds of this thread since construction. On an idle machine this is close to the elapsed time. */
  get threadMs(): number {
    return this.#readCpuMs() - this.#startCpuMs;
  }

  /** Stops sampling, and resolves with the longest step in milliseconds. */
  async longest(): Promise<number> {
    clearInterval(this.#timer);
    await new Promise((resolve) => setTimeout(resolve, GC_REPORT_DELAY_MS));
    this.#observer.disconnect();
    closeSync(this.#schedstatFd);
    let longest = 0;
    for (const step of this.#steps) {
      if (step.worked > longest) longest = Math.max(longest, step.worked - this.#gcMsIn(step));
    }
    return longest;
  }

  #gcMsIn({ from, to }: Span): number {
    return this.#collections.reduce((sum, gc) => sum + Math.max(0, Math.min(to, gc.to) - Math.max(from, gc.from)), 0);
  }
}
