/**
 * Checks a membership change before the protocol runs it. The leader probes which members are alive, and refuses a
 * change that would leave the cluster without a quorum.
 */
import type { Clock } from '../../core/clock.ts';
import { InvalidOptionError } from '../../core/errors.ts';
import type { NodeId } from '../../core/node-id.ts';
import type { Transport } from '../../core/transport.ts';
import { checkSignal, linkAbort, onDeadline, holdProcessUntil } from '../../core/waiting/index.ts';
import { idsOf } from '../driver/members.ts';
import { changeInProgressError, noLiveMajorityError, NotLeaderError, silentVoterError } from './log-errors.ts';
import { checkChange, isReachable, targetOf, type Membership } from './membership.ts';
import type { MemberProblem, ProtocolDiagnostics } from './problems.ts';
import type { ChangeMembersOptions, MembershipChange, MembershipRequest } from './replicated-log.ts';

/** How many times per `callTimeoutMs` a pending change checks whether a new voter has stopped responding. */
const CHECKS_PER_TIMEOUT = 10;

/** The protocol's view of the cluster membership. */
export interface ProtocolMembers {
  /** Returns the current voters and learners. */
  readonly membership: () => Membership;
  /** Whether the `alive` members form a quorum in every configuration on the way to `target`, including `target`. */
  readonly canReach: (target: Membership, alive: readonly NodeId[]) => boolean;
  /**
   * Returns the protocol's diagnostics, such as the voters. On a leader, they list the members that have been silent
   * for `silentMs`.
   */
  readonly diagnostics: (silentMs: number) => ProtocolDiagnostics;
}

/** Options of {@link MemberChanges}. */
export interface MemberChangesOptions extends ProtocolMembers {
  readonly clock: Clock;
  readonly transport: Transport;
  readonly callTimeoutMs: number;
  readonly electionTimeoutMs: number;
  readonly leader: () => NodeId | null;
  readonly problems: () => readonly MemberProblem[];
  /** Returns the members that are alive now, including this node. */
  readonly probeLiveness: (isEnough: (alive: readonly NodeId[]) => boolean, signal: AbortSignal) => Promise<NodeId[]>;
  /** Submits the change to the machine. */
  readonly submit: (change: MembershipChange, signal: AbortSignal) => Promise<void>;
}

/** Submits membership changes to the machine, unless they would leave the cluster without a live majority. */
export class MemberChanges {
  readonly #options: MemberChangesOptions;
  /**
   * The signal of the change in progress. A concurrent change is refused, since it would be checked against outdated
   * members.
   */
  #activeSignal: AbortSignal | null = null;

  constructor(options: MemberChangesOptions) {
    this.#options = options;
  }

  /**
   * Changes the members. Waits as long as new voters need to catch up, but fails if a new voter is silent for
   * `callTimeoutMs`.
   */
  async change(request: MembershipRequest, options: ChangeMembersOptions = {}): Promise<void> {
    const { force = false } = options;
    if (typeof force !== 'boolean') throw new InvalidOptionError('force', force, 'true or false');
    const { clock, transport, leader } = this.#options;
    const change = checkChange(request, transport);
    const signal = checkSignal(options.signal);
    signal?.throwIfAborted();
    if (this.#activeSignal?.aborted === false)
      throw leader() === transport.id ? changeInProgressError() : new NotLeaderError(leader());
    const controller = new AbortController();
    const unlink = linkAbort(controller, [signal]);
    this.#activeSignal = controller.signal;
    try {
      const needsProbe = !force && leader() === transport.id && !this.#isCertainlySafe(change, [transport.id]);
      if (needsProbe) await holdProcessUntil(clock, this.#requireLiveMajority(change, controller.signal));
      await this.#submit(change, controller);
    } finally {
      if (this.#activeSignal === controller.signal) this.#activeSignal = null;
      unlink();
    }
  }

  /** Submits the change, and aborts it if a new voter is silent for `callTimeoutMs`. */
  async #submit(change: MembershipChange, controller: AbortController): Promise<void> {
    const { clock, callTimeoutMs: timeoutMs, diagnostics, problems, submit } = this.#options;
    const targetVoters = idsOf(targetOf({ voters: [], learners: [] }, change).voters);
    const check = (): void => {
      const { voters, silent } = diagnostics(timeoutMs);
      const silentNewVoter = silent.find((id) => targetVoters.includes(id) && !voters.includes(id));
      if (silentNewVoter === undefined) cancel = onDeadline(clock, timeoutMs / CHECKS_PER_TIMEOUT, check);
      else controller.abort(silentVoterError(silentNewVoter, timeoutMs, problems()));
    };
    let cancel = onDeadline(clock, timeoutMs, check);
    try {
      await holdProcessUntil(clock, submit(change, controller.signal));
    } finally {
      cancel();
    }
  }

  async #requireLiveMajority(change: MembershipChange, signal: AbortSignal): Promise<void> {
    const { transport, leader, probeLiveness, membership, diagnostics } = this.#options;
    const probe = (): Promise<NodeId[]> => probeLiveness((answered) => this.#isCertainlySafe(change, answered), signal);
    let alive = await probe();
    // The outcome depends on a learner that missed the probe but was active recently. Probe again: by then the learner
    // has either replied or timed out.
    if (this.#isSafe(change, alive) && !this.#isCertainlySafe(change, alive)) alive = await probe();
    if (this.#isSafe(change, alive)) return;
    if (leader() !== transport.id) throw new NotLeaderError(leader());
    const silent = diagnostics(0).voters.filter((id) => !alive.includes(id));
    const moved = this.#movedVoters(targetOf(membership(), change)).filter((id) => !silent.includes(id));
    throw noLiveMajorityError(silent, moved);
  }

  /**
   * Whether the change keeps a live majority even if the learners that missed the probe have just crashed. The machine
   * would still promote such a learner, until it has been silent for an election timeout.
   */
  #isCertainlySafe(change: MembershipChange, alive: readonly NodeId[]): boolean {
    const { membership, diagnostics, electionTimeoutMs } = this.#options;
    const { silent } = diagnostics(electionTimeoutMs);
    const unconfirmed = idsOf(membership().learners).filter((id) => !alive.includes(id) && !silent.includes(id));
    return this.#isSafe(change, alive, unconfirmed);
  }

  /**
   * Whether the change keeps a live majority. A new voter counts as alive, since it is promoted only after it has
   * caught up. Returns true for an invalid change, which the machine will refuse.
   */
  #isSafe(change: MembershipChange, alive: readonly NodeId[], unconfirmed: readonly NodeId[] = []): boolean {
    const { membership, canReach, diagnostics } = this.#options;
    const current = membership();
    const target = targetOf(current, change);
    if (!isReachable(idsOf(current.voters, current.learners), target)) return true;
    const [{ voters }, moved] = [diagnostics(0), this.#movedVoters(target)];
    const added = idsOf(target.voters).filter((id) => !voters.includes(id) && !unconfirmed.includes(id));
    return canReach(target, [...alive.filter((id) => !moved.includes(id) && !added.includes(id)), ...added]);
  }

  /**
   * The other voters that `target` moves to an address that is not in use yet. They cannot be counted as alive, because
   * their replies came from the old address.
   */
  #movedVoters(target: Membership): NodeId[] {
    const { transport, membership } = this.#options;
    const { address: ownAddress, peers } = transport.status();
    if (ownAddress === transport.id) return []; // the transport addresses members by id, like the in-memory transport
    const { voters } = membership();
    const isMoved = (id: NodeId, address: string | null): boolean =>
      voters.some((voter) => voter.id === id && voter.address !== address) &&
      !peers.some((peer) => peer.id === id && peer.address === address);
    return idsOf(
      target.voters.filter(({ id, address }) => id !== transport.id && address !== null && isMoved(id, address)),
    );
  }
}
