import type { Redis } from 'ioredis';
import { Buffer } from 'node:buffer';
import { QuorateError } from '../../core/errors.ts';
import { retryTemporary, Lifetime } from '../../core/waiting/index.ts';
import { nullOnError } from '../client/errors.ts';
import type { RedisAddress } from './address.ts';
import { Cluster, redirectOf } from './cluster.ts';
import { Connection, createDial, Subscription, type Dial, type DialOptions, type RedisClient } from './connection.ts';
import { rawMessageOf } from './errors.ts';
import { requirePrimary, Sentinels } from './sentinels.ts';

/** Options of {@link RedisConnections}. */
export interface RedisConnectionsOptions extends DialOptions {
  readonly address: RedisAddress;
  /** Called with each hint: a change notification that arrives through pub/sub. */
  readonly onHint: (message: string) => void;
  /** Called when hints (pub/sub change notifications) may have been missed. */
  readonly onGap?: () => void;
}

/** The script as a custom `ioredis` command. The client resends the script if the server no longer has it cached. */
type WithScript = Record<
  'quorate' | 'quorateBuffer',
  (args: readonly (string | number | Buffer)[]) => Promise<unknown>
>;

type Send = (client: Redis) => Promise<unknown>;

/** Transient errors which guarantee that the command was not executed. */
const TRANSIENT = /^(MOVED|ASK|TRYAGAIN|LOADING) /;

/** Errors from a server that is no longer the primary, or is partitioned from the other servers. */
const DEMOTED = /^(READONLY|MASTERDOWN|CLUSTERDOWN) /;

/**
 * The connections to the current primary: one for operations, and one, opened on demand, for hints (pub/sub change
 * notifications). A lost connection is reopened when it is next needed.
 */
export class RedisConnections {
  readonly #options: RedisConnectionsOptions;
  readonly #dial: Dial;
  readonly #sentinels: Sentinels | null;
  readonly #cluster: Cluster | null;
  readonly #hints: Subscription;
  /** Where the primary was last found; `''` for a single server. */
  #host = '';
  #operations: Connection | null = null;
  /** The previous operations connection, which may still have calls in flight. */
  #drainingConnection: Connection | null = null;
  /** The connection to the node that is importing the slot during a migration. */
  #importingNode: { readonly host: string; readonly connection: Connection } | null = null;
  readonly #lifetime = new Lifetime('the connections to Redis');

  constructor(Client: RedisClient, options: RedisConnectionsOptions) {
    const { address, keys, clock, report, onHint, onGap } = options;
    const dial = createDial(Client, options);
    this.#options = options;
    this.#dial = dial;
    const onFailover = (host: string): void => this.#switchPrimary(host);
    this.#sentinels = address.kind === 'sentinel' ? new Sentinels({ address, dial, clock, report, onFailover }) : null;
    this.#cluster = address.kind === 'cluster' ? new Cluster(address, dial, keys[0]!) : null;
    const open = (signal: AbortSignal): Promise<Redis> => dial(address.urlOf(this.#host), signal);
    this.#hints = new Subscription({ clock, report, open, channels: [keys[0]!], onMessage: onHint, onGap });
  }

  /**
   * Runs an operation of the script. Retries only if the server refused to execute it.
   *
   * @param replyFormat - how strings in the reply are returned
   * @param moreKeys - additional keys for this call, in the same slot as the store's keys
   * @throws QuorateError as documented on `CoordinationStore`
   */
  run(
    args: readonly (string | number | Uint8Array)[],
    replyFormat: 'text' | 'bytes',
    signal: AbortSignal,
    moreKeys: readonly string[] = [],
  ): Promise<unknown> {
    const { keys } = this.#options;
    const values = args.map((arg) => (typeof arg === 'object' ? Buffer.from(arg) : arg));
    const scriptArgs = [keys.length + moreKeys.length, ...keys, ...moreKeys, ...values];
    const send: Send = (client) =>
      (client as unknown as WithScript)[replyFormat === 'text' ? 'quorate' : 'quorateBuffer'](scriptArgs);
    return this.send(signal, send);
  }

  /** Sends a command to the primary, with the retries and errors of {@link run}. */
  send(signal: AbortSignal, send: Send): Promise<unknown> {
    const { address, clock, callTimeoutMs, random } = this.#options;
    const giveUpAt = clock.now() + callTimeoutMs / 2; // the server's error is more informative than a timeout
    const mayRetry = (error: unknown): boolean => {
      const reason = rawMessageOf(error);
      return (TRANSIENT.test(reason) || (address.kind !== 'server' && DEMOTED.test(reason))) && clock.now() < giveUpAt;
    };
    const retryOptions = { clock, signal, random, backoffMs: 10, maxBackoffMs: 500 };
    return retryTemporary(retryOptions, () => this.#attempt(signal, send), mayRetry);
  }

  /** Returns a section of the primary's `INFO` output; `''` if the user lacks permission. */
  async info(section: string, signal: AbortSignal): Promise<string> {
    const request = this.#primary().run(signal, (client) => client.info(section));
    return (await nullOnError('unauthorized', nullOnError('wrong-server', request))) ?? '';
  }

  /**
   * Returns the `maxmemory` policy if it can evict keys without a TTL; `null` otherwise, or if the user lacks
   * permission.
   */
  async evictionPolicy(signal: AbortSignal): Promise<string | null> {
    const info = await this.info('memory', signal);
    return /^maxmemory:0\b/m.test(info) ? null : (/^maxmemory_policy:(allkeys\S+)/m.exec(info)?.[1] ?? null);
  }

  async #attempt(signal: AbortSignal, send: Send): Promise<unknown> {
    this.#sentinels?.listen();
    const connection = this.#primary();
    try {
      return await connection.run(signal, send);
    } catch (error) {
      // This server is no longer the primary. Reconnect even without Sentinel or Cluster, since the same URL may lead
      // to the new primary by now.
      if (DEMOTED.test(rawMessageOf(error))) connection.closeWhenIdle();
      const redirect = redirectOf(error, this.#host);
      if (redirect === null || signal.aborted) throw error;
      if (this.#cluster === null) {
        const message = `Redis: ${rawMessageOf(error)}; use redis+cluster:// for a cluster`;
        throw new QuorateError('wrong-server', message);
      }
      if (redirect.isAsk) return this.#sendToImporting(redirect.host, signal, send);
      if (connection === this.#operations) this.#connect(redirect.host);
      throw error;
    }
  }

  #sendToImporting(host: string, signal: AbortSignal, send: Send): Promise<unknown> {
    if (this.#importingNode?.host !== host || !this.#importingNode.connection.acceptsCalls) {
      this.#importingNode?.connection.close();
      this.#importingNode = { host, connection: new Connection((closeSignal) => this.#open(host, closeSignal)) };
    }
    return this.#importingNode.connection.run(signal, async (client) => {
      const [asking, reply] = await Promise.allSettled([client.asking(), send(client)]);
      if (reply.status === 'fulfilled') return reply.value;
      throw asking.status === 'rejected' ? asking.reason : reply.reason;
    });
  }

  #primary(): Connection {
    return this.#operations?.acceptsCalls === true ? this.#operations : this.#connect();
  }

  /**
   * Opens a new connection to the primary, and lets the previous connection finish its calls.
   *
   * @param knownHost - the primary's address, if a server has just reported it
   */
  #connect(knownHost?: string): Connection {
    this.#drainingConnection?.close();
    this.#drainingConnection = this.#operations;
    this.#drainingConnection?.closeWhenIdle();
    this.#importingNode?.connection.closeWhenIdle();
    return (this.#operations = new Connection(async (signal) => {
      const host = knownHost ?? (await (this.#sentinels ?? this.#cluster)?.locate(signal)) ?? '';
      if (host !== this.#host) this.#hints.end();
      this.#host = host;
      return this.#open(host, signal);
    }));
  }

  async #open(host: string, signal: AbortSignal): Promise<Redis> {
    const client = await this.#dial(this.#options.address.urlOf(host), signal);
    if (this.#sentinels !== null) await requirePrimary(client);
    return client;
  }

  /** Disconnects from the old primary at once, because any write that it acknowledges from now on is lost. */
  #switchPrimary(host: string): void {
    if (host === this.#host || this.#lifetime.isClosed) return;
    this.#operations?.close();
    this.#connect(host);
  }

  /** Subscribes to hints, unless already subscribed. */
  listen(): void {
    if (!this.#lifetime.isClosed) this.#hints.ensureSubscribed();
  }

  close(): void {
    void this.#lifetime.close();
    for (const connection of [this.#operations, this.#drainingConnection, this.#importingNode?.connection])
      connection?.close();
    this.#hints.end();
    this.#sentinels?.close();
  }
}
