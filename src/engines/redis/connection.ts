/**
 * Single connections to Redis through `ioredis`: dialing, running calls, and pub/sub subscriptions. An engine is a
 * component that stores its data in Redis, such as a job queue's backend.
 */
import type { Redis } from 'ioredis';
import type { Clock } from '../../core/clock.ts';
import { isQuorateError } from '../../core/errors.ts';
import { requireInstalled, missingPackageError } from '../../core/optional-package.ts';
import type { Report } from '../../core/report.ts';
import { onAbort, unlessAborted } from '../../core/waiting/index.ts';
import { unavailableError } from '../client/errors.ts';
import type { ServerSettings } from '../client/settings.ts';
import { urlError } from '../client/url.ts';
import { redisError } from './errors.ts';

/** The client of the package `ioredis`. */
export type RedisClient = typeof Redis;

/**
 * Imports the optional package `ioredis`.
 *
 * @param purpose - the feature that needs it, for the error message, such as `jobs on Redis`
 * @throws QuorateError with code `missing-package`
 */
export async function loadRedis(purpose: string): Promise<RedisClient> {
  try {
    return requireInstalled(await import('ioredis')).default.default; // early versions of ioredis 5 lack the name Redis
  } catch (cause) {
    throw missingPackageError('ioredis', purpose, cause);
  }
}

/** The options shared by all connections of an engine. */
export interface DialOptions extends ServerSettings {
  /** The Lua script that implements all of the engine's operations. */
  readonly lua: string;
  /** The keys passed to every script call. The first key is also the name of the pub/sub channel. */
  readonly keys: readonly string[];
  /** Whether the process may exit while connections are open. */
  readonly letsProcessExit?: boolean;
}

/** Connects to one server. The connection lasts until the signal aborts. @throws QuorateError with outcome `failed` */
export type Dial = (url: string, signal: AbortSignal) => Promise<Redis>;

/** The idle time before TCP keep-alive probes start, in milliseconds. */
const KEEP_ALIVE_MS = 10_000;

/** Creates an engine's {@link Dial} function. */
export function createDial(Client: RedisClient, { tls, report, lua, letsProcessExit }: DialOptions): Dial {
  const newClient = (url: string): Redis => {
    try {
      return new Client(url, {
        ...((tls !== null || url.startsWith('rediss:')) && {
          tls: { ...serverNameOf(url), ...tls, rejectUnauthorized: true },
        }),
        lazyConnect: true,
        // Never queue or resend: a command could run after its caller has timed out.
        enableOfflineQueue: false,
        autoResendUnfulfilledCommands: false,
        maxRetriesPerRequest: null,
        retryStrategy: null,
        disconnectTimeout: 0,
        enableReadyCheck: false, // the check needs a permission that many users lack
        maintNotifications: 'disabled', // on a notification, the client would refuse commands and replace its socket
        keepAlive: KEEP_ALIVE_MS,
        scripts: { quorate: { lua } },
      });
    } catch {
      throw urlError(url, 'redis'); // the original error contains the password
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
    if (isReady && letsProcessExit === true) client.stream.unref();
    if (isReady) return client;
    client.disconnect(); // the client would fall back to database 0 if the server rejects the URL's database
    throw redisError(failure, 'failed');
  };
}

/** The name to send with TLS (SNI), by which proxies route. Node.js sends none by itself, and refuses an IP address. */
function serverNameOf(url: string): { readonly servername?: string } {
  const { hostname } = new URL(url);
  return /^[\d.]*$|:/.test(hostname) ? {} : { servername: hostname };
}

/** A single connection, from connecting until closed. It never reconnects. */
export class Connection {
  readonly #client: Promise<Redis>;
  /** Aborts with an outage error, not a `ClosedError`, because the engine continues on another connection. */
  readonly #disconnected = new AbortController();
  #calls = 0;
  #isDraining = false;

  /** @param open - gets a signal that aborts when the connection is closed */
  constructor(open: (signal: AbortSignal) => Promise<Redis>) {
    const close = (): void => this.close();
    this.#client = open(this.#disconnected.signal);
    this.#client.then((client) => (client.status === 'end' ? close() : client.once('end', close)), close);
  }

  get acceptsCalls(): boolean {
    return !this.#isDraining;
  }

  /**
   * Runs `action` once connected.
   *
   * @throws QuorateError as documented on `CoordinationStore`; the signal's abort reason
   */
  async run<Result>(signal: AbortSignal | undefined, action: (client: Redis) => Promise<Result>): Promise<Result> {
    const send = async (): Promise<Result> => {
      const client = await this.#client;
      signal?.throwIfAborted();
      this.#disconnected.signal.throwIfAborted();
      return action(client);
    };
    this.#calls++;
    try {
      return await unlessAborted(send(), signal);
    } catch (error) {
      // A timeout may mean that the connection was dropped silently, so send no new calls on it.
      if (isQuorateError(signal?.reason, 'timeout')) this.#isDraining = true;
      throw redisError(error, 'unknown');
    } finally {
      if (--this.#calls === 0 && this.#isDraining) this.close();
    }
  }

  /** Closes the connection once the calls in flight have finished. */
  closeWhenIdle(): void {
    this.#isDraining = true;
    if (this.#calls === 0) this.close();
  }

  close(): void {
    this.#isDraining = true;
    this.#disconnected.abort(unavailableError('Redis', 'the connection was closed', { outcome: 'failed' }));
  }
}

/** Options of {@link Subscription}. */
export interface SubscriptionOptions {
  readonly clock: Clock;
  readonly open: (signal: AbortSignal) => Promise<Redis>;
  readonly channels: readonly string[];
  readonly onMessage: (message: string) => void;
  /** Called when the subscription starts or ends, because messages may have been missed. */
  readonly onGap?: (() => void) | undefined;
  readonly report: Report;
}

/**
 * The minimum delays before subscribing again: short after a lost connection, long after the server rejected the
 * subscription.
 */
const [RETRY_AFTER_LOSS_MS, RETRY_AFTER_REFUSAL_MS] = [1000, 60_000];

/** A best-effort pub/sub subscription. Its messages only reduce latency, so losing them is safe. */
export class Subscription {
  readonly #options: SubscriptionOptions;
  #connection: Connection | null = null;
  #nextAttemptAt = -Infinity;

  constructor(options: SubscriptionOptions) {
    this.#options = options;
  }

  /** Subscribes, unless already subscribed or the last attempt was too recent. */
  ensureSubscribed(): void {
    const { clock, open, channels, onMessage, onGap = () => {}, report } = this.#options;
    if (this.#connection?.acceptsCalls === true || clock.now() < this.#nextAttemptAt) return;
    this.#nextAttemptAt = clock.now() + RETRY_AFTER_LOSS_MS;
    const connection = (this.#connection = new Connection(open));
    connection
      .run(undefined, async (client) => {
        await client.on('message', (_, message) => onMessage(message)).subscribe(...channels);
        client.once('end', onGap);
        onGap();
      })
      .catch((error: unknown) => {
        connection.close();
        if (isQuorateError(error, 'unavailable')) return; // regular calls already report an outage
        this.#nextAttemptAt = clock.now() + RETRY_AFTER_REFUSAL_MS;
        report(error);
      });
  }

  /** Closes the connection. `ensureSubscribed` opens a new connection. */
  end(): void {
    this.#connection?.close();
    this.#nextAttemptAt = -Infinity;
  }
}

/** Runs `action` with a signal that aborts when it finishes, which closes the connections that it opened. */
export async function withScopedSignal<Result>(
  signal: AbortSignal,
  action: (signal: AbortSignal) => Promise<Result>,
): Promise<Result> {
  const scope = new AbortController();
  const unwatch = onAbort(signal, () => scope.abort(signal.reason));
  try {
    return await action(scope.signal);
  } finally {
    unwatch();
    scope.abort();
  }
}
