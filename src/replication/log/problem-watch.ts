import type { Clock } from '../../base/core/clock.js';
import { QuorateError } from '../../base/core/errors.js';
import type { NodeId } from '../../base/core/node-id.js';
import type { Report } from '../../base/core/report.js';
import type { Transport } from '../../base/core/transport.js';
import type { Member } from '../../io/driver/members.js';
import {
  findProblems,
  stuckProblem,
  type Acquaintance,
  type MemberProblem,
  type Position,
  type ProtocolStanding,
} from './problems.js';

/** A follower counts as stuck after this many checks in which it responded but made no progress. */
const STUCK_CHECKS = 5;

/**
 * The minimum interval between checks, which is otherwise an election timeout. A short timeout does not make disks
 * faster.
 */
const LEAST_INTERVAL_MS = 1000;

interface WatchedNode {
  readonly clock: Clock;
  readonly transport: Transport;
  readonly machine: { state(): Acquaintance };
  readonly electionTimeoutMs: number;
  readonly stalledWriteMs: number;
  readonly currentMembers: () => readonly Member[];
  readonly standing: (silentMs: number) => ProtocolStanding;
}

function isSame(one: Position, other: Position): boolean {
  return one.index === other.index && one.snapshotBytes === other.snapshotBytes;
}

/** Finds the problems of a running node. On a leader, it also watches for followers that answer but do not advance. */
export class ProblemWatch {
  readonly #node: WatchedNode;
  readonly #report: Report;
  /** The position of each lagging follower, and the number of checks in which it responded but made no progress. */
  #behind = new Map<NodeId, Position & { readonly checks: number }>();
  #checkedAt = -Infinity;

  constructor(node: WatchedNode, report: Report) {
    this.#node = node;
    this.#report = report;
  }

  /** Called for each heartbeat reply. Reports a stuck follower once. */
  heartbeatAnswered(): void {
    const { clock, standing, electionTimeoutMs } = this.#node;
    if (clock.now() - this.#checkedAt < Math.max(electionTimeoutMs, LEAST_INTERVAL_MS)) return;
    this.#checkedAt = clock.now();
    const { behind = [], silent } = standing(electionTimeoutMs);
    const before = this.#behind;
    this.#behind = new Map();
    for (const position of behind) {
      const { id } = position;
      const known = before.get(id);
      const answers = !silent.includes(id);
      const checks = known && isSame(known, position) ? known.checks + Number(answers) : 0;
      this.#behind.set(id, { ...position, checks });
      if (!answers || checks !== STUCK_CHECKS) continue;
      const { message, remedy } = stuckProblem(position);
      this.#report(new QuorateError('unavailable', `${message}; ${remedy}`));
    }
  }

  find(diskSilentMs: number): MemberProblem[] {
    const { transport, machine, currentMembers, stalledWriteMs, electionTimeoutMs } = this.#node;
    const standing = this.#node.standing(electionTimeoutMs);
    const stuck = (standing.behind ?? []).filter((position) => {
      const known = this.#behind.get(position.id);
      return known && isSame(known, position) && known.checks >= STUCK_CHECKS;
    });
    return findProblems({
      ...standing,
      stuck,
      id: transport.id,
      state: machine.state(),
      members: currentMembers(),
      diskSilentMs: diskSilentMs >= stalledWriteMs ? diskSilentMs : 0,
      transport: transport.status(),
    });
  }
}
