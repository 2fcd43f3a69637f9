import type { NodeId } from '../../../src/entries/core.ts';
import { MemoryJournal } from '../../../src/entries/storage/memory.ts';
import { Group, type Replica } from './group.ts';

export const HOUR_MS = 3_600_000;

const membersOf = (ids: readonly NodeId[]): Record<NodeId, null> => Object.fromEntries(ids.map((id) => [id, null]));

/** A group of replicas with journals, so that they can restart. */
export class DurableGroup extends Group {
  readonly journals = new Map<NodeId, MemoryJournal>();

  async start(id: NodeId, ids: readonly NodeId[]): Promise<Replica> {
    if (this.replicas.has(id)) await this.close(id);
    const journal = this.journals.get(id) ?? new MemoryJournal();
    this.journals.set(id, journal);
    return this.open(id, ids, { journal, compareEveryMs: 60_000 });
  }

  setMembers(ids: readonly NodeId[]): void {
    for (const id of ids) this.replicas.get(id)?.setMembers(membersOf(ids));
  }
}
