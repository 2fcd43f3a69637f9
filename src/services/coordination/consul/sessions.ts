import { isQuorateError, QuorateError } from '../../../core/errors.ts';
import { systemRandom } from '../../../core/system.ts';
import { hasServerErrorTag, nullOnError } from '../../../engines/client/errors.ts';
import type { EngineSession } from '../engine.ts';
import type { ConsulClient, ConsulSettings } from './client.ts';

/**
 * The name of a placeholder node in Consul's catalog, to which sessions are attached. A real agent's node is avoided
 * because Consul invalidates its sessions as soon as the agent leaves, even before their TTL is over.
 */
const NODE = 'quorate-sessions';

/** The node metadata field that holds a random cluster id. Consul has no cluster id of its own. */
const CLUSTER_FIELD = 'quorate-cluster';

interface CatalogNode {
  readonly Node: { readonly Meta: Readonly<Record<string, string>> | null } | null;
}

/** Opens the sessions of a store. */
export class ConsulSessions {
  /**
   * Whether sessions are guaranteed to last for their TTL. Becomes `false` once a session had to be attached to the
   * agent's node, because such a session ends when the agent stops.
   */
  keepsTtl = true;
  /**
   * The cluster id, read when the last session was opened. That is enough, since no session outlives its cluster's
   * data.
   */
  cluster: string | undefined;
  readonly #client: ConsulClient;
  readonly #settings: ConsulSettings;

  constructor(client: ConsulClient, settings: ConsulSettings) {
    this.#client = client;
    this.#settings = settings;
  }

  /** Opens a session, raising the TTL to the servers' minimum if necessary. */
  async open(ttlMs: number, signal?: AbortSignal): Promise<EngineSession> {
    try {
      return await this.#open(ttlMs, signal);
    } catch (error) {
      const minMs = isQuorateError(error, 'not-supported') ? parseMinTtlMs(error.message) : 0;
      if (minMs <= ttlMs) throw error;
      return this.#open(minMs, signal);
    }
  }

  async #open(ttlMs: number, signal: AbortSignal | undefined): Promise<EngineSession> {
    const client = this.#client;
    const create = (node?: string): Promise<string> =>
      client.request({
        path: 'session/create',
        // Health checks are disabled, because an agent that is wrongly reported as failed would lose the session.
        // Consul's lock delay is not needed, because lock holders detect expiry with their own clocks.
        body: { Node: node, TTL: `${Math.ceil(ttlMs)}ms`, LockDelay: '0s', Behavior: 'delete', Checks: [] },
        signal,
        decode: (answer) => sessionIdOf(answer),
      });
    const id =
      (await nullOnError('unauthorized', this.#createOnNode(create, signal))) ?? (await this.#createOnAgent(create));
    this.cluster = (await nullOnError('unauthorized', this.#readCluster(signal))) ?? undefined;
    const renew = (renewSignal: AbortSignal): Promise<boolean> => {
      const decode = (answer: unknown, { status }: Response): boolean => {
        // A proxy's own answer must not count as a renewal: the session would expire unnoticed.
        if (status === 200 && sessionIdOf((answer as readonly unknown[])[0]) !== id)
          throw new TypeError('another session');
        return status === 200;
      };
      return client.request({
        path: `session/renew/${id}`,
        body: {},
        kind: 'maintenance',
        signal: renewSignal,
        accept: 404,
        decode,
      });
    };
    const end = (): Promise<void> =>
      client.request({ path: `session/destroy/${id}`, body: {}, kind: 'maintenance', decode: () => {} });
    return { id, ttlMs, renew, end };
  }

  async #createOnNode(create: (node: string) => Promise<string>, signal: AbortSignal | undefined): Promise<string> {
    try {
      return await create(NODE);
    } catch (error) {
      if (!hasServerErrorTag(error, 'unknown-node')) throw error;
    }
    const { random = systemRandom } = this.#settings;
    const Meta = { [CLUSTER_FIELD]: Math.floor(random() * 2 ** 52).toString(16) };
    // This fails harmlessly if another process registered the node first.
    const operation = { Verb: 'cas', Node: { Node: NODE, Address: `${NODE}.invalid`, Meta, ModifyIndex: 0 } };
    await this.#client.transact([{ Node: operation }], { signal });
    return create(NODE);
  }

  async #createOnAgent(create: () => Promise<string>): Promise<string> {
    const id = await create();
    const danger = 'a lock can have two owners when the agent of its owner stops';
    const remedy = `give the token node:write and session:write on the node ${NODE}`;
    const report = this.#settings.reporter.failures('the token for Consul lacks a permission');
    if (this.keepsTtl) report(new QuorateError('unauthorized', `${danger}; ${remedy}`));
    this.keepsTtl = false;
    return id;
  }

  #readCluster(signal: AbortSignal | undefined): Promise<string | undefined> {
    const decode = (answer: unknown): string | undefined => (answer as CatalogNode | null)?.Node?.Meta?.[CLUSTER_FIELD];
    return this.#client.request({ path: `catalog/node/${NODE}?consistent`, signal, decode });
  }
}

/** Returns the id of a session in a response, escaped for a URL. Throws if there is none. */
function sessionIdOf(session: unknown): string {
  const { ID } = session as { readonly ID: unknown };
  if (typeof ID !== 'string') throw new TypeError('not a session');
  return encodeURIComponent(ID);
}

const UNIT_MS: Readonly<Record<string, number>> = { h: 3_600_000, m: 60_000, s: 1000, ms: 1 };

/** Parses the lower bound from an error such as `must be between [1m30s=24h0m0s]`. Returns 0 for other messages. */
function parseMinTtlMs(message: string): number {
  const duration = /must be between \[([\w.]+)/.exec(message)?.[1] ?? '';
  const parts = Array.from(
    duration.matchAll(/([\d.]+)(ms|h|m|s)/g),
    ([, count, unit]) => Number(count) * UNIT_MS[unit!]!,
  );
  return parts.reduce((sum, ms) => sum + ms, 0);
}
