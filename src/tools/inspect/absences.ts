import type { Cancel, Clock } from '../../base/core/clock.js';
import type { NodeId } from '../../base/core/node-id.js';
import { unlessThrown } from '../../base/core/returned.js';
import type { Transport } from '../../base/core/transport.js';
import type { MemberProblem } from '../../replication/log/problems.js';
import type { ReplicatedLogStatus } from '../../replication/log/replicated-log.js';
import { isBlind, stopsMember } from './cluster.js';
import type { PartEvent } from './part.js';

/** How often the node is asked, and how long an absence lasts before it is an event: an election has shorter ones. */
const LOOK_MS = 1000;

interface Status extends ReplicatedLogStatus {
  /** On leaders: how long ago each other member was heard, or this node was elected if that is later. */
  readonly peers?: readonly { readonly id: NodeId; readonly silentMs: number }[];
}

/** What {@link Absences} reads. */
export interface AbsenceSources {
  readonly node: { status(): Status };
  readonly transport: Pick<Transport, 'status'> | null;
  readonly clock: Clock;
}

interface Absence {
  /** When it began, on the monotonic clock and as in ISO 8601. */
  readonly began: number;
  readonly since: string;
  reason: MemberProblem['reason'];
  isTold: boolean;
}

/** Since when other members are away, as one node sees them. Nodes say only how things are now, so it asks again and again. */
export class Absences {
  readonly #sources: AbsenceSources;
  readonly #away = new Map<NodeId, Absence>();
  #tell: (event: PartEvent) => void = () => {};
  /** The first look at which the node led, of those in a row. */
  #ledAt: number | null = null;

  constructor(sources: AbsenceSources) {
    this.#sources = sources;
  }

  /** Tells one listener who goes away and who returns. Returns a function that ends it. */
  follow(listener: (event: PartEvent) => void): Cancel {
    const { clock } = this.#sources;
    const look = (): void => {
      cancel = clock.after(LOOK_MS, look);
      // The page shows the error of a `status()` that throws.
      unlessThrown(() => this.#look());
    };
    let cancel = clock.after(LOOK_MS, look);
    this.#tell = listener;
    return () => cancel();
  }

  /** Since when each member is away that is away now, as in ISO 8601. */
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

  /** That alone is no sign of life: a new leader gives everybody time, and a follower asks nobody. */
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
