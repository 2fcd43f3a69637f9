/** Portable access to the platform's clock, timers, random numbers and hash functions. */
import type { Cancel, Clock } from './clock.ts';
import { heapFlagsOf, oldSpaceBytes, usedOldBytes } from './heap-size.ts';
import { inMicrotask } from './microtask.ts';
import { parseWaitMs } from './reason.ts';
import { encoder } from './utf8.ts';

/** Whether this is the runtime of Cloudflare Workers, by the check that Cloudflare documents. */
export const isWorkerd: boolean = /* @__PURE__ */ (() =>
  (globalThis as { readonly navigator?: { readonly userAgent?: string } }).navigator?.userAgent ===
  'Cloudflare-Workers')();

/** Whether a clock has the timers of `systemClock`, from any copy of this package. */
export const hasRealTimers = (clock: { readonly after: object }): boolean =>
  clock.after === systemClock.after || 'real' in clock.after;

/**
 * The real clock. Works in Node.js, browsers and workers. Delays above 2^31 - 1 ms, which platforms treat as zero, are
 * capped at that value. To wait longer, check the time when the timer fires and set a new timer.
 */
export const systemClock: Clock = {
  now: () => performance.now(),
  after: /* @__PURE__ */ Object.assign(
    (ms: number, callback: () => void): Cancel => {
      // Round up, because `setTimeout` truncates fractional delays. The timer would otherwise fire just before the
      // caller's deadline, and have to be set again.
      const timer: unknown = setTimeout(callback, Math.min(Math.max(Math.ceil(ms), 0), 0x7fff_ffff));
      (timer as { unref?(): void } | undefined)?.unref?.(); // a browser's timer is a number
      return () => clearTimeout(timer as ReturnType<typeof setTimeout>);
    },
    { real: true },
  ),
  wall: () => Date.now(),
  soon: runAfterIo,
};

/**
 * Returns `now()` of {@link systemClock}. All callers share this one function, so that JavaScript engines can inline
 * it.
 */
export const systemNow: () => number = () => systemClock.now();

/**
 * Runs a callback after Node.js has read all ready sockets. Other platforms have no such phase, and use a microtask.
 */
function runAfterIo(callback: () => void): void {
  const { setImmediate } = globalThis as { readonly setImmediate?: (callback: () => void) => unknown };
  if (!setImmediate || isWorkerd || isFake(setImmediate)) inMicrotask(callback);
  else setImmediate(callback);
}

/**
 * Whether a timer function is a test fake: those of vitest and Jest have a `clock` property, and those of `node:test`
 * are bound private methods. A fake fires only when the test advances time, so waiting for a fake `setImmediate` would
 * hang.
 */
export function isFake(timer: { readonly name: string }): boolean {
  return 'clock' in timer || timer.name.startsWith('bound #');
}

/**
 * Whether the platform may discard a timer before it fires. If so, calls must not share a timer. Cloudflare Workers
 * discards a request's timers when the request ends, and a test runner discards fake timers between tests.
 */
export function mayLoseTimers(): boolean {
  if (setTimeout === realSetTimeout) return false;
  // Also check `clearInterval`, because a fake `setTimeout` cannot be recognized if a test has wrapped it in a spy.
  if (isWorkerd || isFake(setTimeout) || isFake(clearInterval)) return true;
  realSetTimeout = setTimeout;
  return false;
}

/** The `setTimeout` that is known not to be a fake. It lets `mayLoseTimers`, which is on a hot path, return early. */
let realSetTimeout: unknown;

/** Random numbers of the platform, uniform in [0, 1). Not for secrets. */
export const systemRandom: () => number = () => Math.random();

/** A random unsigned 32-bit seed from the platform. */
export function systemSeed(): number {
  return Math.floor(Math.random() * 0x1_0000_0000);
}

/** 128 random bits in hexadecimal. Avoids `crypto.randomUUID`, which is missing on pages served over plain HTTP. */
export function systemRandomId(): string {
  return crypto.getRandomValues(new Uint8Array(16)).toHex();
}

/** The SHA-256 hash of a string, in base64. Uses Web Crypto. */
export async function sha256(text: string): Promise<string> {
  const digest = await crypto.subtle.digest('SHA-256', encoder.encode(text));
  return new Uint8Array(digest).toBase64();
}

/** SHA-1 of a string, in hexadecimal digits, as Redis names its scripts. */
export async function sha1(text: string): Promise<string> {
  return new Uint8Array(await crypto.subtle.digest('SHA-1', encoder.encode(text))).toHex();
}

/** Parses the HTTP header `Retry-After`, in seconds or as a date, into milliseconds (RFC 9110, section 10.2.3). */
export function parseRetryAfter(text: string, clock: Clock): number | undefined {
  if (/^\d+$/.test(text)) return parseWaitMs(Number(text) * 1000);
  return text.endsWith('GMT') ? parseWaitMs(Math.max(0, Date.parse(text) - clock.wall())) : undefined;
}

/** The `Date` that is `ms` milliseconds from now, for packages that require a `Date`. */
export const dateAfter = (ms: number): Date => new Date(Date.now() + Math.ceil(ms));

/** The `Date` of a time, in milliseconds since the Unix epoch. It reads no clock. */
export const dateAt = (ms: number | string): Date => new Date(ms);

/** The global object, where all copies of this package in a thread share state under `Symbol.for` keys. */
export const systemGlobals: object = globalThis;

/** The subset of `AsyncLocalStorage` that this library uses. */
interface AsyncStorage<Value> {
  run<Result>(value: Value, work: () => Result): Result;
  getStore(): Value | undefined;
}

/** A new `AsyncLocalStorage`; `undefined` if the platform has none. */
export function createAsyncStorage<Value>(): AsyncStorage<Value> | undefined {
  const { process } = globalThis as { readonly process?: Partial<NodeJS.Process> };
  const hooks = process?.getBuiltinModule?.('node:async_hooks');
  return hooks && new hooks.AsyncLocalStorage<Value>();
}

/** The subset of `AsyncResource` that this library uses. */
interface AsyncContext {
  runInAsyncScope(work: () => void): void;
}

let AsyncResource: (new (type: string) => AsyncContext) | undefined;

/** Captures the current values of all `AsyncLocalStorage` instances; `undefined` if the platform cannot. */
export function captureAsyncContext(): AsyncContext | undefined {
  const { process } = globalThis as { readonly process?: Partial<NodeJS.Process> };
  AsyncResource ??= process?.getBuiltinModule?.('node:async_hooks')?.AsyncResource;
  return AsyncResource && new AsyncResource('quorate');
}

/** In a worker thread of Node.js, the pid and start time of its process; otherwise `undefined`. */
export function processOfWorkerThread():
  | { readonly pid: number | undefined; readonly startTimeUs: number }
  | undefined {
  const { process } = globalThis as { readonly process?: Partial<NodeJS.Process> };
  if (process?.getBuiltinModule?.('node:worker_threads')?.isMainThread !== false) return undefined;
  return { pid: process.pid, startTimeUs: Math.round(performance.timeOrigin * 1000) };
}

/** Measures V8's old generation, which holds large values. Returns `undefined` on other platforms. */
export function measureHeap(): { readonly limit: number; readonly used: number } | undefined {
  const { process } = globalThis as { readonly process?: NodeJS.Process };
  const v8 = process?.getBuiltinModule?.('node:v8');
  if (process === undefined || v8 === undefined || 'bun' in process.versions) return undefined;
  const limitBytes = v8.getHeapStatistics().heap_size_limit;
  const limit = oldSpaceBytes({ limitBytes, flags: heapFlagsOf(process), workerMb: undefined });
  return limit > 0 ? { limit, used: usedOldBytes(v8.getHeapSpaceStatistics()) } : undefined;
}

/** The place of this process on a Linux machine. */
export interface LinuxHost {
  /** The id of the kernel's current boot, which the containers of a machine share. */
  readonly boot: string;
  /** The network namespace. The kernel reuses this name only after all sockets in the namespace are closed. */
  readonly network: string;
  /** The addresses of the namespace's interfaces, without loopback. */
  readonly ips: readonly string[];
  /**
   * Binds an abstract Unix socket, whose name is exclusive in the network namespace until this thread ends. It does not
   * keep the process alive. Returns `undefined` if the name is taken, or on any other failure.
   */
  bind(name: string): { close(): unknown } | undefined;
}

/** Returns `undefined` unless this is Node.js on Linux, with permission to read `/proc`. */
export function findLinuxHost(): LinuxHost | undefined {
  const { process } = globalThis as { readonly process?: NodeJS.Process };
  if (process?.platform !== 'linux' || isWorkerd || 'bun' in process.versions || 'deno' in process.versions) return;
  try {
    const [fs, net] = [process.getBuiltinModule('node:fs'), process.getBuiltinModule('node:net')];
    const interfaces = Object.values(process.getBuiltinModule('node:os').networkInterfaces());
    return {
      boot: fs.readFileSync('/proc/sys/kernel/random/boot_id', 'utf8').trim(),
      network: fs.readlinkSync('/proc/self/ns/net'),
      ips: interfaces.flatMap((all = []) => all.filter(({ internal }) => !internal).map(({ address }) => address)),
      bind(name) {
        const server = net.createServer((socket) => socket.destroy()).on('error', () => {});
        try {
          // With `exclusive`, the bind is synchronous, even in a worker of `node:cluster`.
          return server.listen({ path: `\0${name}`, exclusive: true }).unref().listening ? server : undefined;
        } catch {
          return undefined;
        }
      },
    };
  } catch {
    return undefined;
  }
}
