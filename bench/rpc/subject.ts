import { answer } from '../child.ts';
import type { Connection, Contender } from './contender.ts';

/** Each process loads only its own contender, because unused code would slow down garbage collection. */
const contenders = {
  typed: async () => (await import('./typed.ts')).typed,
  bare: async () => (await import('./bare.ts')).bare,
  grpc: async () => (await import('./grpc.ts')).grpc,
  http: async () => (await import('./http.ts')).http,
  moleculer: async () => (await import('./moleculer.ts')).moleculer,
  echo: async () => (await import('./echo.ts')).echo,
  socket: async () => (await import('./socket.ts')).socket,
  ours: async () => (await import('../grpc/ours.ts')).ours,
  grpcJs: async () => (await import('../grpc/grpc-js.ts')).grpcJs,
  page: async () => (await import('../grpc/large.ts')).page,
  batch: async () => (await import('../grpc/large.ts')).batch,
  etcd3: async () => (await import('../grpc/etcd3.ts')).etcd3,
} satisfies Record<string, () => Promise<Contender>>;

/** The name of a {@link Contender}. */
export type ContenderName = keyof typeof contenders;

/** A request to the process: start a server, report its CPU time, or put a server under load. */
export type Question =
  | { readonly serve: ContenderName }
  | { readonly cpu: true }
  | {
      readonly load: ContenderName;
      readonly address: string;
      readonly calls: number | 'stream';
      readonly seconds: number;
    };

/** The result of a load, in calls or stream chunks. */
export interface RpcLoadResult {
  readonly perSecond: number;
  readonly count: number;
  /** The p99 latency. Meaningless for streams. */
  readonly p99Ms: number;
}

const text = 'x'.repeat(128);
const CHUNKS = 1000;
/** The warm-up ends at whichever limit is reached first. */
const WARM_UP = { calls: 50_000, ms: 5000 };

/** A ring buffer of recent call latencies, in milliseconds. */
const latencies = new Float64Array(1 << 19);

let connection: Promise<Connection> | undefined;

/** Connects, and warms up the JIT in both processes. */
async function connect(name: ContenderName, address: string): Promise<Connection> {
  const connected = await (await contenders[name]()).connect(address);
  const { call, warmUpMs = WARM_UP.ms } = connected;
  // V8 collects more often after its first full collection. Force that, to behave like a long-running program.
  globalThis.gc!();
  await connected.read?.(CHUNKS);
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
  else for (; performance.now() < end; count += CHUNKS) await read!(CHUNKS);
  const perSecond = (1000 * count) / (performance.now() - start);
  const sorted = latencies.subarray(0, count).sort();
  return { perSecond, count, p99Ms: sorted[Math.floor(0.99 * sorted.length)]! } satisfies RpcLoadResult;
});
