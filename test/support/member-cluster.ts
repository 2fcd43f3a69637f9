import type { NodeId, Transport } from '../../src/entries/core.ts';
import { MemoryJournal } from '../../src/entries/storage/memory.ts';
import { MemoryNetwork } from '../../src/entries/transport/memory.ts';
import { VirtualTime } from './virtual-time.ts';

export const ids: readonly NodeId[] = ['a', 'b', 'c'];

/** The members and clients of an embedded engine, on one virtual clock. Each member's journal survives restarts. */
export class MemberCluster extends VirtualTime {
  network = new MemoryNetwork({ clock: this.clock });
  /** The initial members. */
  readonly ids: readonly NodeId[];
  /** The errors that were passed to {@link onError}. */
  readonly errors: unknown[] = [];
  protected readonly onError = (error: unknown): void => void this.errors.push(error);
  protected readonly journals = new Map<NodeId, MemoryJournal>();
  #clients = 0;

  constructor(memberIds = ids, wallMs?: number) {
    super(wallMs);
    this.ids = memberIds;
  }

  /** The `members` option of a member. */
  protected get initialMembers(): Record<NodeId, null> {
    return Object.fromEntries(this.ids.map((id) => [id, null]));
  }

  /** Returns the options that every kind of member needs, with the journal that it had before. */
  protected memberParts(id: NodeId, transport: Transport = this.network.transport(id)) {
    const journal = this.journals.getOrInsertComputed(id, () => new MemoryJournal());
    return { transport, journal, members: this.initialMembers, clock: this.clock };
  }

  /** Returns the options that every kind of client needs. */
  protected clientParts(id = `client-${++this.#clients}`) {
    return { transport: this.network.transport(id), members: this.ids, clock: this.clock };
  }
}
