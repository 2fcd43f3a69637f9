import { BloomFilter, Cache } from '../../../src/entries/cache.ts';
import { FleetCache } from '../../../src/entries/cache/fleet.ts';
import { MemoryNetwork } from '../../../src/entries/transport/memory.ts';
import { blockedReady, type RowFixture, type Tables, type WaitCheck } from '../table.ts';

type CacheFactory = (more: object, fixture: RowFixture) => Pick<Cache<string, string>, 'fetch'>;

const load = (): Promise<string> => new Promise(() => {});
const cache: CacheFactory = (more) => new Cache({ load, ...more });
const fleet: CacheFactory = (more, { keep }) =>
  keep(
    new FleetCache({
      ttlMs: Infinity,
      transport: keep(new MemoryNetwork().transport('a')),
      members: ['a'],
      load,
      ...more,
    }),
  );

const blockedFetch = (make: CacheFactory): WaitCheck => ({
  prepare(fixture) {
    const instance = make({}, fixture);
    return { call: (options) => instance.fetch('key', options) };
  },
});

async function* silentSource(): AsyncGenerator<string[]> {
  yield await new Promise<string[]>(() => {});
}

/** Triggers a background refresh whose load fails. */
async function failRefresh(make: CacheFactory, options: object, fixture: RowFixture): Promise<void> {
  const once = (_key: string, _context: unknown, previous?: string) =>
    previous === undefined ? 'value' : Promise.reject(new Error('away'));
  const instance = make({ load: once, ttlMs: 0, staleWhileRevalidateMs: Infinity, ...options }, fixture);
  for (let i = 0; i < 2; i++) await instance.fetch('key');
}

export default {
  'quorate/cache': {
    plain: `Lru Sieve WTinyLfu`,
    rows: {
      BloomFilter: { make: (more) => new BloomFilter({ expectedKeys: 1, ...more }) },
      Cache: { make: cache, waits: { fetch: blockedFetch(cache) }, fails: (...args) => failRefresh(cache, ...args) },
    },
  },
  'quorate/cache/fleet': {
    plain: ``,
    rows: {
      FleetCache: {
        make: fleet,
        waits: {
          fetch: { ...blockedFetch(fleet), outlivesClose: 'a read goes to the source' },
          ready: blockedReady(
            (options, fixture) => fleet({ members: silentSource(), ...options }, fixture) as FleetCache<string>,
          ),
        },
        fails: (...args) => failRefresh(fleet, ...args),
      },
    },
  },
} satisfies Tables;
