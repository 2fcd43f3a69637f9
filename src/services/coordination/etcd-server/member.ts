import { createHash } from 'node:crypto';
import { soon } from '../../../base/waiting/index.js';
import type { ReplicatedLogStatus } from '../../../replication/log/replicated-log.js';
import type { ReplicaNode } from '../../../replication/state/replica.js';
import type { StoreMember } from '../embedded/replica.js';
import { answerAt, type Answer } from '../etcd-gateway/answers.js';
import { NO_LEADER } from './errors.js';

/**
 * The first version of etcd 3.5 whose answers to a request for progress never overtake events. From it on, the API server of Kubernetes
 * relies on those answers, and serves consistent lists from its cache.
 */
const VERSION = '3.5.13';

/** A member of the store, as clients of etcd see it. */
export class EtcdMember {
  readonly #store: StoreMember<ReplicaNode>;
  readonly #clusterId: bigint;
  readonly #id: bigint;
  #recent: ReplicatedLogStatus | undefined;

  constructor(store: StoreMember<ReplicaNode>, cluster: string) {
    this.#store = store;
    this.#clusterId = numberOf(cluster);
    this.#id = numberOf(store.transport.id);
  }

  /** Made once in a turn of the event loop, for all its calls: it takes a tenth of the time of a put. */
  get #status(): ReplicatedLogStatus {
    if (this.#recent === undefined) soon(this.#store.clock, () => (this.#recent = undefined));
    return (this.#recent ??= this.#store.node.status());
  }

  get hasLeader(): boolean {
    return this.#status.leader !== null;
  }

  headerAt(revision: number): object {
    return { cluster_id: this.#clusterId, member_id: this.#id, revision, raft_term: termOf(this.#status) };
  }

  /** An answer at the revision that this member has. */
  answer(fields?: object): Answer {
    return answerAt(this.#store.contents().revision, fields);
  }

  status(): Answer {
    const [status, { bytes }] = [this.#store.node.status(), this.#store.contents()];
    const { id, leader, learners, commitIndex, appliedIndex } = status;
    return this.answer({
      version: VERSION,
      dbSize: bytes,
      leader: leader === null ? 0 : numberOf(leader),
      raftIndex: commitIndex,
      raftTerm: termOf(status),
      raftAppliedIndex: appliedIndex,
      errors: leader === null ? [NO_LEADER] : [],
      dbSizeInUse: bytes,
      isLearner: learners.includes(id),
    });
  }

  /** @param url - where the client has reached this member. It does not know where the others serve clients of etcd. */
  list(url: string): Answer {
    const { id, addresses, learners } = this.#store.node.status();
    const members = Object.entries(addresses).map(([name, address]) => ({
      ID: numberOf(name),
      name,
      peerURLs: address === null ? [] : [address],
      clientURLs: name === id ? [url] : [],
      isLearner: learners.includes(name),
    }));
    return this.answer({ members });
  }
}

/** etcd names members and clusters by numbers of 64 bits. */
function numberOf(name: string): bigint {
  return createHash('sha256').update(name).digest().readBigUInt64BE();
}

/** Logs of other protocols than Raft may have none. */
function termOf(status: ReplicatedLogStatus & { readonly term?: number }): number {
  return status.term ?? 0;
}
