import { isQuorateError } from '../../../base/core/errors.js';
import type { NodeId } from '../../../base/core/node-id.js';
import type { Peers } from '../../../replication/state/peers.js';

/** The request that asks a member for its {@link ClientUrls.own} URLs. */
export const CLIENT_URLS = 'client-urls';

/** Must be below the one-second timeout that clients such as Patroni use for the member list. */
const ANSWER_WITHIN_MS = 500;

const MAX_URLS = 16;

/** The value is `undefined` for an unreachable member that has never reported its URLs. */
type Known = ReadonlyMap<NodeId, readonly string[] | undefined>;

/**
 * Collects the URLs at which members serve etcd clients. Members query each other directly, because release 0.2.0 could
 * not apply a log entry with URLs.
 */
export class ClientUrls {
  /**
   * A URL getter for each server of this member. They are functions because a joining member learns its address later.
   */
  readonly own = new Set<() => string | undefined>();
  readonly #peers: Pick<Peers, 'others' | 'ask'>;
  #known: Known = new Map();
  #asking: Promise<Known> | undefined;

  constructor(peers: Pick<Peers, 'others' | 'ask'>) {
    this.#peers = peers;
  }

  /**
   * Fetches the other members' URLs, once for all concurrent callers. An unreachable member keeps its last known URLs.
   */
  ofOthers(): Promise<Known> {
    return (this.#asking ??= this.#askAll().finally(() => (this.#asking = undefined)));
  }

  async #askAll(): Promise<Known> {
    const asked = this.#peers.others.map(async (member) => {
      const told = await this.#ask(member);
      const before = this.#known.get(member);
      return [member, !told?.length && before?.length ? before : told] as const;
    });
    return (this.#known = new Map(await Promise.all(asked)));
  }

  async #ask(member: NodeId): Promise<readonly string[] | undefined> {
    try {
      const urls = await this.#peers.ask(member, CLIENT_URLS, { timeoutMs: ANSWER_WITHIN_MS });
      return Array.isArray(urls) ? urls.filter((url) => typeof url === 'string').slice(0, MAX_URLS) : [];
    } catch (error) {
      return isQuorateError(error, 'malformed') ? [] : undefined; // older releases do not support this request
    }
  }
}
