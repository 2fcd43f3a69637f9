import type { CoordinationStore, Fenced } from 'quorate/coordination';
import { isQuorateError, pause } from 'quorate/core';

/** An acquired lock, held until it is released or expires. */
export interface LockHandle extends Fenced {
  readonly token: bigint;
  release(): Promise<void>;
}

/** A typical Redis-style lock: an expiring key (`SET name id NX PX ttl`), retried after a short delay. */
export class ExpiringLock {
  readonly #store: CoordinationStore;
  readonly #key: string;
  readonly #ttlMs: number;

  constructor(store: CoordinationStore, name: string, ttlMs: number) {
    this.#store = store;
    this.#key = name;
    this.#ttlMs = ttlMs;
  }

  async lock(): Promise<LockHandle> {
    for (;;) {
      const handle = await this.#tryAcquire();
      if (handle !== null) return handle;
      await pause(this.#store.clock, 50);
    }
  }

  async #tryAcquire(): Promise<LockHandle | null> {
    const now = this.#store.clock.wall();
    const current = await this.#store.get(this.#key);
    if (current !== null && Number(current.text) > now) return null;
    const ifRevision = current?.revision ?? 0n;
    const token = await nullOnConflict(this.#store.put(this.#key, `${now + this.#ttlMs}`, { ifRevision }));
    if (token === null) return null;
    const release = async (): Promise<void> => {
      await nullOnConflict(this.#store.delete(this.#key, { ifRevision: token }));
    };
    return { engine: this.#store.engine, token, release };
  }
}

/** Returns the result of a conditional write, or `null` if another process wrote first. */
async function nullOnConflict<Result>(write: Promise<Result>): Promise<Result | null> {
  try {
    return await write;
  } catch (error) {
    if (isQuorateError(error, 'conflict')) return null;
    throw error;
  }
}
