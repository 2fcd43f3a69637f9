/** Detects when cluster members become unavailable ("away") and when they return, for the status page. */
import { tryOrUndefined } from '../../core/callback-results.ts';
import type { Cancel, Clock } from '../../core/clock.ts';
import type { NodeId } from '../../core/node-id.ts';
import type { Transport } from '../../core/transport.ts';
import type { MemberProblem } from '../../host/log/problems.ts';
import type { ReplicatedLogStatus } from '../../host/log/replicated-log.ts';
import { isDetached, isBlockingProblem } from './cluster.ts';
import type { PartEvent } from './part.ts';

/**
 * The poll interval, and how long a member must be away before an event is emitted. Elections cause shorter absences.
 */
const POLL_MS = 1000;

interface Status extends ReplicatedLogStatus {
  /** Leader only: the time since each peer's last message, or since this node's election if that is more recent. */
  readonly peers?: readonly { readonly id: NodeId; readonly silentMs: number }[];
}

/** The dependencies of an {@link AbsenceTracker}. */
export interface AbsenceSources {
  readonly node: { status(): Status };
  readonly transport: Pick<Transport, 'status'> | null;
  readonly clock: Clock;
}

interface Absence {
  /** When the absence began, on the monotonic clock. */
  readonly startedAt: number;
  /** The wall-clock time at which the absence began, in ISO 8601. */
  readonly since: string;
  reason: MemberProblem['reason'];
  isReported: boolean;
}

/**
 * Tracks when each peer became unavailable, as seen by one node. It polls, because a node reports only its current
 * state.
 */
export class AbsenceTracker {
  readonly #sources: AbsenceSources;
  readonly #absences = new Map<NodeId, Absence>();
  #emit: (event: PartEvent) => void = () => {};
  /** The time of the first poll in this node's current leadership; `null` if it is not the leader. */
  #leaderSince: number | null = null;

  constructor(sources: AbsenceSources) {
    this.#sources = sources;
  }

  /**
   * Starts polling, and emits `member-away` and `member-back` to a single listener. Returns a function that stops
   * polling.
   */
  subscribe(listener: (event: PartEvent) => void): Cancel {
    const { clock } = this.#sources;
    const poll = (): void => {
      cancel = clock.after(POLL_MS, poll);
      // Ignore errors from `status()` here: the page already shows them.
      tryOrUndefined(() => this.#poll());
    };
    let cancel = clock.after(POLL_MS, poll);
    this.#emit = listener;
    return () => cancel();
  }

  /** For each unavailable member, the time at which its absence began, in ISO 8601. */
  since(): Record<NodeId, string> {
    this.#poll();
    return Object.fromEntries(Array.from(this.#absences, ([id, { since }]) => [id, since]));
  }

  #poll(): void {
    const status = this.#sources.node.status();
    const { id, leader, addresses, problems = [] } = status;
    const now = this.#sources.clock.now();
    this.#leaderSince = leader === id ? (this.#leaderSince ?? now) : null;
    const others = isDetached({ id, problems }) ? [] : Object.keys(addresses).filter((member) => member !== id);
    for (const member of this.#absences.keys()) if (!others.includes(member)) this.#absences.delete(member);
    for (const member of others) {
      const problem = problems.find((candidate) => candidate.member === member && isBlockingProblem(candidate));
      const lastSeenAt = now - (status.peers?.find((peer) => peer.id === member)?.silentMs ?? 0);
      if (problem === undefined) this.#checkRecovery(member, leader, lastSeenAt);
      else if (problem.reason !== 'never-up') this.#recordAbsence(problem, lastSeenAt);
    }
  }

  #recordAbsence({ member, reason, message }: MemberProblem, startedAt: number): void {
    const { clock } = this.#sources;
    const awayMs = clock.now() - startedAt;
    const since = new Date(clock.wall() - awayMs).toISOString();
    const absence = this.#absences.getOrInsertComputed(member, () => ({ startedAt, since, reason, isReported: false }));
    absence.reason = reason;
    if (absence.isReported || clock.now() - absence.startedAt < POLL_MS) return;
    absence.isReported = true;
    this.#emit({ name: 'member-away', message: message.startsWith(member) ? message : `${member}: ${message}` });
  }

  /**
   * Handles a member with no reported problem. The member may still be down: a new leader gives its peers a grace
   * period, and a follower does not probe them.
   */
  #checkRecovery(member: NodeId, leader: NodeId | null, lastSeenAt: number): void {
    const absence = this.#absences.get(member);
    if (absence === undefined || (this.#leaderSince !== null && lastSeenAt <= this.#leaderSince)) return;
    this.#absences.delete(member);
    const isBack =
      this.#leaderSince !== null ||
      leader === member ||
      (absence.reason !== 'not-answering' && this.#isConnected(member));
    if (isBack && absence.isReported) this.#emit({ name: 'member-back', message: `${member} is back` });
  }

  #isConnected(member: NodeId): boolean {
    return this.#sources.transport?.status().peers.some(({ id, connected }) => id === member && connected) === true;
  }
}
