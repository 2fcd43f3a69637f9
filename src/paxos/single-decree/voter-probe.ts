import type { Clock } from '../../core/clock.ts';
import type { NodeId } from '../../core/node-id.ts';
import type { Channel } from '../../core/transport.ts';
import type { OptionGuard } from '../../host/driver/option-guard.ts';
import { isQuorum } from '../../quorum/decide.ts';
import { othersOf } from './context.ts';
import type { PaxosMessage } from './messages.ts';
import type { ResolvedPaxosOptions } from './options.ts';
import type { PaxosState } from './state.ts';

/** The options of a node that a {@link VoterProbe} reads. */
interface VoterProbeOptions {
  readonly paxos: ResolvedPaxosOptions;
  readonly channel: Channel;
  readonly clock: Clock;
}

/**
 * Finds the members that would vote on a proposal, by sending inquiries, which change no vote. It is the `gate` of the
 * node's driver: a node that does not vote yet marks its replies with the field `$abstains`.
 */
export class VoterProbe {
  readonly #options: VoterProbeOptions;
  readonly #state: PaxosState;
  readonly #guard: OptionGuard;
  /** When each member last replied as a voter. */
  readonly #repliedAt = new Map<NodeId, number>();

  constructor(options: VoterProbeOptions, state: PaxosState, guard: OptionGuard) {
    this.#options = options;
    this.#state = state;
    this.#guard = guard;
  }

  stamp(_to: NodeId, message: PaxosMessage): unknown {
    const abstains = message.type === 'inquiryReply' && !this.#state.admitted;
    return this.#guard.mark(abstains ? { ...message, $abstains: true } : message);
  }

  admits(from: NodeId, message: PaxosMessage, received: unknown): boolean {
    if (!this.#guard.admits(from, message, received)) return false;
    const { paxos, clock } = this.#options;
    const isVoter = paxos.members.includes(from) && (received as { readonly $abstains?: unknown }).$abstains !== true;
    if (message.type === 'inquiryReply' && isVoter) this.#repliedAt.set(from, clock.now());
    return true;
  }

  /** The other members that have not replied as voters after the time `since`. */
  missingAfter(since: number): NodeId[] {
    return othersOf(this.#options.paxos).filter((id) => (this.#repliedAt.get(id) ?? -Infinity) < since);
  }

  /** Whether quorums of both phases have replied after the time `since`. If not, asks the missing members again. */
  probe(since: number): boolean {
    const { paxos, channel } = this.#options;
    const { admitted, identity } = this.#state;
    const missing = this.missingAfter(since);
    const voters = paxos.members.filter((id) => !missing.includes(id));
    if (admitted && isQuorum(paxos.quorums.phase1, voters) && isQuorum(paxos.quorums.phase2, voters)) return true;
    for (const id of missing) channel.send(id, this.stamp(id, { type: 'inquiry', identity: identity! }));
    return false;
  }
}
