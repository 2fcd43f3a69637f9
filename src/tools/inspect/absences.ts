import type { Cancel, Clock } from '../../base/core/clock.js';
import type { NodeId } from '../../base/core/node-id.js';
import { unlessThrown } from '../../base/core/returned.js';
import type { Transport } from '../../base/core/transport.js';
import type { MemberProblem } from '../../replication/log/problems.js';
import type { ReplicatedLogStatus } from '../../replication/log/replicated-log.js';
import { isBlind, stopsMember } from './cluster.js';
import type { PartEvent } from './part.js';

/**
 * The poll interval, and how long a member must be away before an event is emitted. Elections cause shorter absences.
 */
const LOOK_MS = 1000;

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
  /** When the absence began, on the monotonic clock. `since` is the same time in ISO 8601. */
  readonly began: number;
  readonly since: string;
  reason: MemberProblem['reason'];
  isTold: boolean;
}

/**
 * Tracks when each peer became unavailable, as seen by one node. It polls, because a node reports only its current
 * state.
 */
export class Absences {
  readonly #sources: AbsenceSources;
  readonly #away = new Map<NodeId, Absence>();
  #tell: (event: PartEvent) => void = () => {};
  /** The time of the first poll in this node's current leadership; `null` if it is not the leader. */
  #ledAt: number | null = null;

  constructor(sources: AbsenceSources) {
    this.#sources = sources;
  }

  /**
   * Starts polling, and emits `member-away` and `member-back` to a single listener. Returns a function that stops
   * polling.
   */
  follow(listener: (event: PartEvent) => void): Cancel {
    const { clock } = this.#sources;
    const look = (): void => {
      cancel = clock.after(LOOK_MS, look);
      // Ignore errors from `status()` here: the page already shows them.
      unlessThrown(() => this.#look());
    };
    let cancel = clock.after(LOOK_MS, look);
    this.#tell = listener;
    return () => cancel();
  }

  /** For each unavailable member, the time at which its absence began, in ISO 8601. */
  since(): Record<NodeId, string> {
    this.#look();
    return Object.fromEntries(Array.from(this.#away, ([id, { since }]) => [id, since]));
  }

  #look(): void {
    const status = this.#sources.node.status();
    const { id, leader, addresses, problems = [] } = status;
    const now = this.#sources.clock.now();
    this.#ledAt = leader === id ? (this.#ledAt ?? now) : null;
    const others = isBlind({ id, problems }) ? [] : Object.keys(addresses).filter((member) => member !== id);
    for (const member of this.#away.keys()) if (!others.includes(member)) this.#away.delete(member);
    for (const member of others) {
      const problem = problems.find((one) => one.member === member && stopsMember(one));
      const heardAt = now - (status.peers?.find((peer) => peer.id === member)?.silentMs ?? 0);
      if (problem === undefined) this.#hasNoProblem(member, leader, heardAt);
      else if (problem.reason !== 'never-up') this.#isAway(problem, heardAt);
    }
  }

  #isAway({ member, reason, message }: MemberProblem, began: number): void {
    const { clock } = this.#sources;
    const awayMs = clock.now() - began;
    const since = new Date(clock.wall() - awayMs).toISOString();
    const absence = this.#away.get(member) ?? { began, since, reason, isTold: false };
    this.#away.set(member, absence);
    absence.reason = reason;
    if (absence.isTold || clock.now() - absence.began < LOOK_MS) return;
    absence.isTold = true;
    this.#tell({ name: 'member-away', message: message.startsWith(member) ? message : `${member}: ${message}` });
  }

  /**
   * Handles a member with no reported problem. The member may still be down: a new leader gives its peers a grace
   * period, and a follower does not probe them.
   */
  #hasNoProblem(member: NodeId, leader: NodeId | null, heardAt: number): void {
    const absence = this.#away.get(member);
    if (absence === undefined || (this.#ledAt !== null && heardAt <= this.#ledAt)) return;
    this.#away.delete(member);
    const isBack =
      this.#ledAt !== null || leader === member || (absence.reason !== 'not-answering' && this.#isConnected(member));
    if (isBack && absence.isTold) this.#tell({ name: 'member-back', message: `${member} is back` });
  }

  #isConnected(member: NodeId): boolean {
    return this.#sources.transport?.status().peers.some(({ id, connected }) => id === member && connected) === true;
  }
}
