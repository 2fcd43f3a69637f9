/**
 * Measures one policy, ours or a peer's. Each policy runs in its own process, as in a real program: otherwise shared
 * call sites would become polymorphic and slow every policy down.
 */
import { answer } from '../child.ts';
import { keep } from '../harness.ts';
import { liveBytes } from '../memory.ts';

/** The measurement to run. */
export interface Question {
  readonly subject: string;
  readonly seconds: number;
}

/** Performs the measured operation `count` times. */
type Work = (count: number) => void | Promise<void>;

const WARM_UP_SECONDS = 0.5;
const keys = Array.from({ length: 8192 }, (_, i) => `user:${100_000 + i * 97}`);
const UNLIMITED = 1e9;
const task = (): Promise<number> => Promise.resolve(1);

const factories: Readonly<Record<string, () => Promise<Work>>> = {
  /** As on a hot path: reads the clock once before and once after the call. */
  async passes() {
    const { CircuitBreaker, RateLimiter } = await import('quorate/resilience');
    const [breaker, limiter] = [new CircuitBreaker(), new RateLimiter({ limit: UNLIMITED, windowMs: 1000 })];
    return (count) => {
      for (let i = 0; i < count; i++) {
        const now = performance.now();
        if (!limiter.allow(keys[i & 8191], 1, now)) throw new Error('refused');
        breaker.leave(breaker.enter(now), 'succeeded');
      }
    };
  },
  async 'breaker passes'() {
    const { CircuitBreaker } = await import('quorate/resilience');
    const breaker = new CircuitBreaker();
    return (count) => {
      for (let i = 0; i < count; i++) breaker.leave(breaker.enter(), 'succeeded');
    };
  },
  async breaker() {
    const { CircuitBreaker } = await import('quorate/resilience');
    const breaker = new CircuitBreaker();
    return repeat(() => breaker.run(task));
  },
  async cockatiel() {
    const { circuitBreaker, handleAll, SamplingBreaker } = await import('cockatiel');
    const breaker = new SamplingBreaker({ threshold: 0.5, duration: 10_000 });
    const policy = circuitBreaker(handleAll, { halfOpenAfter: 5000, breaker });
    return repeat(() => policy.execute(task));
  },
  async opossum() {
    const { default: CircuitBreaker } = await import('opossum');
    const breaker = new CircuitBreaker(task, { timeout: false });
    return repeat(() => breaker.fire());
  },
  async call() {
    return repeat(task);
  },
  async 'handled call'() {
    const succeeded = (value: number): number => {
      keep(performance.now());
      return value;
    };
    const failed = (error: unknown): never => {
      throw error;
    };
    return repeat(() => task().then(succeeded, failed));
  },
  async limiter() {
    const { RateLimiter } = await import('quorate/resilience');
    const limiter = new RateLimiter({ limit: UNLIMITED, windowMs: 1000 });
    return (count) => {
      for (let i = 0; i < count; i++) keep(limiter.allow(keys[i & 8191]));
    };
  },
  async 'rate-limiter-flexible'() {
    const { RateLimiterMemory } = await import('rate-limiter-flexible');
    const limiter = new RateLimiterMemory({ points: UNLIMITED, duration: 60 });
    return async (count) => {
      for (let i = 0; i < count; i++) keep(await limiter.consume(keys[i & 8191]!));
    };
  },
};

function repeat(call: () => Promise<unknown>): Work {
  return async (count) => {
    for (let i = 0; i < count; i++) keep(await call());
  };
}

let work: Work | undefined;

answer(async ({ subject, seconds }: Question): Promise<number> => {
  if (subject.startsWith('bytes ')) return await bytesPerKey(subject.slice('bytes '.length));
  if (work === undefined) {
    work = await factories[subject]!();
    await time(work, WARM_UP_SECONDS); // JIT warm-up
  }
  await time(work, seconds / 4); // warm the CPU caches, which other processes have used since the last round
  return await time(work, seconds);
});

/** Returns CPU nanoseconds per operation, including garbage collection. Wall time would depend on other processes. */
async function time(operation: Work, seconds: number): Promise<number> {
  const end = performance.now() + seconds * 1000;
  const before = process.cpuUsage();
  let count = 0;
  for (; performance.now() < end; count += 1024) await operation(1024);
  const { user, system } = process.cpuUsage(before);
  return ((user + system) * 1000) / count;
}

/** Returns a limiter's memory per key with a million keys, excluding the key strings. */
async function bytesPerKey(subject: string): Promise<number> {
  const million = Array.from({ length: 1_000_000 }, (_, i) => `user:${100_000_000 + i * 97}`);
  for (const key of million) keep(Reflect.has({}, key)); // make V8 flatten and hash each string beforehand
  const before = liveBytes();
  let limiter: unknown;
  if (subject === 'limiter') {
    const { RateLimiter } = await import('quorate/resilience');
    const ours = new RateLimiter({ limit: 10, windowMs: 3_600_000, maxKeys: 4_000_000 });
    for (const key of million) ours.allow(key);
    limiter = ours;
  } else {
    const { RateLimiterMemory } = await import('rate-limiter-flexible');
    const peer = new RateLimiterMemory({ points: 10, duration: 3600 });
    for (const key of million) await peer.consume(key);
    limiter = peer;
  }
  const after = liveBytes();
  keep([limiter, million]);
  return (after - before) / million.length;
}
