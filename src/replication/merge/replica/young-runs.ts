import type { NodeId } from '../../../base/core/node-id.js';
import { replicaOf } from '../state.js';

/** Half of the hour after which versions up to 0.3.0 retire runs. */
const YOUTH_MS = 1_800_000;

/**
 * Compatibility: for groups with members of 0.3.0.
 *
 * Runs that began too recently for a group to have listed, removed and forgotten them. New replicas may exchange values
 * before they reach the group, and are not outdated by that. A run calls itself young for half an hour, and
 * believes its peers for that long.
 */
export class YoungRuns {
  /** By replica. */
  readonly #runs: Map<NodeId, NodeId>;
  #until: number | undefined;

  constructor(ownRun: NodeId) {
    this.#runs = new Map([[replicaOf(ownRun), ownRun]]);
  }

  /** Call it before each step. */
  tick(now: number): void {
    this.#until ??= now + YOUTH_MS;
    if (now >= this.#until && this.#runs.size > 0) this.#runs.clear();
  }

  /** A peer says that its run is young. */
  add(peer: NodeId, run: NodeId): void {
    this.#runs.set(peer, run);
  }

  has(run: NodeId): boolean {
    return this.#runs.get(replicaOf(run)) === run;
  }
}
