import type { NodeId } from '../../../base/core/node-id.js';
import { replicaOf } from '../state.js';

/**
 * Runs that began too recently for a group to have listed, removed and forgotten them. New replicas may exchange values
 * before they reach the group, and are not outdated by that. A run calls itself young for half of `forgetAfterMs`, and
 * believes its peers for that long.
 */
export class YoungRuns {
  /** By replica. */
  readonly #runs: Map<NodeId, NodeId>;
  readonly #youthMs: number;
  #until: number | undefined;

  constructor(ownRun: NodeId, forgetAfterMs: number) {
    this.#runs = new Map([[replicaOf(ownRun), ownRun]]);
    this.#youthMs = forgetAfterMs / 2;
  }

  /** Call it before each step. */
  tick(now: number): void {
    this.#until ??= now + this.#youthMs;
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
