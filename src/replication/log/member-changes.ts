import type { Clock } from '../../base/core/clock.js';
import { InvalidOptionError } from '../../base/core/errors.js';
import type { NodeId } from '../../base/core/node-id.js';
import type { LogOptions } from '../../base/core/report.js';
import type { Transport } from '../../base/core/transport.js';
import { checkSignal, linkAbort, onDeadline, whileHeld } from '../../base/waiting/index.js';
import { idsOf } from '../../io/driver/members.js';
import { checkCallOptions } from '../../io/requests/call-options.js';
import { changingError, noLiveMajorityError, NotLeaderError, silentError } from './log-errors.js';
import { checkChange, isReachable, targetOf, type Membership } from './membership.js';
import type { MemberProblem, ProtocolStanding } from './problems.js';
import type { ChangeMembersOptions, MembershipChange, MembershipRequest } from './replicated-log.js';

/** How many times a new voter is checked for silence within its timeout. */
const LOOKS = 10;

/** What a protocol knows of its members. */
export interface ProtocolMembers {
  /** Who votes and who learns now. */
  readonly membership: () => Membership;
  /** Whether these members are enough to decide at each step from the present members to the target, and there. */
  readonly canReach: (target: Membership, alive: readonly NodeId[]) => boolean;
  /** The protocol's input for `problems`. A leader includes the members that were silent for this long. */
  readonly standing: (silentMs: number) => ProtocolStanding;
}

/** What {@link MemberChanges} are made with. */
export interface MemberChangesOptions extends ProtocolMembers, LogOptions {
  readonly clock: Clock;
  readonly transport: Transport;
  readonly callTimeoutMs: number;
  readonly electionTimeoutMs: number;
  readonly leader: () => NodeId | null;
  readonly problems: () => readonly MemberProblem[];
  /** Who is alive now, this node included. */
  readonly rollCall: (isEnough: (alive: readonly NodeId[]) => boolean, signal: AbortSignal) => Promise<NodeId[]>;
  /** Has the machine make the change. */
  readonly submit: (change: MembershipChange, signal: AbortSignal) => Promise<void>;
}

/** Takes changes of members from callers to the machine, unless they would leave the cluster without a live majority. */
export class MemberChanges {
  readonly #options: MemberChangesOptions;
  /** Belongs to the change in progress. A second change would be checked against outdated members. */
  #open: AbortSignal | null = null;

  constructor(options: MemberChangesOptions) {
    this.#options = options;
  }

  /** Catching up may take long, and is waited for. A new voter that is silent for `callTimeoutMs` never will catch up. */
  async change(request: MembershipRequest, options: ChangeMembersOptions = {}): Promise<void> {
    checkCallOptions('changeMembers', options, 'signal force', this.#options);
    const { force = false } = options;
    if (typeof force !== 'boolean') throw new InvalidOptionError('force', force, 'true or false');
    const { clock, transport, leader } = this.#options;
    const change = checkChange(request, transport);
    const signal = checkSignal(options.signal);
    signal?.throwIfAborted();
    if (this.#open?.aborted === false) throw leader() === transport.id ? changingError() : new NotLeaderError(leader());
    const end = new AbortController();
    const unlink = linkAbort(end, [signal]);
    this.#open = end.signal;
    try {
      const isChecked = !force && leader() === transport.id && !this.#isSure(change, [transport.id]);
      if (isChecked) await whileHeld(clock, this.#requireLiveMajority(change, end.signal));
      await this.#make(change, end);
    } finally {
      if (this.#open === end.signal) this.#open = null;
      unlink();
    }
  }

  async #make(change: MembershipChange, end: AbortController): Promise<void> {
    const { clock, callTimeoutMs: timeoutMs, standing, problems, submit } = this.#options;
    const wanted = idsOf(targetOf({ voters: [], learners: [] }, change).voters);
    const look = (): void => {
      const { voters, silent } = standing(timeoutMs);
      const absent = silent.find((id) => wanted.includes(id) && !voters.includes(id));
      if (absent === undefined) cancel = onDeadline(clock, timeoutMs / LOOKS, look);
      else end.abort(silentError(absent, timeoutMs, problems()));
    };
    let cancel = onDeadline(clock, timeoutMs, look);
    try {
      await whileHeld(clock, submit(change, end.signal));
    } finally {
      cancel();
    }
  }

  async #requireLiveMajority(change: MembershipChange, signal: AbortSignal): Promise<void> {
    const { transport, leader, rollCall, membership, standing } = this.#options;
    const call = (): Promise<NodeId[]> => rollCall((answered) => this.#isSure(change, answered), signal);
    let alive = await call();
    // A learner was heard just after the call began, and not since: after another one it is known to be silent.
    if (this.#isSafe(change, alive) && !this.#isSure(change, alive)) alive = await call();
    if (this.#isSafe(change, alive)) return;
    if (leader() !== transport.id) throw new NotLeaderError(leader());
    const silent = standing(0).voters.filter((id) => !alive.includes(id));
    const moved = this.#moved(targetOf(membership(), change)).filter((id) => !silent.includes(id));
    throw noLiveMajorityError(silent, moved);
  }

  /** Safe also without learners that may have just died: the machine takes them for caught up until it knows them to be silent. */
  #isSure(change: MembershipChange, alive: readonly NodeId[]): boolean {
    const { membership, standing, electionTimeoutMs } = this.#options;
    const { silent } = standing(electionTimeoutMs);
    const doubtful = idsOf(membership().learners).filter((id) => !alive.includes(id) && !silent.includes(id));
    return this.#isSafe(change, alive, doubtful);
  }

  /** A new voter counts as alive, since it gets its vote only once it has caught up. An invalid change is the machine's to refuse. */
  #isSafe(change: MembershipChange, alive: readonly NodeId[], doubtful: readonly NodeId[] = []): boolean {
    const { membership, canReach, standing } = this.#options;
    const current = membership();
    const target = targetOf(current, change);
    if (!isReachable(idsOf(current.voters, current.learners), target)) return true;
    const [{ voters }, moved] = [standing(0), this.#moved(target)];
    const added = idsOf(target.voters).filter((id) => !voters.includes(id) && !doubtful.includes(id));
    return canReach(target, [...alive.filter((id) => !moved.includes(id) && !added.includes(id)), ...added]);
  }

  /** Other voters whose new address is untested. An answer at the old address proves nothing about it. */
  #moved(target: Membership): NodeId[] {
    const { transport, membership } = this.#options;
    const { address: own, peers } = transport.status();
    if (own === transport.id) return []; // as in memory: members are reached by id
    const { voters } = membership();
    const isMoved = (id: NodeId, address: string | null): boolean =>
      voters.some((voter) => voter.id === id && voter.address !== address) &&
      !peers.some((peer) => peer.id === id && peer.address === address);
    return idsOf(
      target.voters.filter(({ id, address }) => id !== transport.id && address !== null && isMoved(id, address)),
    );
  }
}
