import type { MeasuredCase } from '../harness.ts';
import type { LoadResult } from '../cluster/client.ts';
import { Cluster, type LoadOptions } from '../cluster/cluster.ts';
import type { ServerOptions } from '../cluster/server.ts';

const LOAD = { clients: 64, connections: 8, valueBytes: 128 };
/** A heavier load, used only to write the entries quickly. */
const BULK = { ...LOAD, clients: 512 };
/** The duration in seconds of loads that are ended by a put count or by `endLoad`. */
const UNBOUNDED_SECONDS = 3600;
/** How long to wait for the follower to catch up. */
const CATCH_UP_TIMEOUT_MS = 300_000;

interface CatchUpMode {
  readonly name: string;
  readonly options: (entries: number) => ServerOptions;
  readonly snapshot: boolean;
}

const MODES: readonly CatchUpMode[] = [
  // The leader retains more log entries than the follower misses.
  { name: 'from the log', options: (entries) => ({ trailingEntries: 4 * entries }), snapshot: false },
  // Short runs take snapshots more often than the default, so that the log is still compacted.
  {
    name: 'by snapshot',
    options: (entries) => ({ snapshotEveryEntries: Math.min(entries / 10, 100_000) }),
    snapshot: true,
  },
];

/** Client performance in each phase, and the follower's catch-up time. */
interface OutageResult {
  readonly before: LoadResult;
  readonly away: LoadResult;
  readonly during: LoadResult;
  readonly after: LoadResult;
  /** The catch-up time, including process startup; `Infinity` on timeout. */
  readonly catchUpMs: number;
}

async function measure({ options, snapshot }: CatchUpMode, entries: number, seconds: number): Promise<OutageResult> {
  const cluster = await Cluster.start(3, options(entries));
  try {
    const load = (more: Partial<LoadOptions> = {}): Promise<LoadResult> => cluster.load({ ...LOAD, seconds, ...more });
    await load(); // JIT warm-up
    const before = await load();
    const follower = await cluster.stopFollower();
    const away = await load();
    await load({ ...BULK, seconds: UNBOUNDED_SECONDS, puts: entries });
    const started = performance.now();
    const loading = load({ seconds: UNBOUNDED_SECONDS });
    loading.catch(() => {}); // awaited below
    await cluster.restart(follower);
    const caughtUp = await withTimeout(CATCH_UP_TIMEOUT_MS, cluster.caughtUp(follower));
    const catchUpMs = caughtUp === null ? Infinity : performance.now() - started;
    cluster.endLoad();
    const during = await loading;
    if (caughtUp !== null && caughtUp.snapshot !== snapshot) throw new Error('it caught up in the other way');
    return { before, away, during, after: await load(), catchUpMs };
  } finally {
    await cluster.stop();
  }
}

/** Resolves with `null` on timeout. */
async function withTimeout<T>(milliseconds: number, promise: Promise<T>): Promise<T | null> {
  let timer: NodeJS.Timeout | undefined;
  const timeout = new Promise<null>((resolve) => (timer = setTimeout(resolve, milliseconds, null)));
  return Promise.race([promise, timeout]).finally(() => clearTimeout(timer));
}

/** Cases in which a follower misses `entries` entries, then restarts and catches up under load. */
export function catchUpCases(entries: number): MeasuredCase[] {
  return MODES.flatMap((mode) => {
    let last: OutageResult | null = null;
    const loadCases = (name: string, of: (result: OutageResult) => LoadResult): MeasuredCase[] => [
      { name: `${mode.name}, ${name}`, unit: 'ops/s', measure: () => of(last!).opsPerSecond },
      { name: `${mode.name}, ${name}, p50`, unit: 'ms', measure: () => of(last!).p50Ms },
      { name: `${mode.name}, ${name}, p99`, unit: 'ms', measure: () => of(last!).p99Ms },
    ];
    const run = async (seconds: number): Promise<number> => {
      last = await measure(mode, entries, seconds);
      return last.catchUpMs;
    };
    return [
      { name: `${mode.name}, catching up with ${entries.toLocaleString('en')}`, unit: 'ms', measure: run },
      ...loadCases('before', ({ before }) => before),
      ...loadCases('a follower away', ({ away }) => away),
      ...loadCases('while it catches up', ({ during }) => during),
      ...loadCases('afterwards', ({ after }) => after),
    ];
  });
}
