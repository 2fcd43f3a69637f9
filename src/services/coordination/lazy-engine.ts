/** Implements the option `lazyConnect`, with which a store opens at once and connects to its server on first use. */
import { asRefusal } from '../../core/interruption.ts';
import { unlessAborted, withAnySignal, Lifetime } from '../../core/waiting/index.ts';
import type { StoreEngine } from './engine.ts';

/** What a store must know about an engine before it has connected. */
export interface EngineOutline extends Pick<StoreEngine, 'name' | 'caps' | 'clock'> {
  readonly minTtlMs?: number | undefined;
  /** The engine or its prototype. It shows which optional methods the engine implements, and `isPolled`. */
  readonly methods: Partial<StoreEngine>;
}

/** The methods that need a connection, each with the position of its signal among the arguments. */
const SIGNAL_POSITIONS = {
  openSession: 1,
  get: 1,
  put: 3,
  delete: 2,
  list: 1,
  count: 1,
  previous: 2,
  enqueue: 4,
  changesAfter: 2,
  changed: 2,
  untilGone: 1,
  subscribe: null,
  sessionKeys: null,
  raiseRevision: null,
} satisfies Partial<Record<keyof StoreEngine, number | null>>;

/**
 * Returns an engine that connects at its first call. If that fails, the waiting calls get the error, and the next call
 * tries again.
 *
 * @param closeEngine - for an engine that exists before it connects: closes it, and so ends a pending `connect`
 */
export function lazyEngine(
  outline: EngineOutline,
  connect: () => Promise<StoreEngine>,
  closeEngine?: () => Promise<void>,
): StoreEngine {
  const { name, clock, minTtlMs, methods } = outline;
  const lifetime = new Lifetime(`the store (${name})`);
  let engine: StoreEngine | undefined;
  let connecting: Promise<unknown> | undefined;
  const untilConnected = (signal: AbortSignal): Promise<unknown> => {
    signal.throwIfAborted();
    connecting ??= connect()
      .then((connected) => (engine = connected))
      .finally(() => (connecting = undefined));
    return unlessAborted(connecting, signal);
  };
  const lazy = {
    name,
    clock,
    minTtlMs,
    get caps() {
      return (engine ?? outline).caps;
    },
    get watchDelayMs() {
      return engine?.watchDelayMs;
    },
    isPolled: methods.isPolled,
    get cluster() {
      return engine?.cluster;
    },
    get hasAnswered() {
      return engine !== undefined;
    },
    close: () => lifetime.close(closeEngine ?? (() => Promise.allSettled([connecting]).then(() => engine?.close()))),
  };
  for (const [method, position] of Object.entries(SIGNAL_POSITIONS)) {
    const call = async (...args: unknown[]): Promise<unknown> => {
      const signal = position === null ? undefined : (args[position] as AbortSignal | undefined);
      if (engine === undefined)
        await withAnySignal([signal, lifetime.signal], untilConnected).catch((error: unknown) => {
          throw error === signal?.reason || !lifetime.isClosed ? error : asRefusal(error); // nothing was sent
        });
      return (Reflect.get(engine!, method) as typeof call).apply(engine, args);
    };
    if (method in methods) Object.assign(lazy, { [method]: call });
  }
  return lazy as StoreEngine;
}
