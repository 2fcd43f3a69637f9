/** Produces the `problems` list of a log node's status, and detects followers that are stuck. */
import type { Clock } from '../../base/core/clock.js';
import { QuorateError } from '../../base/core/errors.js';
import type { NodeId } from '../../base/core/node-id.js';
import type { Report } from '../../base/core/report.js';
import type { Transport } from '../../base/core/transport.js';
import type { Member } from '../../io/driver/members.js';
import {
  findProblems,
  stuckProblem,
  type AdmissionState,
  type MemberProblem,
  type FollowerPosition,
  type ProtocolDiagnostics,
} from './problems.js';

/** A follower counts as stuck after this many checks in which it responded but made no progress. */
const STUCK_CHECKS = 5;

/**
 * The lower bound of the check interval, which is normally one election timeout. Without it, a short election timeout
 * would make a follower with a slow disk look stuck.
 */
const MIN_INTERVAL_MS = 1000;

/**
 * A follower that has needed this many of the leader's snapshots in a row is "outpaced": the leader compacts its log
 * faster than the follower can catch up.
 */
const OUTPACED_SNAPSHOTS = 3;

interface WatchedNode {
  readonly clock: Clock;
  readonly transport: Transport;
  readonly machine: { state(): AdmissionState & { readonly log: { readonly snapshotIndex: number } } };
  readonly electionTimeoutMs: number;
  readonly stalledWriteMs: number;
  readonly currentMembers: () => readonly Member[];
  /**
   * Returns the protocol's diagnostics, which list the lagging followers and the members that have been silent for
   * `silentMs`.
   */
  readonly diagnostics: (silentMs: number) => ProtocolDiagnostics;
}

function isSamePosition(a: FollowerPosition, b: FollowerPosition): boolean {
  return a.index === b.index && a.snapshotBytes === b.snapshotBytes;
}

/** Finds the problems of a running node. On a leader, it also watches for followers that answer but do not advance. */
export class ProblemWatch {
  readonly #node: WatchedNode;
  readonly #report: Report;
  /** The position of each lagging follower, and the number of checks in which it responded but made no progress. */
  #laggingFollowers = new Map<NodeId, FollowerPosition & { readonly checks: number }>();
  #checkedAt = -Infinity;
  /** The leader's latest snapshots, newest first, each with the responsive followers that needed it. */
  #snapshots: { readonly index: number; readonly neededBy: Set<NodeId> }[] = [];

  constructor(node: WatchedNode, report: Report) {
    this.#node = node;
    this.#report = report;
  }

  /** Called for each heartbeat reply. Reports a stuck follower once. */
  heartbeatAnswered(): void {
    const { clock, diagnostics, electionTimeoutMs } = this.#node;
    if (clock.now() - this.#checkedAt < Math.max(electionTimeoutMs, MIN_INTERVAL_MS)) return;
    this.#checkedAt = clock.now();
    const { behind = [], silent } = diagnostics(electionTimeoutMs);
    this.#trackSnapshots(behind.filter(({ id, needsSnapshot }) => needsSnapshot === true && !silent.includes(id)));
    const before = this.#laggingFollowers;
    this.#laggingFollowers = new Map();
    for (const position of behind) {
      const { id } = position;
      const previous = before.get(id);
      const isResponsive = !silent.includes(id);
      const checks = previous && isSamePosition(previous, position) ? previous.checks + Number(isResponsive) : 0;
      this.#laggingFollowers.set(id, { ...position, checks });
      if (!isResponsive || checks !== STUCK_CHECKS) continue;
      const { message, remedy } = stuckProblem(position);
      this.#report(new QuorateError('unavailable', `${message}; ${remedy}`));
    }
  }

  /** Records that these followers need the leader's current snapshot. */
  #trackSnapshots(followers: readonly FollowerPosition[]): void {
    if (followers.length === 0 && this.#snapshots.length === 0) return;
    const index = this.#node.machine.state().log.snapshotIndex;
    if (this.#snapshots[0]?.index !== index)
      this.#snapshots = [{ index, neededBy: new Set<NodeId>() }, ...this.#snapshots].slice(0, OUTPACED_SNAPSHOTS);
    for (const { id } of followers) this.#snapshots[0]!.neededBy.add(id);
  }

  #isOutpaced({ id, needsSnapshot }: FollowerPosition): boolean {
    const needed = this.#snapshots.filter(({ neededBy }) => neededBy.has(id));
    return needsSnapshot === true && needed.length === OUTPACED_SNAPSHOTS;
  }

  /**
   * Returns the node's current problems. `diskSilentMs` is how long pending writes have waited without any completing.
   */
  find(diskSilentMs: number): MemberProblem[] {
    const { transport, machine, currentMembers, stalledWriteMs, electionTimeoutMs } = this.#node;
    const diagnostics = this.#node.diagnostics(electionTimeoutMs);
    const stuck = (diagnostics.behind ?? []).flatMap((position) => {
      const previous = this.#laggingFollowers.get(position.id);
      if (previous && isSamePosition(previous, position) && previous.checks >= STUCK_CHECKS) return position;
      return this.#isOutpaced(position) ? { ...position, isOutpaced: true } : [];
    });
    return findProblems({
      ...diagnostics,
      stuck,
      id: transport.id,
      state: machine.state(),
      members: currentMembers(),
      diskSilentMs: diskSilentMs >= stalledWriteMs ? diskSilentMs : 0,
      transport: transport.status(),
    });
  }
}
