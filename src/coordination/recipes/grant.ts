import { ClosedError, isQuorateError, type Clock } from '../../core/index.js';
import { holdProcess, pauseInBackground } from '../../waiting/index.js';
import type { Fenced } from './fence.js';
import { unlessAborted } from './waiting.js';
import type { Session } from '../session.js';
import type { CoordinationStore, Guard } from '../store.js';

/**
 * A lock that is held, or an office: until it is released or lost. `JSON.stringify` writes what a `Fence` checks of it: `engine`, `cluster`, `token` (as
 * a text) and `isShared`.
 */
export interface Grant extends Guard, AsyncDisposable {
  /** What stands for the lock in the store. */
  readonly key: string;
  /**
   * Higher than that of each earlier owner: a fencing token. Send it along with each write to the outside, so that the target can refuse what
   * a former owner sends late.
   */
  readonly token: bigint;
  /** The engine that gave the token: those of two engines cannot be compared. */
  readonly engine: string;
  /** Which cluster of that engine, if it has said so: those of two clusters cannot be compared either. */
  readonly cluster?: string | undefined;
  /** Whether others may hold it at the same time, as readers do. */
  readonly isShared: boolean;
  /** Until when it is certainly held, by the clock of the store; moves on while its owner is alive. */
  readonly validUntil: number;
  /** Aborts when the lock is lost: stop what depends on it. That of an `Election` aborts when the leader resigns, too. */
  readonly signal: AbortSignal;
  /**
   * Looks at the clock: a process that was paused notices here, and perhaps later by the signal.
   *
   * @throws SessionLostError when it is lost; ClosedError when it was released
   */
  requireHeld(): void;
  /** Gives it back, and resolves once others can have it. Releasing twice is harmless. */
  release(): Promise<void>;
}

/** Where the tokens of a store are from, as a `Fence` checks it. */
export function originOf({ engine, cluster }: CoordinationStore): Pick<Fenced, 'engine' | 'cluster'> {
  return cluster === undefined ? { engine } : { engine, cluster };
}

/** A place in a queue, or a lock: a key of its own that goes with a session. */
export class Place implements Grant {
  readonly key: string;
  readonly token: bigint;
  readonly isShared: boolean = false;
  readonly #store: CoordinationStore;
  readonly #session: Session;
  #releasing: Promise<void> | null = null;

  constructor(store: CoordinationStore, session: Session, { key, token }: Guard) {
    this.key = key;
    this.token = token;
    this.#store = store;
    this.#session = session;
  }

  get engine(): string {
    return this.#store.engine;
  }

  get cluster(): string | undefined {
    return this.#store.cluster;
  }

  get validUntil(): number {
    return this.#session.validUntil;
  }

  get signal(): AbortSignal {
    return this.#session.signal;
  }

  requireHeld(): void {
    if (this.#releasing !== null) throw new ClosedError(`the lock ${this.key}`);
    this.#session.requireValid();
  }

  /** What a `Fence` checks. */
  toJSON(): Fenced {
    return { ...originOf(this.#store), token: String(this.token), isShared: this.isShared };
  }

  release(): Promise<void> {
    return (this.#releasing ??= leave(this.#store, this.#session, this.key, this.token));
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.release();
  }
}

/** The pause between two attempts, in milliseconds. */
const RETRY_MS = 200;

/**
 * Deletes the key of a place. Tries as long as its session lives: a key that is left over would keep others waiting.
 *
 * @param token - leaves a key alone that has another revision: it belongs to another process by now
 */
export async function leave(store: CoordinationStore, session: Session, key: string, token?: bigint): Promise<void> {
  const release = holdProcess(store.clock);
  try {
    while (!session.signal.aborted) {
      try {
        // Without the signal, with which it would not share a request with others.
        await unlessAborted(store.delete(key, token === undefined ? {} : { ifRevision: token }), session.signal);
        return;
      } catch (error) {
        if (!isQuorateError(error) || error.code === 'conflict') return;
        if (error.code === 'closed') return; // the session ends with the store
      }
      await pauseInBackground(store.clock, RETRY_MS, session.signal);
    }
  } finally {
    release();
  }
}

/** Does something under a lock, and gives it back. Keeps the process alive: the action may wait for nothing but the loss. */
export async function whileHeld<Result>(
  clock: Clock,
  grant: Grant,
  action: (grant: Grant) => Result | Promise<Result>,
): Promise<Result> {
  const release = holdProcess(clock);
  try {
    return await action(grant);
  } finally {
    release();
    await grant.release();
  }
}
