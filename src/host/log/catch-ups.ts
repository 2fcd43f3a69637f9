/** Follows the members that catch up from a snapshot: through the transfer, the restore and the entries after it. */
import type { NodeId } from '../../core/node-id.ts';
import type { FollowerPosition, ProtocolDiagnostics } from './problems.ts';

/**
 * A follower that has needed this many of the leader's snapshots in a row is "outpaced": the leader compacts its log
 * faster than the follower can catch up.
 */
const OUTPACED_SNAPSHOTS = 3;

/** A restore shows no progress, so it is presumed to hang after this many checks: ten minutes by default. */
const MAX_RESTORE_CHECKS = 600;

interface CatchUp {
  /** How many snapshots in a row the follower has needed. */
  readonly snapshots: number;
  /** The index of the last of those snapshots. */
  readonly neededSnapshot: number;
  /** The index of the leader's snapshot when the follower last received or restored one. */
  readonly leaderSnapshot: number;
  /** For how many checks the follower has been restoring. */
  readonly restoreChecks: number;
}

/** The followers that have needed a snapshot, and still lack entries. */
export class CatchUps {
  #catchUps = new Map<NodeId, CatchUp>();
  readonly #snapshotIndex: () => number;

  /** @param snapshotIndex - returns the index of the leader's snapshot */
  constructor(snapshotIndex: () => number) {
    this.#snapshotIndex = snapshotIndex;
  }

  get isEmpty(): boolean {
    return this.#catchUps.size === 0;
  }

  /** Records the followers' positions at a check. */
  update({ behind = [], restoring = [], silent }: ProtocolDiagnostics): void {
    const before = this.#catchUps;
    this.#catchUps = new Map();
    const record = (id: NodeId, neededSnapshot: number, restoreChecks: number): void => {
      const previous = before.get(id);
      const snapshots = (previous?.snapshots ?? 0) + Number(previous?.neededSnapshot !== neededSnapshot);
      this.#catchUps.set(id, { snapshots, neededSnapshot, leaderSnapshot: this.#snapshotIndex(), restoreChecks });
    };
    for (const { id, index } of restoring) record(id, index, (before.get(id)?.restoreChecks ?? 0) + 1);
    for (const { id, needsSnapshot } of behind) {
      const previous = before.get(id);
      if (needsSnapshot === true && !silent.includes(id)) record(id, this.#snapshotIndex(), 0);
      // The catch-up ends with the first snapshot that leaves the follower its entries.
      else if (previous !== undefined && (needsSnapshot === true || previous.leaderSnapshot === this.#snapshotIndex()))
        this.#catchUps.set(id, { ...previous, restoreChecks: 0 });
    }
  }

  isOutpaced(id: NodeId): boolean {
    return (this.#catchUps.get(id)?.snapshots ?? 0) >= OUTPACED_SNAPSHOTS;
  }

  /**
   * The oldest index that the responsive followers for which `counts` is true need to catch up: 0 if they need the
   * stored snapshot itself, and `Infinity` if there are none.
   */
  oldestNeeded({ behind = [], restoring = [], silent }: ProtocolDiagnostics, counts: (id: NodeId) => boolean): number {
    const isAdvancing = ({ id }: Pick<FollowerPosition, 'id'>): boolean =>
      (this.#catchUps.get(id)?.restoreChecks ?? Infinity) < MAX_RESTORE_CHECKS && !silent.includes(id) && counts(id);
    return Math.min(
      ...behind.filter(isAdvancing).map(({ index, needsSnapshot }) => (needsSnapshot === true ? 0 : index + 1)),
      ...restoring.filter(isAdvancing).map(({ index }) => index + 1),
    );
  }
}
