import { isQuorateError } from '../../../base/core/errors.js';
import type { NodeId } from '../../../base/core/node-id.js';
import type { Peers } from '../../../replication/state/peers.js';

/** Asks a member for {@link ClientUrls.own}. */
export const CLIENT_URLS = 'client-urls';

/** Shorter than the second that clients such as Patroni wait for the list of members. */
const ANSWER_WITHIN_MS = 500;

const MAX_URLS = 16;

/** By member. `undefined` for one that is away and has never told its URLs. */
type Known = ReadonlyMap<NodeId, readonly string[] | undefined>;

/** Where members serve clients of etcd. They ask each other, since release 0.2.0 could not apply an entry of the log for it. */
export class ClientUrls {
  /** One for each server of this member. They are functions, since a member that joins learns its address later. */
  readonly own = new Set<() => string | undefined>();
  readonly #peers: Pick<Peers, 'others' | 'ask'>;
  #known: Known = new Map();
  #asking: Promise<Known> | undefined;

  constructor(peers: Pick<Peers, 'others' | 'ask'>) {
    this.#peers = peers;
  }

  /** Asks the other members, once for all concurrent callers. A member that is away keeps its last URLs. */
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
      return isQuorateError(error, 'malformed') ? [] : undefined; // an older release does not know the question
    }
  }
}
