import { addEffect, NOTHING, type Decision, type Outgoing } from '../../core/machine.ts';
import type { NodeId } from '../../core/node-id.ts';
import type { RandomState } from '../../core/random.ts';
import type { MembershipOutput } from './commands.ts';
import { MemberTable } from './member-table.ts';
import type { Member } from './member.ts';
import type { MembershipMessage } from './messages.ts';
import type { ResolvedOptions } from './options.ts';
import type { MembershipCounters, MembershipState, Standing } from './state.ts';

/**
 * The state that the parts of a `MembershipMachine` share: the members, including this one, and the pending messages
 * and outputs.
 */
export class Group {
  readonly options: ResolvedOptions;
  readonly members: MemberTable;
  readonly random: RandomState;
  readonly counters: MembershipCounters;
  self: Member;
  /**
   * This member's status: in the group, leaving, left, or displaced by a newer process with its name. The saved state
   * calls it `standing`.
   */
  status: Standing;
  /** The Lamport clock that timestamps broadcasts and queries. */
  time: number;
  #messages: readonly Outgoing<MembershipMessage>[] = NOTHING.messages;
  #outputs: readonly Decision<MembershipOutput>[] = NOTHING.outputs;

  constructor(options: ResolvedOptions, state: MembershipState) {
    this.options = options;
    this.members = new MemberTable(state.members, state.cursor, state.timers);
    this.random = { ...state.random };
    this.counters = { ...state.counters };
    this.self = state.self;
    this.status = state.standing;
    this.time = state.time;
  }

  /** How many members are alive or suspected, including this one. */
  get size(): number {
    return this.members.liveCount + 1;
  }

  /** Updates this member's own record. The higher incarnation makes other members accept the update. */
  updateSelf(changes: Partial<Member>): Member {
    this.self = Object.freeze({ ...this.self, ...changes, incarnation: this.self.incarnation + 1 });
    return this.self;
  }

  send(to: NodeId, message: MembershipMessage): void {
    this.#messages = addEffect(this.#messages, { to, message, after: 0 });
  }

  output(output: MembershipOutput): void {
    this.#outputs = addEffect(this.#outputs, { output, after: 0 });
  }

  /** Returns the messages and outputs produced since the last call. */
  takeEffects(): {
    readonly messages: readonly Outgoing<MembershipMessage>[];
    readonly outputs: readonly Decision<MembershipOutput>[];
  } {
    const effects = { messages: this.#messages, outputs: this.#outputs };
    this.#messages = NOTHING.messages;
    this.#outputs = NOTHING.outputs;
    return effects;
  }
}
