import { linkAbort } from '../../core/waiting/index.ts';
import type { Listing } from './store.ts';

/** A write by this process: a put with its revision, or a delete. */
export interface OwnWrite {
  readonly key: string;
  readonly revision?: bigint;
}

/** Tells one polling watch of its store's own writes, so that it does not wait for the next poll. */
export class OwnWrites {
  readonly #prefix: string;
  /** The latest listing, or `null` while the watch is listing. */
  #listing: Listing | null = null;
  /** The writes since the listing began. Of the puts, only the highest revision matters. */
  #revision = 0n;
  readonly #deleted = new Set<string>();
  #wake = (): void => {};

  constructor(prefix: string) {
    this.#prefix = prefix;
  }

  /** Call it after a write has succeeded. */
  add({ key, revision }: OwnWrite): void {
    if (!key.startsWith(this.#prefix) || this.#isStale()) return;
    if (revision !== undefined && revision > this.#revision) this.#revision = revision;
    if (revision === undefined) this.#deleted.add(key);
    if (this.#isStale()) this.#wake();
  }

  /** Lists the keys, and keeps the writes that are confirmed meanwhile, since the listing may not show them. */
  async list(list: () => Promise<Listing>): Promise<Listing> {
    [this.#listing, this.#revision] = [null, 0n];
    this.#deleted.clear();
    return (this.#listing = await list());
  }

  /** Runs `wait` with a signal that also aborts once the latest listing lacks a write. */
  async untilStale(signal: AbortSignal, wait: (signal: AbortSignal) => Promise<void>): Promise<void> {
    if (this.#isStale()) return;
    const controller = new AbortController();
    const unlink = linkAbort(controller, [signal]);
    this.#wake = () => controller.abort();
    try {
      await wait(controller.signal);
    } finally {
      unlink();
    }
  }

  #isStale(): boolean {
    if (this.#listing === null) return false;
    const { revision, entries } = this.#listing;
    if (this.#revision > revision) return true;
    if (this.#deleted.size > 0 && entries.some(({ key }) => this.#deleted.has(key))) return true;
    this.#deleted.clear();
    return false;
  }
}
