import { QuorateError } from '../../core/errors.ts';
import type { Collection } from './collections/collection.ts';
import type { AnyState } from './define.ts';
import { Outages } from './outages.ts';
import { Programs } from './programs.ts';
import { encodeSnapshot, readSnapshot } from './snapshot.ts';
import { Store, type Warn } from './store.ts';
import { Speculation } from './updates/speculation.ts';
import type { UpdateChain } from './updates/update.ts';

/**
 * A member's copy of a state, without the sessions. Restoring a snapshot replaces the whole object. The log holds
 * either calls, which every member runs, or updates, which are the changes that the primary computed.
 */
export class StateContents {
  readonly store: Store;
  /** The primary's uncommitted changes. */
  readonly speculation: Speculation;
  /** The commands and versions that each member has announced. */
  programs = new Programs({}, false);
  /** The time of the last command. */
  time = 0;
  readonly outages = new Outages();
  /**
   * The number (`context.index`) of the last command. It is tracked only once a log entry can hold several commands.
   */
  number = 0;
  #chain: UpdateChain | null = null;

  constructor(definition: AnyState, warn: Warn | null) {
    this.store = new Store(definition, warn);
    this.speculation = new Speculation(this.store.changes);
  }

  /** The position in the sequence of replicated updates; `null` while the log replicates calls instead. */
  get chain(): UpdateChain | null {
    return this.#chain;
  }

  set chain(chain: UpdateChain | null) {
    if (chain !== null && !this.store.canRedo) {
      const remedy = 'give the collection a redo method, or use a built-in collection';
      throw new QuorateError(
        'not-supported',
        `the log holds updates, but a custom collection of this program cannot apply them; ${remedy}`,
      );
    }
    this.#chain = chain;
    this.store.scheduler.isAvailable = chain !== null;
  }

  /**
   * Hides the primary's uncommitted changes. Does nothing inside a command, which may query its own member.
   *
   * @param only - limits this to the given collections
   */
  showCommitted(only?: readonly Collection[]): void {
    if (this.store.changes.isOpen) return;
    if (only !== undefined) return this.speculation.hideOnly(only);
    this.speculation.hide();
    this.store.scheduler.hideExpired(this.time);
  }

  /** A snapshot of the committed state. */
  snapshot(): Iterable<Uint8Array> {
    const { time, number, chain } = this;
    const { all: programs, allVersionInfo: facts, batches } = this.programs;
    this.speculation.hide();
    const head = { time, programs, facts, ...(batches !== undefined && { batches, number }) };
    return encodeSnapshot(chain === null ? head : { ...head, number, chain: { ...chain } }, this.store.collections);
  }

  /** Loads a snapshot into empty contents. @param yieldToLoop - lets other tasks run */
  async restore(chunks: AsyncIterable<Uint8Array>, yieldToLoop: () => Promise<void>): Promise<void> {
    const {
      time,
      programs,
      batches,
      facts,
      number = 0,
      chain = null,
    } = await readSnapshot(chunks, this.store, yieldToLoop);
    this.time = time;
    this.number = number;
    this.programs = new Programs(programs, batches, facts);
    this.chain = chain;
  }
}
