import type { NodeId } from '../../../core/node-id.ts';
import type { Peers } from '../../../replication/state/peers.ts';

/** The name of the request that asks a member for the URLs at which it serves etcd clients. */
export const CLIENT_URLS = 'client-urls';

/**
 * The timeout for asking a member. It must be below the one-second timeout that clients such as Patroni use for the
 * member list.
 */
const REQUEST_TIMEOUT_MS = 500;

/** The maximum number of URLs accepted from one member. */
const MAX_URLS = 16;

/** The client URLs of each member, or `undefined` for an unreachable member that has never reported any. */
type UrlsByMember = ReadonlyMap<NodeId, readonly string[] | undefined>;

/** Collects the URLs at which members serve etcd clients. They are not replicated, so members ask each other. */
export class ClientUrls {
  /**
   * A URL getter for each server of this member. They are functions because a joining member learns its address later.
   */
  readonly localUrls = new Set<() => string | undefined>();
  readonly #peers: Pick<Peers, 'others' | 'ask'>;
  #cache: UrlsByMember = new Map();
  #inFlight: Promise<UrlsByMember> | undefined;

  constructor(peers: Pick<Peers, 'others' | 'ask'>) {
    this.#peers = peers;
  }

  /**
   * Fetches the other members' URLs, once for all concurrent callers. An unreachable member keeps its last known URLs.
   */
  fetchPeerUrls(): Promise<UrlsByMember> {
    return (this.#inFlight ??= this.#askAll().finally(() => (this.#inFlight = undefined)));
  }

  async #askAll(): Promise<UrlsByMember> {
    const requests = this.#peers.others.map(async (member) => {
      const reported = await this.#ask(member);
      const cached = this.#cache.get(member);
      return [member, !reported?.length && cached?.length ? cached : reported] as const;
    });
    return (this.#cache = new Map(await Promise.all(requests)));
  }

  async #ask(member: NodeId): Promise<readonly string[] | undefined> {
    try {
      const urls = await this.#peers.ask(member, CLIENT_URLS, { timeoutMs: REQUEST_TIMEOUT_MS });
      return Array.isArray(urls) ? urls.filter((url) => typeof url === 'string').slice(0, MAX_URLS) : [];
    } catch {
      return undefined; // the member is unreachable
    }
  }
}
