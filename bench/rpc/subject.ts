import { answer } from '../child.js';
import type { Connection, Contender } from './contender.js';

/** A process loads its own contender only: the code of the others would make each collection of garbage longer. */
const contenders = {
  typed: async () => (await import('./typed.js')).typed,
  bare: async () => (await import('./bare.js')).bare,
  grpc: async () => (await import('./grpc.js')).grpc,
  http: async () => (await import('./http.js')).http,
  moleculer: async () => (await import('./moleculer.js')).moleculer,
  echo: async () => (await import('./echo.js')).echo,
  socket: async () => (await import('./socket.js')).socket,
  ours: async () => (await import('../grpc/ours.js')).ours,
  grpcJs: async () => (await import('../grpc/grpc-js.js')).grpcJs,
  page: async () => (await import('../grpc/large.js')).page,
  batch: async () => (await import('../grpc/large.js')).batch,
  etcd3: async () => (await import('../grpc/etcd3.js')).etcd3,
} satisfies Record<string, () => Promise<Contender>>;

/** The name of a {@link Contender}. */
export type Name = keyof typeof contenders;

/** What a process is asked: to be a server, how much processor time it took so far, or to put a server under load. */
export type Question =
  | { readonly serve: Name }
  | { readonly cpu: true }
  | { readonly load: Name; readonly address: string; readonly calls: number | 'stream'; readonly seconds: number };

/** What came of a load: calls, or pieces of a stream. */
export interface Load {
  readonly perSecond: number;
  readonly count: number;
  /** Of calls. */
  readonly p99Ms: number;
}

const text = 'x'.repeat(128);
const PIECES = 1000;
/** Whichever comes first. */
const WARM_UP = { calls: 50_000, ms: 5000 };

/** Of the last calls, in milliseconds. */
const latencies = new Float64Array(1 << 19);

let connection: Promise<Connection> | undefined;

/** Connects, and calls until the code of both processes is compiled. */
async function connect(name: Name, address: string): Promise<Connection> {
  const connected = await (await contenders[name]()).connect(address);
  const { call, warmUpMs = WARM_UP.ms } = connected;
  // After its first full collection V8 collects more often, as it does in each program that has run for a while.
  globalThis.gc!();
  await connected.read?.(PIECES);
  if (call === undefined) return connected;
  const end = performance.now() + warmUpMs;
  let left = WARM_UP.calls;
  const caller = async (): Promise<void> => {
    while (left-- > 0 && performance.now() < end) await call(text);
  };
  await Promise.all(Array.from({ length: 64 }, caller));
  return connected;
}

answer<Question>(async (question) => {
  if ('serve' in question) return (await contenders[question.serve]()).serve();
  if ('cpu' in question) {
    const { user, system } = process.cpuUsage();
    return 1000 * (user + system);
  }
  const { load, address, calls, seconds } = question;
  const { call, read } = await (connection ??= connect(load, address));
  const start = performance.now();
  const end = start + 1000 * seconds;
  let count = 0;
  const caller = async (): Promise<void> => {
    for (let sentAt = performance.now(); sentAt < end; count++) {
      await call!(text);
      const now = performance.now();
      latencies[count % latencies.length] = now - sentAt;
      sentAt = now;
    }
  };
  if (calls !== 'stream') await Promise.all(Array.from({ length: calls }, caller));
  else for (; performance.now() < end; count += PIECES) await read!(PIECES);
  const perSecond = (1000 * count) / (performance.now() - start);
  const sorted = latencies.subarray(0, count).sort();
  return { perSecond, count, p99Ms: sorted[Math.floor(0.99 * sorted.length)]! } satisfies Load;
});
