import { createHash } from 'node:crypto';
import { formatAddress, isLoopback, type HostPort } from '../../../base/core/address.js';
import type { Cancel } from '../../../base/core/clock.js';
import { soon } from '../../../base/waiting/index.js';
import type { ReplicatedLogStatus } from '../../../replication/log/replicated-log.js';
import type { ReplicaNode } from '../../../replication/state/replica.js';
import type { ClientUrls } from '../embedded/client-urls.js';
import type { StoreMember } from '../embedded/replica.js';
import type { Answer } from '../etcd-gateway/answers.js';
import type { Caller, MemberAnswers } from '../etcd-gateway/methods.js';
import { NO_LEADER, noLeader } from './errors.js';

/**
 * The first version of etcd 3.5 whose answers to a request for progress never overtake events. From it on, the API server of Kubernetes
 * relies on those answers, and serves consistent lists from its cache.
 */
const VERSION = '3.5.13';

/** How clients reach the members. */
interface Urls {
  readonly scheme: 'http' | 'https';
  /** The option `advertiseUrl`. */
  readonly advertised: string | undefined;
  readonly ofMembers: ClientUrls;
}

/** A member of the store, as clients of etcd see it. */
export class EtcdMember implements MemberAnswers {
  readonly #store: StoreMember<ReplicaNode>;
  readonly #clusterId: bigint;
  readonly #id: bigint;
  readonly #urls: Urls;
  #listen: HostPort | undefined;
  #recent: ReplicatedLogStatus | undefined;

  constructor(store: StoreMember<ReplicaNode>, cluster: string, urls: Urls) {
    this.#urls = urls;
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

  headerAt(revision: number): Answer['header'] & Record<string, unknown> {
    return { cluster_id: this.#clusterId, member_id: this.#id, revision, raft_term: termOf(this.#status) };
  }

  /** An answer at the revision that this member has. */
  #answer(fields: object): Answer {
    return { header: this.headerAt(this.#store.contents().revision), ...fields };
  }

  status(): Answer {
    const [status, { bytes }] = [this.#store.node.status(), this.#store.contents()];
    const { id, leader, learners, commitIndex, appliedIndex } = status;
    return this.#answer({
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

  /** Tells the other members where this one serves clients, until the result is called. */
  publish(listen: HostPort): Cancel {
    const { own } = this.#urls.ofMembers;
    const urlOf = (): string | undefined => this.#urls.advertised ?? this.#urlAt(listen);
    this.#listen = listen;
    own.add(urlOf);
    return () => void own.delete(urlOf);
  }

  /** `undefined` if a client of another member cannot reach this address. On loopback it might reach a wrong member. */
  #urlAt({ host, port }: HostPort): string | undefined {
    const { id, addresses } = this.#store.node.status();
    const peerHost = /^\[?([^/\]]+)\]?:\d+$/.exec(addresses[id] ?? '')?.[1];
    if (isLoopback(host) && peerHost !== undefined && !isLoopback(peerHost)) return undefined;
    const reached = host === '0.0.0.0' || host === '::' ? peerHost : host;
    return reached && `${this.#urls.scheme}://${formatAddress(reached, port)}`;
  }

  /** A member that is away and has never told its URL gets one that leads nowhere, so that a health check fails for it. */
  async list({ host, mayNameOther = false, isAnonymous = false }: Caller): Promise<Answer> {
    const { scheme, advertised, ofMembers } = this.#urls;
    const others = await ofMembers.ofOthers();
    const { id, addresses, learners } = this.#store.node.status();
    const count = Object.keys(addresses).length;
    if (count === 0) throw noLeader(); // it has not joined yet
    const listen = mayNameOther && count > 1 ? this.#listen : undefined;
    const own = advertised ?? (listen && this.#urlAt(listen)) ?? `${scheme}://${host}`;
    const members = Object.entries(addresses).map(([name, address]) => {
      const peerURLs = address === null || isAnonymous ? [] : [address];
      const nowhere = `${scheme}://${name.replace(/[^\w-]/g, '-')}.invalid:2379`;
      const clientURLs = name === id ? [own] : (others.get(name) ?? [nowhere]);
      return { ID: numberOf(name), name, peerURLs, clientURLs, isLearner: learners.includes(name) };
    });
    return this.#answer({ members });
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
