import type { NodeId } from '../../core/node-id.ts';
import { clusterIdMarker, type MarkerState } from './markers.ts';

export { CLUSTER_ID_KEY } from './markers.ts';

/*
 * A cluster has a random id, because two clusters can have the same name and the same members. A leader proposes the id
 * that it has stored, or else a new one. Followers store the proposal of their leader. The id is final once ALL members
 * have stored it: every later leader then proposes the same id. See docs/decisions/0029-cluster-ids.md.
 */

/**
 * A member's view of the cluster id: the id once it is final, the negated id while it is only proposed, or 0 if
 * unknown.
 */
export type ClusterStamp = number;

/** Reads the cluster stamp from a machine's state. The value may not have been written to the journal yet. */
export function stampOf(state: MarkerState): ClusterStamp {
  return clusterIdMarker.read(state)?.stamp ?? 0;
}

const HEX_DIGITS = 12;

/** Formats a cluster id for error messages. */
export function formatClusterId(id: number): string {
  return id.toString(16).padStart(HEX_DIGITS, '0');
}

/** Options of a {@link ClusterId}. */
export interface ClusterIdOptions {
  /** The machine's state. `acquaintances` is the durable string map that holds the encoded stamp. */
  readonly state: { readonly leader: NodeId | null; readonly acquaintances: Readonly<Record<NodeId, string>> };
  /** Random hexadecimal digits, from which a new id is taken. */
  readonly identity: string;
  /** The term or ballot in which this member leads; 0 if it is not the leader. */
  readonly leaderTerm: () => number;
  /** The ids of the other members, including learners. */
  readonly others: () => readonly NodeId[];
  /** Asks the machine to store the encoded stamp in its state and in the journal. */
  readonly save: (encoded: string) => void;
}

/** Runs one member's side of the agreement on the cluster id. */
export class ClusterId {
  readonly #options: ClusterIdOptions;
  readonly #ownProposal: ClusterStamp;
  #durableStamp: ClusterStamp;
  /** The newest stamp, whose write may be pending. */
  #latestStamp: ClusterStamp;
  /** Leaders: the last stamp of each follower. */
  readonly #followerStamps = new Map<NodeId, { readonly leaderTerm: number; readonly stamp: ClusterStamp }>();

  constructor(options: ClusterIdOptions) {
    this.#options = options;
    this.#ownProposal = -Number.parseInt(options.identity.slice(0, HEX_DIGITS), 16);
    this.#durableStamp = this.#latestStamp = stampOf(options.state);
  }

  /** The id, once it is final and durable here. */
  get final(): number | undefined {
    return this.#durableStamp > 0 ? this.#durableStamp : undefined;
  }

  /**
   * The cluster id to report to clients. `undefined` while no leader is known: an isolated member may be running on
   * another cluster's data, and clients must not pin that id.
   */
  get advertised(): number | undefined {
    return this.#options.state.leader === null ? undefined : this.final;
  }

  /** The stamp on this member's messages. */
  get stamp(): ClusterStamp {
    return this.#durableStamp === 0 && this.#options.leaderTerm() > 0 ? this.#ownProposal : this.#durableStamp;
  }

  /** Whether this member belongs to the cluster with this id, though it may not know yet that the id is final. */
  matches(id: number): boolean {
    return Math.abs(this.#latestStamp) === id;
  }

  /** Stores a stamp, such as the leader's. A final id is never replaced. */
  adopt(stamp: ClusterStamp): void {
    if (this.#latestStamp > 0 || stamp === this.#latestStamp) return;
    this.#latestStamp = stamp;
    this.#options.save(clusterIdMarker.encode({ stamp }));
  }

  /** Leaders: records the stamp on a follower's answer. */
  recordReply(from: NodeId, stamp: ClusterStamp): void {
    if (!this.#options.others().includes(from)) return;
    if (stamp > 0) return this.adopt(stamp);
    this.#followerStamps.set(from, { leaderTerm: this.#options.leaderTerm(), stamp });
    this.tryFinalize();
  }

  /** Leaders: makes the proposal final if all other members have stored it. */
  tryFinalize(): void {
    const term = this.#options.leaderTerm();
    if (this.#latestStamp > 0 || term === 0) return;
    const { stamp } = this;
    const answers = this.#options.others().map((id) => this.#followerStamps.get(id));
    if (answers.every((answer) => answer?.leaderTerm === term && answer.stamp === stamp)) this.adopt(-stamp);
  }

  /** Watches an append of the machine's writes, to learn when a stamp is durable. Returns the same promise. */
  watch(append: Promise<void>): Promise<void> {
    if (this.#durableStamp > 0) return append;
    const stamp = stampOf(this.#options.state);
    append.then(
      () => (this.#durableStamp = this.final ?? stamp),
      () => {}, // the caller handles the error
    );
    return append;
  }
}
