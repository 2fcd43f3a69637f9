import { BloomFilter, Cache } from '../../../src/entries/cache.js';
import { FleetCache } from '../../../src/entries/cache/fleet.js';
import { MemoryNetwork } from '../../../src/entries/transport/memory.js';
import type { Scene, Tables, Wait } from '../table.js';

type Make = (more: object, scene: Scene) => Pick<Cache<string, string>, 'fetch'>;

const load = (): Promise<string> => new Promise(() => {});
const cache: Make = (more) => new Cache({ load, ...more });
const fleet: Make = (more, { keep }) =>
  keep(new FleetCache({ transport: keep(new MemoryNetwork().transport('a')), members: ['a'], load, ...more }));

const fetching = (make: Make): Wait => ({
  prepare(scene) {
    const made = make({}, scene);
    return { call: (options) => made.fetch('key', options) };
  },
});

/** Triggers a background refresh whose load fails. */
async function refresh(make: Make, options: object, scene: Scene): Promise<void> {
  const once = (_key: string, _context: unknown, previous?: string) =>
    previous === undefined ? 'value' : Promise.reject(new Error('away'));
  const made = make({ load: once, ttlMs: 0, staleWhileRevalidateMs: Infinity, ...options }, scene);
  for (let i = 0; i < 2; i++) await made.fetch('key');
}

export default {
  'quorate/cache': {
    plain: `Lru Sieve WTinyLfu`,
    rows: {
      BloomFilter: { make: (more) => new BloomFilter({ expectedKeys: 1, ...more }) },
      Cache: { make: cache, waits: { fetch: fetching(cache) }, fails: (...given) => refresh(cache, ...given) },
    },
  },
  'quorate/cache/fleet': {
    plain: ``,
    rows: {
      FleetCache: { make: fleet, waits: { fetch: fetching(fleet) }, fails: (...given) => refresh(fleet, ...given) },
    },
  },
} satisfies Tables;
