import type { NodeId } from '../../../base/core/node-id.ts';
import { replicaOf } from '../state.ts';

/**
 * How long after its start a replica incarnation is certain not to have been garbage-collected. Compatibility: versions
 * up to 0.3.0 wait an hour before collecting; this is half of that.
 */
const YOUNG_FOR_MS = 1_800_000;

/**
 * Compatibility: for groups with members of 0.3.0.
 *
 * Tracks the runs (incarnations of replicas) that started too recently for a group to have garbage-collected them. A
 * replica that missed a garbage collection normally fails as outdated if it holds events of other runs. But new
 * replicas may exchange values before they reach the group, so events of young runs are exempt from that check. For its
 * first half hour, a run reports itself as young and accepts the same claim from peers.
 */
export class YoungRuns {
  /** The young run of each replica, by replica id. */
  readonly #runs: Map<NodeId, NodeId>;
  #until: number | undefined;

  constructor(ownRun: NodeId) {
    this.#runs = new Map([[replicaOf(ownRun), ownRun]]);
  }

  /** Forgets all young runs once this run's first half hour is over. Call it before each step of the machine. */
  tick(now: number): void {
    this.#until ??= now + YOUNG_FOR_MS;
    if (now >= this.#until && this.#runs.size > 0) this.#runs.clear();
  }

  /** Records that a peer reported its run as young. */
  add(peer: NodeId, run: NodeId): void {
    this.#runs.set(peer, run);
  }

  has(run: NodeId): boolean {
    return this.#runs.get(replicaOf(run)) === run;
  }
}
