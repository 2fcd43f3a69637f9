/** Finds the node of a Redis Cluster that holds a store's keys, and parses the cluster's redirections. */
import { hostOf, type RedisAddress } from './address.ts';
import { withScopedSignal, type Dial } from './connection.ts';
import { allFailedError, redisError, rawMessageOf } from './errors.ts';

/** A MOVED or ASK redirection from a cluster node. */
export interface Redirect {
  readonly host: string;
  /** True for `ASK`: the slot is migrating, and only this call is redirected. */
  readonly isAsk: boolean;
}

/** Parses a redirection. Returns `null` for other errors. @param responder - the node that replied */
export function redirectOf(error: unknown, responder: string): Redirect | null {
  const [, kind, host, port] = /^(MOVED|ASK) \d+ (\S*):(\d+)/.exec(rawMessageOf(error)) ?? [];
  return kind === undefined ? null : { host: hostOf(host!, port!, responder), isAsk: kind === 'ASK' };
}

/** A row of `CLUSTER SLOTS`. */
type SlotRange = readonly [first: number, last: number, ...nodes: (readonly [host: string | null, port: number])[]];

/** How many discovered nodes are kept in addition to the nodes in the URL. All are queried when the primary is lost. */
const MAX_DISCOVERED_HOSTS = 5;

/** A Redis Cluster. All keys of a store are in one slot, so one node has them. */
export class Cluster {
  readonly #address: RedisAddress;
  readonly #dial: Dial;
  readonly #key: string;
  #discoveredHosts: readonly string[] = [];

  /** @param key - any key of the store */
  constructor(address: RedisAddress, dial: Dial, key: string) {
    this.#address = address;
    this.#dial = dial;
    this.#key = key;
  }

  /**
   * Finds the slot's primary, according to the first node that answers. A stale answer is corrected by a redirection.
   */
  locate(signal: AbortSignal): Promise<string> {
    const hosts = [...this.#address.hosts, ...this.#discoveredHosts];
    return withScopedSignal(signal, (scopedSignal) =>
      Promise.any(hosts.map((host) => this.#queryPrimary(host, scopedSignal))).catch(({ errors }: AggregateError) => {
        throw allFailedError('no node of the cluster names the primary', errors);
      }),
    );
  }

  async #queryPrimary(host: string, signal: AbortSignal): Promise<string> {
    const client = await this.#dial(this.#address.urlOf(host), signal);
    try {
      this.#recordHosts((await client.call('CLUSTER', 'SLOTS')) as readonly SlotRange[], host);
    } catch (error) {
      const failure = redisError(error, 'failed');
      if (failure.code !== 'unauthorized') throw failure; // without this permission, use only the nodes in the URL
    }
    try {
      // Probe with a read: the node either serves the key, or redirects to the node that does.
      await client.get(this.#key);
      return host;
    } catch (error) {
      const redirect = redirectOf(error, host);
      if (redirect === null) throw redisError(error, 'failed');
      return redirect.isAsk ? host : redirect.host;
    }
  }

  #recordHosts(ranges: readonly SlotRange[], responder: string): void {
    const hosts = ranges.flatMap(([, , ...nodes]) => nodes.map(([host, port]) => hostOf(host ?? '', port, responder)));
    this.#discoveredHosts = [...new Set(hosts)]
      .filter((host) => !this.#address.hosts.includes(host))
      .slice(0, MAX_DISCOVERED_HOSTS);
  }
}
