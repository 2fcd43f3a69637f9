import { Cache } from 'quorate/cache';
import { VirtualClock } from 'quorate/testing';
import { zipfTrace } from './traces.ts';

/** Whether concurrent misses of a key share one load, or each start their own. */
export type CacheLoadMode = 'coalesced' | 'each';

/** A sample, taken every tenth of a second. */
export interface LoadSample {
  /** The sample time, in seconds. */
  readonly at: number;
  /** The number of loads pending at the source. */
  readonly open: number;
}

/** The time at which the cache is cleared, simulating a restart. */
export const EMPTIED_SECOND = 1;
export const SECONDS = 12;
const REQUESTS_PER_SECOND = 2000;
/** The source's capacity: 400 loads a second. */
const [WORKERS, LOAD_MS] = [20, 50];

/**
 * Simulates Zipf-distributed requests for 2,000 keys across a cache flush, on virtual time. Returns the samples and the
 * total number of loads.
 */
export async function coldCache(
  loading: CacheLoadMode,
): Promise<{ readonly moments: LoadSample[]; readonly loads: number }> {
  const clock = new VirtualClock();
  const source = new Source(clock);
  const load = (): Promise<string> => source.load();
  const cache = new Cache<number, string>({ clock, load, loadTimeoutMs: 600_000 });
  const request = async (key: number): Promise<void> => {
    if (loading === 'coalesced') await cache.fetch(key);
    else if (cache.get(key) === undefined) cache.set(key, await load());
  };
  for (let key = 0; key < 2000; key++) cache.set(key, 'value');
  const moments: LoadSample[] = [];
  for (const [i, key] of zipfTrace(SECONDS * REQUESTS_PER_SECOND, 2000).entries()) {
    if (i === EMPTIED_SECOND * REQUESTS_PER_SECOND) cache.clear();
    void request(key);
    await clock.run(1000 / REQUESTS_PER_SECOND);
    if ((i + 1) % (REQUESTS_PER_SECOND / 10) === 0)
      moments.push({ at: (i + 1) / REQUESTS_PER_SECOND, open: source.open });
  }
  return { moments, loads: source.loads };
}

/** A backend that serves `WORKERS` loads at a time, and queues the rest. */
class Source {
  loads = 0;
  readonly #clock: VirtualClock;
  readonly #waiting: (() => void)[] = [];
  #busy = 0;

  constructor(clock: VirtualClock) {
    this.#clock = clock;
  }

  get open(): number {
    return this.#busy + this.#waiting.length;
  }

  load(): Promise<string> {
    this.loads++;
    return new Promise((resolve) => {
      this.#waiting.push(() => resolve('value'));
      this.#next();
    });
  }

  #next(): void {
    if (this.#busy === WORKERS || this.#waiting.length === 0) return;
    this.#busy++;
    const answer = this.#waiting.shift()!;
    this.#clock.after(LOAD_MS, () => {
      this.#busy--;
      answer();
      this.#next();
    });
  }
}
