import type { NodeId } from '../../../base/core/node-id.js';
import { replicaOf } from '../state.js';

/** How long a run counts as young: half of the hour after which versions up to 0.3.0 may garbage-collect it. */
const YOUTH_MS = 1_800_000;

/**
 * Compatibility: for groups with members of 0.3.0.
 *
 * Tracks the runs (incarnations of replicas) that started too recently for a group to have garbage-collected them. New
 * replicas may exchange values before they reach the group, which must not make them outdated. For its first half hour,
 * a run reports itself as young and accepts the same claim from peers.
 */
export class YoungRuns {
  /** The young run of each replica, by replica id. */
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

  /** Records that a peer reported its run as young. */
  add(peer: NodeId, run: NodeId): void {
    this.#runs.set(peer, run);
  }

  has(run: NodeId): boolean {
    return this.#runs.get(replicaOf(run)) === run;
  }
}
