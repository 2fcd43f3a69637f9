import { Buffer } from 'node:buffer';
import { isQuorateError } from '../../core/index.js';
import { onAbort } from '../../waiting/index.js';
import { urlError } from '../checks.js';
import { storeError } from './errors.js';
import type { RedisClient } from './load.js';
import { KEYS, SCRIPT } from './script.js';

/** What an operation of the script gives. */
export type RedisReply = readonly (Uint8Array | null)[];

/** How {@link RedisConnections} connect. */
export interface RedisConnectionsOptions {
  readonly url: string;
  readonly keyPrefix: string;
  readonly hint: (message: string) => void;
}

interface Connection {
  readonly client: InstanceType<RedisClient>;
  /** Rejects when it cannot be made. */
  readonly ready: Promise<void>;
}

/** The script as a command of the client, which sends it again to a server that has lost it. */
interface WithScript {
  quorateBuffer(...args: (string | Buffer)[]): Promise<RedisReply>;
}

/** How long the system waits before it asks whether a silent server is there, in milliseconds. */
const KEEP_ALIVE_MS = 10_000;

/** Two connections to Redis: one for operations, and one for hints once they are needed. What is lost is opened again when it is next needed. */
export class RedisConnections {
  readonly #Redis: RedisClient;
  readonly #options: RedisConnectionsOptions;
  #operations: Connection | null = null;
  #hints: Connection | null = null;

  constructor(Redis: RedisClient, options: RedisConnectionsOptions) {
    this.#Redis = Redis;
    this.#options = options;
  }

  /** Runs an operation of the script. @throws QuorateError as of `CoordinationStore` */
  async run(args: readonly (string | Uint8Array)[], signal: AbortSignal): Promise<RedisReply> {
    const connection = (this.#operations ??= this.#connect());
    const unwatch = onAbort(signal, () => {
      if (isQuorateError(signal.reason, 'timeout')) this.#drop(connection); // it may be cut off without notice
    });
    try {
      await connection.ready;
      signal.throwIfAborted();
      const keys = KEYS.map((key) => this.#options.keyPrefix + key);
      const buffers = args.map((arg) => (typeof arg === 'string' ? arg : Buffer.from(arg)));
      return await (connection.client as unknown as WithScript).quorateBuffer(...keys, ...buffers);
    } catch (error) {
      if (String(error).includes('READONLY')) this.#drop(connection); // the url may lead to a new primary by now
      throw storeError(error, 'unknown');
    } finally {
      unwatch();
    }
  }

  /** Begins to listen for hints, if it does not yet. */
  listen(): void {
    if (this.#hints !== null) return;
    const connection = (this.#hints = this.#connect());
    const { client, ready } = connection;
    client.on('message', (_, message) => this.#options.hint(message));
    const channel = `${this.#options.keyPrefix}${KEYS[0]}`;
    ready.then(() => client.subscribe(channel)).catch(() => this.#drop(connection));
  }

  #newClient(): Connection['client'] {
    try {
      return new this.#Redis(this.#options.url, {
        lazyConnect: true,
        // A call is sent once, or not at all: what comes later than its answer was wanted does harm.
        enableOfflineQueue: false,
        autoResendUnfulfilledCommands: false,
        maxRetriesPerRequest: null,
        retryStrategy: null,
        keepAlive: KEEP_ALIVE_MS,
        scripts: { quorate: { lua: SCRIPT, numberOfKeys: KEYS.length } },
      });
    } catch {
      throw urlError(this.#options.url, 'redis'); // the cause has the password in it
    }
  }

  #connect(): Connection {
    const client = this.#newClient();
    let reason: unknown = null;
    client.on('error', (error) => (reason = error));
    client.on('end', () => this.#drop(connection));
    const ready = client.connect().then(
      () => {
        if (reason === null) return;
        this.#drop(connection); // the client would go on in database 0 when the server refuses that of the url
        throw storeError(reason, 'failed');
      },
      (error: unknown) => {
        throw storeError(reason ?? error, 'failed');
      },
    );
    const connection: Connection = { client, ready };
    return connection;
  }

  #drop(connection: Connection): void {
    if (this.#operations === connection) this.#operations = null;
    if (this.#hints === connection) this.#hints = null;
    connection.client.disconnect();
  }

  close(): void {
    for (const connection of [this.#operations, this.#hints]) if (connection !== null) this.#drop(connection);
  }
}
