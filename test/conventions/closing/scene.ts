import { DatabaseSync } from 'node:sqlite';
import { unlessAborted } from '../../../src/core/waiting/index.ts';
import { EngineCalls } from '../../../src/engines/client/engine-calls.ts';
import { sqliteQuery } from '../../../src/engines/sql/sqlite-query.ts';
import { createStore, type CoordinationStore } from '../../../src/entries/coordination.ts';
import { ClosedError, pause, type Cancel, type Journal, type Transport } from '../../../src/entries/core.ts';
import { Jobs } from '../../../src/entries/jobs.ts';
import { memoryJobs } from '../../../src/entries/jobs/embedded.ts';
import { Database } from '../../../src/entries/sql.ts';
import { MemoryJournal } from '../../../src/entries/storage/memory.ts';
import { Streams } from '../../../src/entries/stream.ts';
import { VirtualClock } from '../../../src/entries/testing.ts';
import { MemoryNetwork } from '../../../src/entries/transport/memory.ts';
import { MemoryEngine } from '../../../src/services/coordination/memory-engine.ts';
import { MemoryStreamEngine } from '../../../src/services/stream/memory.ts';
import { clientOf } from '../../services/coordination/owners.ts';

export interface Closable extends Partial<AsyncDisposable & Disposable> {
  close(): unknown;
  stop?(): Promise<unknown>;
}

type Calls = Readonly<Record<string, () => unknown>>;

/** An open part, and the calls that a program makes on it. */
export interface Opened {
  readonly part: Closable;
  /** After closing, each of these must reject with `closed`, or be reported. */
  readonly calls?: Calls;
  /** After closing, each of these may also resolve: it reads, or has nothing left to do. */
  readonly mayResolve?: Calls;
  /** Whether the part runs on a store or engine, and needs no `close` of its own when that closes. */
  readonly endsWithOwner?: boolean;
}

/** Rows by the name of an export, which may be followed by a colon and a detail. */
export type ClosingRows = Readonly<Record<string, (scene: Scene) => Opened | Promise<Opened>>>;

/** A virtual clock that counts what would keep a real process alive or awake. */
class CountingClock extends VirtualClock {
  holds = 0;
  firedTimers = 0;

  hold(): Cancel {
    let isHeld = true;
    this.holds++;
    return () => void (isHeld && this.holds--, (isHeld = false));
  }

  override after(ms: number, callback: () => void): Cancel {
    return super.after(ms, () => (this.firedTimers++, callback()));
  }
}

/** One simulated process. It records what lies under the part, and can cut all of that off from its servers. */
export class Scene {
  readonly clock = new CountingClock(0, 1_700_000_000_000);
  /** The warnings and errors that were logged. There is no `onError`, which would hide uncaught errors. */
  readonly reports: string[] = [];
  readonly log = (level: string, event: string, fields?: object): void => {
    const { error } = Object(fields) as { readonly error?: Error };
    if (level === 'warn' || level === 'error') this.reports.push(`${event}: ${error?.message}`);
  };
  readonly options = { clock: this.clock, log: this.log };
  /** The options of other processes, whose reports do not count. */
  readonly peerOptions = { clock: this.clock, onError: (): void => {} };
  /** What lies under the part, in the documented order of closing. */
  readonly layers: Closable[] = [];
  /** What belongs to other processes, and closes last. */
  readonly peers: Closable[] = [];
  readonly #network = new MemoryNetwork({ clock: this.clock });
  #isCutOff = false;
  #idCount = 0;

  under<Layer extends Closable>(layer: Layer): Layer {
    return (this.layers.unshift(layer), layer);
  }

  peer<Peer extends Closable>(peer: Peer): Peer {
    return (this.peers.unshift(peer), peer);
  }

  /** Takes the layer that was added last as the part itself. */
  asPart<Part extends Closable>(part: Part): Part {
    return (this.layers.shift(), part);
  }

  readonly newId = (): string => `id-${++this.#idCount}`;

  journal(): Journal {
    return this.under(new MemoryJournal());
  }

  /** The transport of the process `a`, or of its peer `b`. */
  transport(id: 'a' | 'b' = 'a'): Transport {
    return this[id === 'a' ? 'under' : 'peer'](this.#network.transport(id));
  }

  /** The options of a member of a cluster of `a` and `b`, without its journal. */
  member(id: 'a' | 'b') {
    return { ...(id === 'a' ? this.options : this.peerOptions), transport: this.transport(id) };
  }

  /** Opens the members `a` and `b`, each with a transport and a journal, and returns `a`. */
  async cluster<Node extends Closable>(open: (options: ClusterOptions) => Node | Promise<Node>): Promise<Node> {
    const members = { a: null, b: null };
    const a = await open({ journal: this.journal(), ...this.member('a'), members });
    this.peer(await open({ journal: new MemoryJournal(), ...this.member('b'), members }));
    return a;
  }

  /** The options of a server `b` that is a cluster by itself. */
  server(): ClusterOptions {
    return { ...this.member('b'), journal: new MemoryJournal(), members: { b: null } };
  }

  store(): CoordinationStore {
    return this.stores()[0];
  }

  /** A store whose calls time out during an outage, as those of all engines do, and the same store for a peer. */
  stores(): [CoordinationStore, CoordinationStore] {
    const { clock, log } = this;
    const server = this.peer(new MemoryEngine(clock));
    const calls = new EngineCalls({ engine: 'the server', clock, timeoutMs: 30_000 });
    const run = <Result>(call: () => Promise<Result>, signal?: AbortSignal): Promise<Result> =>
      calls.run(signal, () => this.#reach(call));
    const engine = clientOf(server, clock);
    const client: typeof engine = {
      ...engine,
      async openSession(ttlMs, signal) {
        const session = await run(() => server.openSession(ttlMs), signal);
        const renew = (renewal: AbortSignal) => run(() => session.renew(renewal), renewal);
        return { id: session.id, ttlMs, renew, end: () => run(() => session.end()) };
      },
      get: (key, signal) => run(() => engine.get(key), signal),
      put: (key, value, conditions, signal) => run(() => engine.put(key, value, conditions), signal),
      delete: (key, conditions, signal) => run(() => engine.delete(key, conditions), signal),
      list: (prefix, signal) => run(() => engine.list(prefix), signal),
      close: async () => calls.close(),
    };
    return [this.under(createStore(client, { log })), this.peer(createStore(engine, { onError() {} }))];
  }

  /** Without an app, jobs and streams wait for their `timeoutMs` when they close in an outage. */
  get linkOptions() {
    return { ...this.options, timeoutMs: 8000 };
  }

  jobs(): Jobs {
    return this.under(new Jobs(this.remote(memoryJobs({ clock: this.clock }).engine), this.linkOptions));
  }

  streams(): Streams {
    const engine = new MemoryStreamEngine(this.clock, this.asPart(this.store()));
    return this.under(new Streams(this.remote(engine), this.linkOptions));
  }

  /** The user's database pool, with one connection. Ending the pool does not end a statement that hangs. */
  database(): Database {
    const handle = new DatabaseSync(':memory:');
    const query = sqliteQuery(handle);
    let [isEnded, free] = [false, Promise.resolve()];
    this.under({ close: () => (isEnded = true) });
    this.peer({ close: () => handle.close() });
    const connect = async () => {
      if (isEnded) throw new Error('the pool has ended');
      const [before, released] = [free, Promise.withResolvers<void>()];
      free = released.promise;
      await before;
      const send: typeof query = (...args) => this.#reach(async () => query(...args));
      return { query: send, release: () => released.resolve() };
    };
    return new Database({ dialect: 'sqlite', connect, clock: this.clock });
  }

  /** Makes the asynchronous methods of an object hang during an outage, until their signal aborts or it closes. */
  remote<Target extends object>(target: Target): Target {
    const closed = new AbortController();
    const intercept = (name: PropertyKey, method: (...args: unknown[]) => unknown, args: unknown[]): unknown => {
      if (name === 'close') closed.abort(new ClosedError('the engine', { outcome: 'unknown' }));
      const result = method.apply(target, args);
      if (!this.#isCutOff || name === 'close' || !(result instanceof Promise)) return result;
      result.catch(() => {});
      const signal = args.find((argument) => argument instanceof AbortSignal);
      return unlessAborted(unlessAborted(new Promise(() => {}), signal), closed.signal);
    };
    return new Proxy(target, {
      get(_, name) {
        const member: unknown = Reflect.get(target, name);
        if (typeof member !== 'function' || name === 'constructor') return member;
        return (...args: unknown[]) => intercept(name, member as () => unknown, args);
      },
    });
  }

  /** A handler that takes two seconds, unless its signal aborts. */
  readonly work = (...args: unknown[]): Promise<void> => {
    const contexts = args.map((argument) => Object(argument) as { readonly signal?: AbortSignal });
    return pause(this.clock, 2000, contexts.find(({ signal }) => signal !== undefined)?.signal);
  };

  /** Begins an outage that never ends. */
  cutOff(): void {
    this.#isCutOff = true;
    this.#network.disconnect('a', 'b');
  }

  #reach<Result>(call: () => Promise<Result>): Promise<Result> {
    return this.#isCutOff ? new Promise(() => {}) : call();
  }
}

type ClusterOptions = ReturnType<Scene['member']> & {
  readonly journal: Journal;
  readonly members: Readonly<Record<string, null>>;
};
