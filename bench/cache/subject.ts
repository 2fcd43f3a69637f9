/** Measures one cache, ours or a peer's. Each cache runs in its own process, as in a real program. */
import { answer } from '../child.ts';
import { keep } from '../harness.ts';

/** The measurement to run. The result is in CPU nanoseconds per operation. */
export interface Question {
  readonly subject: string;
  /** `hit` reads a cached key. `evict` writes a new key to a full cache. */
  readonly what: 'hit' | 'evict';
  /** Whether values have a one-hour TTL. */
  readonly expire: boolean;
  readonly seconds: number;
}

interface Subject {
  get(key: string): unknown;
  set(key: string, value: string): unknown;
}

const ENTRIES = 10_000;
const KEYS = 65_536;
const BATCH = 4096;
const HOUR = 3_600_000;
const keys = Array.from({ length: KEYS }, (_, i) => `session:${String(i * 97).padStart(8, '0')}`);

/** Each factory imports only the library under test. */
const factories: Readonly<Record<string, (ttlMs: number | undefined) => Promise<Subject>>> = {
  default: (ttlMs) => ours(undefined, ttlMs),
  Sieve: (ttlMs) => ours('Sieve', ttlMs),
  Lru: (ttlMs) => ours('Lru', ttlMs),
  WTinyLfu: (ttlMs) => ours('WTinyLfu', ttlMs),
  Map: () => Promise.resolve(new Map<string, string>()),
  'lru-cache': async (ttl) => {
    const { LRUCache } = await import('lru-cache');
    return new LRUCache<string, string>({ max: ENTRIES, ...(ttl === undefined ? {} : { ttl }) });
  },
};

async function ours(policy: 'Sieve' | 'Lru' | 'WTinyLfu' | undefined, ttlMs = Infinity): Promise<Subject> {
  const cache = await import('quorate/cache');
  return new cache.Cache<string, string>({ maxEntries: ENTRIES, ...(policy && { policy: cache[policy] }), ttlMs });
}

/** Reads in an order that defeats CPU prefetching. */
function read(subject: Subject, from: number): void {
  for (let i = from; i < from + BATCH; i++) keep(subject.get(keys[(i * 7919) % ENTRIES]!));
}

/** A key is written again only long after its eviction. */
function write(subject: Subject, from: number): void {
  for (let i = from; i < from + BATCH; i++) subject.set(keys[i & (KEYS - 1)]!, 'value');
}

const runs = new Map<string, { readonly subject: Subject; at: number }>();

answer(async ({ subject: name, what, expire, seconds }: Question): Promise<number> => {
  const id = `${what} ${expire}`;
  const run = runs.get(id) ?? { subject: await factories[name]!(expire ? HOUR : undefined), at: 0 };
  if (!runs.has(id)) for (const key of keys.slice(0, ENTRIES)) run.subject.set(key, 'value');
  runs.set(id, run);
  await time(run, what, seconds / 4); // warm up the JIT and the CPU caches
  return time(run, what, seconds);
});

async function time(run: { readonly subject: Subject; at: number }, what: Question['what'], seconds: number) {
  const work = what === 'hit' ? read : write;
  const end = performance.now() + seconds * 1000;
  const before = process.cpuUsage();
  let count = 0;
  for (; performance.now() < end; count += BATCH) {
    work(run.subject, run.at);
    run.at += BATCH;
    // Yield to the event loop as a server would, so that caches must read the clock again.
    await new Promise(setImmediate);
  }
  const { user, system } = process.cpuUsage(before);
  return ((user + system) * 1000) / count;
}
