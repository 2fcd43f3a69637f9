import { Fence, type Fenced } from '../../../../src/entries/coordination.js';

/**
 * What a lock protects. Each owner reads it, thinks, and writes back what it made of that, so a write that replaces another one which its
 * writer has not seen is the damage that the lock is there to prevent.
 */
export class SharedDocument {
  /** What was written over without having been read. */
  readonly lostUpdates: string[] = [];
  #version = 0;
  readonly #fence = new Fence();

  /** How often it was written. */
  get version(): number {
    return this.#version;
  }

  /** @param lock - what the request says of its lock; `null` from owners that have no token */
  read(lock: Fenced | null): number {
    if (lock !== null) this.#fence.check(lock);
    return this.#version;
  }

  /** @param seen - the version that the new one is made of */
  write(seen: number, lock: Fenced | null): void {
    if (lock !== null) this.#fence.check(lock);
    if (seen !== this.#version) this.lostUpdates.push(`a write made of version ${seen} replaced ${this.#version}`);
    this.#version++;
  }
}
