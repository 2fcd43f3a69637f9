import type { Redis } from 'ioredis';
import type { Clock } from '../../base/core/clock.js';
import { isQuorateError } from '../../base/core/errors.js';
import { notLoaded } from '../../base/core/optional-package.js';
import type { Report } from '../../base/core/report.js';
import { onAbort, unlessAborted } from '../../base/waiting/index.js';
import { urlError } from '../client/url.js';
import { unavailableError } from '../client/errors.js';
import type { ServerSettings } from '../client/settings.js';
import { redisError } from './errors.js';

/** The client of the package `ioredis`. */
export type RedisClient = typeof Redis;

/** @param purpose - such as `jobs on Redis` @throws QuorateError with code `missing-package` */
export async function loadRedis(purpose: string): Promise<RedisClient> {
  try {
    return (await import('ioredis')).default.default; // early versions of ioredis 5 lack the name Redis
  } catch (cause) {
    throw notLoaded('ioredis', purpose, cause);
  }
}

/** What all connections of an engine are made with. */
export interface DialOptions extends ServerSettings {
  /** The one script of the engine. */
  readonly lua: string;
  /** The keys that each call has. The first is also the name of its channel. */
  readonly keys: readonly string[];
  /** Whether the process may end while connections are open. */
  readonly letsProcessEnd?: boolean;
}

/** Connects to one server. The connection lasts until the signal aborts. @throws QuorateError with outcome `failed` */
export type Dial = (url: string, signal: AbortSignal) => Promise<Redis>;

/** How long the system waits before it asks whether a silent server is there, in milliseconds. */
const KEEP_ALIVE_MS = 10_000;

/** Makes the {@link Dial} of an engine. */
export function createDial(Client: RedisClient, { tls, report, lua, letsProcessEnd }: DialOptions): Dial {
  const newClient = (url: string): Redis => {
    try {
      return new Client(url, {
        ...(tls !== null && { tls }),
        lazyConnect: true,
        // A call is sent once, or not at all: what comes later than its answer was wanted does harm.
        enableOfflineQueue: false,
        autoResendUnfulfilledCommands: false,
        maxRetriesPerRequest: null,
        retryStrategy: null,
        disconnectTimeout: 0,
        enableReadyCheck: false, // it needs a right that many users lack
        keepAlive: KEEP_ALIVE_MS,
        scripts: { quorate: { lua } },
      });
    } catch {
      throw urlError(url, 'redis'); // the cause has the password in it
    }
  };
  return async (url, signal) => {
    signal.throwIfAborted();
    const client = newClient(url);
    onAbort(signal, () => client.disconnect());
    let failure: unknown = null;
    let isReady = false;
    client.on('error', (error) => {
      failure ??= error;
      if (isReady && !signal.aborted) report(redisError(error, 'unknown'));
    });
    await client.connect().catch((error: unknown) => void (failure ??= error));
    isReady = failure === null;
    if (isReady && letsProcessEnd === true) client.stream.unref();
    if (isReady) return client;
    client.disconnect(); // it would go on in database 0 when the server refuses that of the url
    throw redisError(failure, 'failed');
  };
}

/** A connection that is being made, is there, or is over. It is never made again. */
export class Connection {
  readonly #client: Promise<Redis>;
  readonly #over = new AbortController();
  #calls = 0;
  #isRetired = false;

  /** @param open - gets a signal that aborts when the connection is closed */
  constructor(open: (signal: AbortSignal) => Promise<Redis>) {
    const close = (): void => this.close();
    this.#client = open(this.#over.signal);
    this.#client.then((client) => (client.status === 'end' ? close() : client.once('end', close)), close);
  }

  get takesCalls(): boolean {
    return !this.#isRetired;
  }

  /** Does something once it is there. @throws QuorateError as of `CoordinationStore`; the reason of the signal */
  async run<Result>(signal: AbortSignal | undefined, action: (client: Redis) => Promise<Result>): Promise<Result> {
    const send = async (): Promise<Result> => {
      const client = await this.#client;
      signal?.throwIfAborted();
      this.#over.signal.throwIfAborted();
      return action(client);
    };
    this.#calls++;
    try {
      return await unlessAborted(send(), signal);
    } catch (error) {
      if (isQuorateError(signal?.reason, 'timeout')) this.#isRetired = true; // it may be cut off without notice
      throw redisError(error, 'unknown');
    } finally {
      if (--this.#calls === 0 && this.#isRetired) this.close();
    }
  }

  /** Closes it when the calls under way have their answers. */
  retire(): void {
    this.#isRetired = true;
    if (this.#calls === 0) this.close();
  }

  close(): void {
    this.#isRetired = true;
    this.#over.abort(unavailableError('Redis', 'the connection was closed', { outcome: 'failed' }));
  }
}

/** What a {@link Subscription} is made with. */
export interface SubscriptionOptions {
  readonly clock: Clock;
  readonly open: (signal: AbortSignal) => Promise<Redis>;
  readonly channels: readonly string[];
  readonly take: (message: string) => void;
  /** Is called when listening begins and when it ends: messages may have been missed. */
  readonly onGap?: (() => void) | undefined;
  readonly report: Report;
}

/** How long after an attempt to subscribe the next one is made at the earliest, in milliseconds. */
const [AFTER_LOSS_MS, AFTER_REFUSAL_MS] = [1000, 60_000];

/** Listens to channels whose messages only make things quicker. */
export class Subscription {
  readonly #options: SubscriptionOptions;
  #connection: Connection | null = null;
  #nextAt = -Infinity;

  constructor(options: SubscriptionOptions) {
    this.#options = options;
  }

  /** Subscribes, unless it has, or has just tried to. */
  keep(): void {
    const { clock, open, channels, take, onGap = () => {}, report } = this.#options;
    if (this.#connection?.takesCalls === true || clock.now() < this.#nextAt) return;
    this.#nextAt = clock.now() + AFTER_LOSS_MS;
    const connection = (this.#connection = new Connection(open));
    connection
      .run(undefined, async (client) => {
        await client.on('message', (_, message) => take(message)).subscribe(...channels);
        client.once('end', onGap);
        onGap();
      })
      .catch((error: unknown) => {
        connection.close();
        if (isQuorateError(error, 'unavailable')) return; // calls tell of that
        this.#nextAt = clock.now() + AFTER_REFUSAL_MS;
        report(error);
      });
  }

  /** Ends the connection. `keep` makes another one. */
  end(): void {
    this.#connection?.close();
    this.#nextAt = -Infinity;
  }
}

/** Runs an action whose connections are closed when it is over. */
export async function briefly<Result>(
  signal: AbortSignal,
  action: (signal: AbortSignal) => Promise<Result>,
): Promise<Result> {
  const over = new AbortController();
  const unwatch = onAbort(signal, () => over.abort(signal.reason));
  try {
    return await action(over.signal);
  } finally {
    unwatch();
    over.abort();
  }
}
