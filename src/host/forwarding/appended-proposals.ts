import { originOf, type EntryPosition } from './protocol-view.ts';

/**
 * The forwarded proposals whose entries the leader has appended, but not confirmed as committed. Different leaders may
 * name the same index, and either entry may still be committed.
 */
export class AppendedProposals<Proposal> {
  readonly #byOrigin = new Map<number | string, { readonly term: number; readonly byIndex: Map<number, Proposal> }>();

  add(position: EntryPosition, proposal: Proposal): void {
    const origin = originOf(position);
    const group = this.#byOrigin.get(origin) ?? { term: position.term, byIndex: new Map<number, Proposal>() };
    group.byIndex.set(position.index, proposal);
    this.#byOrigin.set(origin, group);
  }

  /** Removes and returns the proposal at a position. */
  take(position: EntryPosition): Proposal | undefined {
    return this.#take(originOf(position), position.index);
  }

  #take(origin: number | string, index: number): Proposal | undefined {
    const byIndex = this.#byOrigin.get(origin)?.byIndex;
    const proposal = byIndex?.get(index);
    if (proposal !== undefined && byIndex!.delete(index) && byIndex!.size === 0) this.#byOrigin.delete(origin);
    return proposal;
  }

  /** Removes and returns the proposals of terms before `term`, with indexes up to `index`. */
  takeAll(term: number, index: number): Proposal[] {
    const taken: Proposal[] = [];
    for (const [origin, group] of this.#byOrigin) {
      if (group.term >= term) continue;
      for (const ownIndex of group.byIndex.keys()) if (ownIndex <= index) taken.push(this.#take(origin, ownIndex)!);
    }
    return taken;
  }
}
