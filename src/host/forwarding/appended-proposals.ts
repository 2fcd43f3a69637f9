import type { Position } from '../consensus/joining.ts';

/**
 * The forwarded proposals whose entries the leader has appended, but not confirmed as committed. Leaders of different
 * terms may name the same index, and either entry may still be committed.
 */
export class AppendedProposals<Proposal> {
  readonly #byTerm = new Map<number, Map<number, Proposal>>();

  add({ term, index }: Position, proposal: Proposal): void {
    const byIndex = this.#byTerm.get(term) ?? new Map<number, Proposal>();
    this.#byTerm.set(term, byIndex.set(index, proposal));
  }

  /** Removes and returns the proposal at a position. */
  take({ term, index }: Position): Proposal | undefined {
    const byIndex = this.#byTerm.get(term);
    const proposal = byIndex?.get(index);
    if (proposal !== undefined && byIndex!.delete(index) && byIndex!.size === 0) this.#byTerm.delete(term);
    return proposal;
  }

  /** Removes and returns the proposals of terms before `term`, with indexes up to `index`. */
  takeAll(term: number, index: number): Proposal[] {
    const taken: Proposal[] = [];
    for (const [ownTerm, byIndex] of this.#byTerm) {
      if (ownTerm >= term) continue;
      for (const ownIndex of byIndex.keys())
        if (ownIndex <= index) taken.push(this.take({ term: ownTerm, index: ownIndex })!);
    }
    return taken;
  }
}
