import { Fence, type Fenced } from '../../../../src/entries/coordination.ts';

/**
 * The resource that the lock protects. Each owner performs a read-modify-write, so a broken lock shows up as a lost
 * update.
 */
export class SharedDocument {
  /** Describes each write that overwrote a version that its writer had not read. */
  readonly lostUpdates: string[] = [];
  #version = 0;
  readonly #fence = new Fence();

  /** The number of writes so far. */
  get version(): number {
    return this.#version;
  }

  /** @param lock - the request's fencing token, or `null` if the owner has none */
  read(lock: Fenced | null): number {
    if (lock !== null) this.#fence.check(lock);
    return this.#version;
  }

  /** @param seen - the version that this write is based on */
  write(seen: number, lock: Fenced | null): void {
    if (lock !== null) this.#fence.check(lock);
    if (seen !== this.#version) this.lostUpdates.push(`a write made of version ${seen} replaced ${this.#version}`);
    this.#version++;
  }
}
