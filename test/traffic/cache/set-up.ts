import { Cache, type CacheOptions, type LoadContext, type Loader } from 'quorate/cache';
import { VirtualClock } from 'quorate/testing';

/** A pending load that the test resolves or rejects. */
export interface OpenLoad extends LoadContext {
  readonly key: string;
  readonly previous: string | undefined;
  resolve(value: string | undefined): void;
  reject(reason: unknown): void;
}

/** A cache on virtual time, whose loads wait for the test. */
export function setUp(options: CacheOptions<string, string> = {}) {
  const clock = new VirtualClock();
  const loads: OpenLoad[] = [];
  const load: Loader<string, string> = (key, { signal }, previous) =>
    new Promise((resolve, reject) => loads.push({ key, signal, previous, resolve, reject }));
  const cache = new Cache<string, string>({ clock, load, random: () => 0.5, ...options });
  /** Loads a value for a key, simulating a load time of `tookMs`. */
  const fill = async (key: string, value: string | undefined, tookMs = 0): Promise<void> => {
    const fetched = cache.fetch(key);
    clock.advance(tookMs);
    loads.pop()!.resolve(value);
    await fetched;
  };
  return { cache, clock, loads, fill };
}
