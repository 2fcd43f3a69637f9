import type { Redis } from 'ioredis';
import { Buffer } from 'node:buffer';
import { isQuorateError, QuorateError, type Outcome } from '../../../base/core/errors.js';
import { reasonOf } from '../../../base/core/reason.js';
import type { Report } from '../../../base/core/report.js';
import { onAbort } from '../../../base/waiting/index.js';
import { urlError } from '../checks.js';
import { KEYS, SCRIPT } from './script.js';

/** The client of the package `ioredis`. */
export type RedisClient = typeof Redis;

/** What an operation of the script gives. */
export type RedisReply = readonly (Uint8Array | null)[];

/** How {@link RedisConnections} connect. */
export interface RedisConnectionsOptions {
  readonly url: string;
  readonly keyPrefix: string;
  readonly hint: (message: string) => void;
  /** Gets what fails outside of calls. */
  readonly report: Report;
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
  #isOpen = true;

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
    if (this.#hints !== null || !this.#isOpen) return;
    const connection = (this.#hints = this.#connect());
    const { client, ready } = connection;
    client.on('message', (_, message) => this.#options.hint(message));
    const channel = `${this.#options.keyPrefix}${KEYS[0]}`;
    ready
      .then(() => client.subscribe(channel))
      .catch((error: unknown) => {
        if (this.#isOpen) this.#options.report(storeError(error, 'failed')); // watches go on by polling
        this.#drop(connection);
      });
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
    let isReady = false;
    client.on('error', (error) => {
      reason = error;
      if (isReady && this.#isOpen) this.#options.report(storeError(error, 'unknown'));
    });
    client.on('end', () => this.#drop(connection));
    const ready = client.connect().then(
      () => {
        isReady = reason === null;
        if (isReady) return;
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
    this.#isOpen = false;
    for (const connection of [this.#operations, this.#hints]) if (connection !== null) this.#drop(connection);
  }
}

/** What the messages of errors begin with, or what else is in them, with the code for a store and a remedy. */
const KINDS: readonly (readonly [RegExp, string, string])[] = [
  [/^(NOAUTH|WRONGPASS|NOPERM|ERR AUTH)/, 'unauthorized', 'check user, password and permissions'],
  [/^(WRONGTYPE|MOVED|CROSSSLOT|ERR )|RESP type|reply type byte/, 'wrong-server', 'check that the url leads to Redis'],
  [/^READONLY/, 'unavailable', 'connect to the primary'],
];

/** An error as stores have it. @param outcome - of a call that had no answer; an answer says that nothing happened */
function storeError(cause: unknown, outcome: Outcome): QuorateError {
  if (isQuorateError(cause)) return cause;
  const reason = reasonOf(cause);
  const [, code, remedy] = KINDS.find(([begin]) => begin.test(reason)) ?? [null, 'unavailable', 'try again later'];
  const isAnswer = /^[A-Z]+ /.test(reason);
  return new QuorateError(code, `Redis: ${reason}; ${remedy}`, { cause, outcome: isAnswer ? 'failed' : outcome });
}
