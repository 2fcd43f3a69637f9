import { createHash } from 'node:crypto';
import { formatAddress, isLoopback, type HostPort } from '../../../core/address.ts';
import type { Cancel } from '../../../core/clock.ts';
import { soon } from '../../../core/waiting/index.ts';
import type { ReplicatedLogStatus } from '../../../host/log/replicated-log.ts';
import type { ReplicaNode } from '../../../replication/state/replica.ts';
import type { ClientUrls } from '../embedded/client-urls.ts';
import type { StoreMember } from '../embedded/replica.ts';
import type { Caller, MemberHandlers } from '../etcd-gateway/methods.ts';
import type { EtcdResponse } from '../etcd-gateway/responses.ts';
import { NO_LEADER, noLeaderError } from './errors.ts';

/**
 * The etcd version that this server claims to be. It is the first 3.5 release that never sends a watch's progress
 * notification ahead of its events. The Kubernetes API server requires that before it serves consistent lists from its
 * cache.
 */
const VERSION = '3.5.13';

/** How clients reach the members. */
interface UrlSettings {
  readonly scheme: 'http' | 'https';
  /** The option `advertiseUrl`. */
  readonly advertised: string | undefined;
  readonly clientUrls: ClientUrls;
}

/** Presents a store member as an etcd member: its ids, status and member list. */
export class EtcdMember implements MemberHandlers {
  readonly #store: StoreMember<ReplicaNode>;
  readonly #clusterId: bigint;
  readonly #id: bigint;
  readonly #urls: UrlSettings;
  #listen: HostPort | undefined;
  #cachedStatus: ReplicatedLogStatus | undefined;

  constructor(store: StoreMember<ReplicaNode>, cluster: string, urls: UrlSettings) {
    this.#urls = urls;
    this.#store = store;
    this.#clusterId = etcdIdOf(cluster);
    this.#id = etcdIdOf(store.transport.id);
  }

  /**
   * The node's status. It is cached for one event loop turn, because computing it for every response would add a tenth
   * to the cost of a put.
   */
  get #status(): ReplicatedLogStatus {
    if (this.#cachedStatus === undefined) soon(this.#store.clock, () => (this.#cachedStatus = undefined));
    return (this.#cachedStatus ??= this.#store.node.status());
  }

  get hasLeader(): boolean {
    return this.#status.leader !== null;
  }

  headerAt(revision: number): EtcdResponse['header'] & Record<string, unknown> {
    return { cluster_id: this.#clusterId, member_id: this.#id, revision, raft_term: termOf(this.#status) };
  }

  /** Builds a response with this member's revision. */
  #buildResponse(fields: object): EtcdResponse {
    return { header: this.headerAt(this.#store.contents().revision), ...fields };
  }

  status(): EtcdResponse {
    const [status, { bytes }] = [this.#store.node.status(), this.#store.contents()];
    const { id, leader, learners, commitIndex, appliedIndex } = status;
    return this.#buildResponse({
      version: VERSION,
      dbSize: bytes,
      leader: leader === null ? 0 : etcdIdOf(leader),
      raftIndex: commitIndex,
      raftTerm: termOf(status),
      raftAppliedIndex: appliedIndex,
      errors: leader === null ? [NO_LEADER] : [],
      dbSizeInUse: bytes,
      isLearner: learners.includes(id),
    });
  }

  /** Publishes this member's client URL to the other members. Returns a function that withdraws it. */
  publish(listen: HostPort): Cancel {
    const { localUrls } = this.#urls.clientUrls;
    const urlOf = (): string | undefined => this.#urls.advertised ?? this.#urlAt(listen);
    this.#listen = listen;
    localUrls.add(urlOf);
    return () => void localUrls.delete(urlOf);
  }

  /**
   * Returns the client URL for a listen address, or `undefined` if other members' clients cannot reach it. A loopback
   * URL could lead them to the wrong member.
   */
  #urlAt({ host, port }: HostPort): string | undefined {
    const { id, addresses } = this.#store.node.status();
    const peerHost = /^\[?([^/\]]+)\]?:\d+$/.exec(addresses[id] ?? '')?.[1];
    if (isLoopback(host) && peerHost !== undefined && !isLoopback(peerHost)) return undefined;
    const reachableHost = host === '0.0.0.0' || host === '::' ? peerHost : host;
    return reachableHost && `${this.#urls.scheme}://${formatAddress(reachableHost, port)}`;
  }

  /**
   * Lists the members. An unreachable member that has never reported its URL gets a `.invalid` URL, so that its health
   * check fails.
   */
  async list({ host, mayBePeerHost = false, isAnonymous = false }: Caller): Promise<EtcdResponse> {
    const { scheme, advertised, clientUrls } = this.#urls;
    const urlsByPeer = await clientUrls.fetchPeerUrls();
    const { id, addresses, learners } = this.#store.node.status();
    const count = Object.keys(addresses).length;
    if (count === 0) throw noLeaderError(); // this member has not joined yet
    const listen = mayBePeerHost && count > 1 ? this.#listen : undefined;
    const ownUrl = advertised ?? (listen && this.#urlAt(listen)) ?? `${scheme}://${host}`;
    const members = Object.entries(addresses).map(([name, address]) => {
      const peerURLs = address === null || isAnonymous ? [] : [address];
      const placeholderUrl = `${scheme}://${name.replace(/[^\w-]/g, '-')}.invalid:2379`;
      const clientURLs = name === id ? [ownUrl] : (urlsByPeer.get(name) ?? [placeholderUrl]);
      return { ID: etcdIdOf(name), name, peerURLs, clientURLs, isLearner: learners.includes(name) };
    });
    return this.#buildResponse({ members });
  }
}

/** Hashes a name to a 64-bit id, which is how etcd identifies members and clusters. */
function etcdIdOf(name: string): bigint {
  return createHash('sha256').update(name).digest().readBigUInt64BE();
}

/** Returns the Raft term, or 0 if the consensus algorithm has no terms. */
function termOf(status: ReplicatedLogStatus & { readonly term?: number }): number {
  return status.term ?? 0;
}
