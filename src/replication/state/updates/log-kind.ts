import type { NodeId } from '../../../core/node-id.ts';
import type { CollectionMachine } from '../machine.ts';
import type { Peers } from '../peers.ts';
import { UPDATES } from '../programs.ts';

/**
 * Decides when a state's log switches from calls, which every member runs, to updates, which are the changes that the
 * primary computed. `contents.chain` is the position in the sequence of updates, and is `null` before the switch.
 */
export class LogKind {
  readonly #machine: CollectionMachine;
  readonly #peers: Peers;

  constructor(machine: CollectionMachine, peers: Peers) {
    this.#machine = machine;
    this.#peers = peers;
  }

  /** Whether the log still holds calls, although the programs of all members can apply updates. */
  get isChangeoverDue(): boolean {
    const { chain, programs, store } = this.#machine.contents;
    return chain === null && store.canRedo && programs.allSupport(UPDATES);
  }

  /** The other members that have recorded their supported commands in the log. Empty for a new log. */
  get announcedMembers(): NodeId[] {
    return this.#machine.programs.members.filter((member) => this.#peers.others.includes(member));
  }
}
