/** Produces the `problems` list of a log node's status, and detects followers that are stuck. */
import type { Clock } from '../../core/clock.ts';
import { QuorateError } from '../../core/errors.ts';
import type { NodeId } from '../../core/node-id.ts';
import type { Report } from '../../core/report.ts';
import type { Transport } from '../../core/transport.ts';
import type { Member } from '../driver/members.ts';
import { CatchUps } from './catch-ups.ts';
import { LinkWatch, reliableChecksOf } from './link-watch.ts';
import {
  findProblems,
  stuckProblem,
  type AdmissionState,
  type MemberProblem,
  type FollowerPosition,
  type ProtocolDiagnostics,
  type StuckFollower,
} from './problems.ts';

/** A follower counts as stuck after this many checks in which it responded but made no progress. */
const STUCK_CHECKS = 5;

/**
 * Lost or late heartbeats explain a stall: the leader then backs off, and resends seconds later. So a follower counts
 * as stuck only once its link has been reliable for `RECOVERY_CHECKS`, or after `LOSSY_STUCK_CHECKS` without progress.
 */
const RECOVERY_CHECKS = 20;
const LOSSY_STUCK_CHECKS = 30;

/** Messages up to this size pass any link, so their size explains no stall. */
const SMALL_MESSAGE_BYTES = 1024;

/** After this many restarts of a snapshot transfer, only bytes that no earlier attempt reached count as progress. */
const REPEATED_RESTARTS = 2;

/**
 * The lower bound of the check interval, which is normally one election timeout. Without it, a short election timeout
 * would make a follower with a slow disk look stuck.
 */
const MIN_INTERVAL_MS = 1000;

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

/** A lagging follower, and the observations since it last advanced. */
interface Stall {
  readonly position: FollowerPosition;
  /** The number of checks in which the follower responded. */
  readonly checks: number;
  /** The number of checks before which it was sent a large message. */
  readonly largeSends: number;
  /** Set once the follower counts as stuck. */
  readonly stuck: StuckFollower | undefined;
}

function isSamePosition(a: FollowerPosition, b: FollowerPosition): boolean {
  return a.index === b.index && a.snapshotBytes === b.snapshotBytes;
}

/** Finds the problems of a running node. On a leader, it also watches for followers that answer but do not advance. */
export class ProblemWatch {
  readonly links: LinkWatch = new LinkWatch();
  readonly #node: WatchedNode;
  readonly #report: Report;
  readonly #catchUps = new CatchUps(() => this.#node.machine.state().log.snapshotIndex);
  #stalls = new Map<NodeId, Stall>();
  #checkedAt = -Infinity;

  constructor(node: WatchedNode, report: Report) {
    this.#node = node;
    this.#report = report;
  }

  get #intervalMs(): number {
    return Math.max(this.#node.electionTimeoutMs, MIN_INTERVAL_MS);
  }

  /** Called for each heartbeat reply. Reports a stuck follower once. */
  heartbeatAnswered(): void {
    const { clock, electionTimeoutMs } = this.#node;
    if (clock.now() - this.#checkedAt < this.#intervalMs) return;
    this.#checkedAt = clock.now();
    const diagnostics = this.#node.diagnostics(electionTimeoutMs);
    const { behind = [], restoring = [], silent } = diagnostics;
    this.#catchUps.update(diagnostics);
    this.#stalls = new Map(behind.map((position) => [position.id, this.#check(position, silent)]));
    this.links.nextInterval([...behind.filter(({ needsSnapshot }) => needsSnapshot), ...restoring].map(({ id }) => id));
  }

  #check(observed: FollowerPosition, silent: readonly NodeId[]): Stall {
    const position = this.#furthestPosition(observed);
    const link = this.links.get(position.id);
    const previous = this.#stallAt(position);
    const isResponsive = !silent.includes(position.id);
    const checks = previous === undefined ? 0 : previous.checks + Number(isResponsive);
    const largeSends = (previous?.largeSends ?? 0) + Number((link?.largestBytes ?? 0) > SMALL_MESSAGE_BYTES);
    const stall = { position, checks, largeSends, stuck: previous?.stuck };
    if (stall.stuck !== undefined || !isResponsive || checks < STUCK_CHECKS) return stall;
    const stuck = this.#diagnose(stall);
    if (stuck === undefined) return stall;
    const { message, remedy } = stuckProblem(stuck);
    this.#report(new QuorateError('unavailable', `${message}; ${remedy}`));
    return { ...stall, stuck };
  }

  /** Names the evidence for a stall. Returns `undefined` while the leader's backoff can still explain it. */
  #diagnose({ position, checks, largeSends }: Stall): StuckFollower | undefined {
    const link = this.links.get(position.id);
    const reliableChecks = link === undefined ? Infinity : reliableChecksOf(link);
    if ((link?.transfer?.restarts ?? 0) >= REPEATED_RESTARTS) return { ...position, evidence: 'restarts' };
    // A single large message may be the retransmission that is about to end the stall.
    if (largeSends > 1 && reliableChecks >= STUCK_CHECKS) return { ...position, evidence: 'large-messages' };
    if (reliableChecks >= RECOVERY_CHECKS) return position;
    return checks >= LOSSY_STUCK_CHECKS ? { ...position, evidence: 'lost-heartbeats' } : undefined;
  }

  /** A follower's position. For a transfer that keeps starting over, the furthest that any attempt has reached. */
  #furthestPosition(position: FollowerPosition): FollowerPosition {
    const { restarts = 0, highestOffset = 0 } = this.links.get(position.id)?.transfer ?? {};
    return restarts >= REPEATED_RESTARTS ? { ...position, snapshotBytes: highestOffset } : position;
  }

  /** The follower's stall, unless it has advanced since the last check. */
  #stallAt(position: FollowerPosition): Stall | undefined {
    const stall = this.#stalls.get(position.id);
    return stall !== undefined && isSamePosition(stall.position, position) ? stall : undefined;
  }

  /**
   * The oldest index that a follower needs to catch up after a snapshot: 0 if it needs the stored snapshot itself, and
   * `Infinity` for none. Silent and stuck followers do not count.
   */
  oldestNeeded(followers: 'all' | 'outpaced'): number {
    if (this.#catchUps.isEmpty) return Infinity;
    const counts = (id: NodeId): boolean =>
      this.#stalls.get(id)?.stuck === undefined && (followers === 'all' || this.#catchUps.isOutpaced(id));
    return this.#catchUps.oldestNeeded(this.#node.diagnostics(STUCK_CHECKS * this.#intervalMs), counts);
  }

  /**
   * Returns the node's current problems. `diskSilentMs` is how long pending writes have waited without any completing.
   */
  find(diskSilentMs: number): MemberProblem[] {
    const { transport, machine, currentMembers, stalledWriteMs, electionTimeoutMs } = this.#node;
    const diagnostics = this.#node.diagnostics(electionTimeoutMs);
    const stuck = (diagnostics.behind ?? []).flatMap((position) => {
      const isOutpaced = position.needsSnapshot === true && this.#catchUps.isOutpaced(position.id);
      return this.#stallAt(this.#furthestPosition(position))?.stuck ?? (isOutpaced ? { ...position, isOutpaced } : []);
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
