import {
  unavailableError,
  type CoordinationStore,
  type StoreEngine,
  type StoreOptions,
} from '../../../src/entries/coordination.ts';
import type { Clock } from '../../../src/entries/core.ts';
import { createStore } from '../../../src/services/coordination/create-store.ts';
import { MemoryEngine } from '../../../src/services/coordination/memory-engine.ts';
import { VirtualTime } from '../../support/virtual-time.ts';
import { SimulatedProcess } from './simulated-process.ts';

/** Simulates processes that share an in-memory store and a virtual clock. */
export class Owners extends VirtualTime {
  readonly #engine = new MemoryEngine(this.clock);

  readonly #options: StoreOptions;

  /**
   * @param options - options for every store. By default errors are not printed, since most tests cause them on
   *   purpose.
   */
  constructor(options: StoreOptions = { onError: () => {} }) {
    super(0);
    this.#options = options;
  }

  /** Returns a new client of the shared engine. */
  client(): StoreEngine {
    return clientOf(this.#engine, this.clock);
  }

  /** Opens a store for a new process. `overrides` replaces members of its engine client. */
  open(overrides: Partial<StoreEngine> = {}): CoordinationStore {
    return createStore({ ...this.client(), ...overrides }, this.#options);
  }

  /** Opens a store for a process that can be paused, which stops its timers. */
  openPausable(): { readonly store: CoordinationStore; readonly pause: () => void; readonly resume: () => void } {
    const process = new SimulatedProcess(this.clock);
    return { store: this.open({ clock: process }), pause: () => process.pause(), resume: () => process.resume() };
  }

  /** Advances time in small steps, so that long promise chains can settle. */
  async run(ms: number, stepMs = 10): Promise<void> {
    for (let passed = 0; passed < ms; passed += stepMs) await this.clock.run(stepMs);
  }

  /** Opens a store that loses the response to its first `put`. */
  openLosingAnswer(): CoordinationStore {
    const good = this.open();
    let puts = 0;
    return this.open({
      async put(key, value, { ifRevision }) {
        const revision = await good.put(key, value, { ifRevision: ifRevision! });
        if (puts++ === 0) throw unavailableError('memory', 'the answer was lost');
        return revision;
      },
    });
  }

  /** Opens a store that can be disconnected (`cut`) and reconnected (`mend`). */
  openCuttable(): { readonly store: CoordinationStore; readonly cut: () => void; readonly mend: () => void } {
    const gaps = new Set<() => void>();
    let isCut = false;
    const store = this.openIntercepted(
      async (call) => {
        if (isCut) throw unavailableError('memory', 'it is cut off');
        return call();
      },
      (prefix, push, gap) => {
        gaps.add(gap);
        const receive: typeof push = (change) => void (isCut || push(change));
        return this.#engine.subscribe(prefix, receive);
      },
    );
    const cut = (): void => {
      isCut = true;
      for (const gap of gaps) gap();
      gaps.clear();
    };
    return { store, cut, mend: () => void (isCut = false) };
  }

  /** Opens a store whose requests all pass through `intercept`. */
  openIntercepted(
    intercept: <Result>(call: () => Promise<Result>) => Promise<Result>,
    subscribe: NonNullable<StoreEngine['subscribe']> = (prefix, push) => this.#engine.subscribe(prefix, push),
    overrides: Partial<StoreEngine> = {},
  ): CoordinationStore {
    const client = clientOf(this.#engine, this.clock);
    return this.open({
      async openSession(ttlMs) {
        const session = await intercept(() => client.openSession(ttlMs));
        const { id } = session;
        return {
          id,
          ttlMs,
          renew: (signal) => intercept(() => session.renew(signal)),
          end: () => intercept(() => session.end()),
        };
      },
      get: (key) => intercept(() => client.get(key)),
      put: (key, value, conditions) => intercept(() => client.put(key, value, conditions)),
      delete: (key, conditions) => intercept(() => client.delete(key, conditions)),
      list: (prefix) => intercept(() => client.list(prefix)),
      subscribe: (prefix, push, gap) => intercept(() => subscribe(prefix, push, gap)),
      ...overrides,
    });
  }
}

/** Wraps a shared engine as a client whose `close` leaves the engine open. */
export function clientOf(engine: StoreEngine, clock: Clock): StoreEngine {
  const { name, caps } = engine;
  return {
    name,
    caps,
    clock,
    openSession: (ttlMs) => engine.openSession(ttlMs),
    get: (key) => engine.get(key),
    put: (key, value, conditions) => engine.put(key, value, conditions),
    delete: (key, conditions) => engine.delete(key, conditions),
    list: (prefix) => engine.list(prefix),
    subscribe: (prefix, push, gap) => engine.subscribe!(prefix, push, gap),
    close: async () => {},
  };
}
