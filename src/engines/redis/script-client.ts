import type { Cancel, Clock } from '../../core/clock.ts';
import { QuorateError } from '../../core/errors.ts';
import { inMicrotask } from '../../core/microtask.ts';
import { pickOptions } from '../../core/options.ts';
import { sleepInBackground, Lifetime } from '../../core/waiting/index.ts';
import { AdaptiveTimeout } from '../client/adaptive-timeout.ts';
import { EngineCalls } from '../client/engine-calls.ts';
import { checkServerOptions, type ServerSettings, type ServerOptions } from '../client/settings.ts';
import { ACCESS_KEYS, parseRedisAddress, withHashTag, type RedisAccess, type RedisAddress } from './address.ts';
import type { RedisClient } from './connection.ts';
import { RedisConnections } from './connections.ts';
import { rawMessageOf } from './errors.ts';

/** The validated settings of a {@link ScriptClient}. */
export interface ScriptSettings extends ServerSettings {
  readonly address: RedisAddress;
  /** The key prefix. In a cluster it includes a hash tag. */
  readonly prefix: string;
}

/** The names of the Redis connection options. */
export const SCRIPT_OPTION_KEYS = `${ACCESS_KEYS} prefix tls`;

/** Validates the connection options and parses the URL. @throws InvalidOptionError */
export function checkScriptOptions(
  options: RedisAccess & Omit<ServerOptions, 'callTimeoutMs'> & { readonly prefix?: string },
): ScriptSettings {
  const { url, prefix = 'quorate:' } = options;
  const settings = checkServerOptions(pickOptions(options, 'tls clock random onError log'));
  const address = parseRedisAddress(url, options);
  return { ...settings, address, prefix: address.kind === 'cluster' ? withHashTag(prefix, 'prefix') : prefix };
}

/** Stands in for a `null` or `undefined` script argument. No valid string contains this character. */
const NONE = '\0';

export type ScriptArgument = string | number | null | undefined;

/** An entry as `XRANGE` returns it. `fields` alternates names and values, which `toString` decodes. */
export type RangeEntry<Text = { toString(): string }> = readonly [id: Text, fields: readonly Text[]];

/** How often to check that the subscription is still connected, in milliseconds. */
const SUBSCRIPTION_CHECK_MS = 250;

/**
 * Runs the Lua script of the job or stream engine, and subscribes to its messages. A call in flight keeps the process
 * alive; an idle connection does not.
 */
export class ScriptClient {
  readonly #clock: Clock;
  readonly #connections: RedisConnections;
  readonly #calls: EngineCalls;
  readonly #listeners = new Set<(message: string | null) => void>();
  readonly #lifetime = new Lifetime('the Redis client');
  readonly #timeout: AdaptiveTimeout;
  #isListening = false;
  #mayEvict = false;

  /** @param keys - the Redis keys that each call passes. The first key is also the name of the channel. */
  constructor(Redis: RedisClient, settings: ScriptSettings, lua: string, keys: readonly string[]) {
    const { clock, callTimeoutMs } = settings;
    const notify = (message: string | null): void => this.#listeners.forEach((listener) => listener(message));
    this.#clock = clock;
    this.#timeout = new AdaptiveTimeout(clock, callTimeoutMs);
    this.#calls = new EngineCalls({ engine: 'Redis', clock, timeoutMs: callTimeoutMs });
    this.#connections = new RedisConnections(Redis, {
      ...settings,
      lua,
      keys,
      letsProcessExit: true,
      onHint: notify,
      onGap: () => notify(null),
    });
  }

  /**
   * Runs the script with these arguments, and returns its reply.
   *
   * @throws QuorateError as documented on `CoordinationStore`; with code `unauthorized` if the script replies
   *   `NORIGHT <command>;`, its way of reporting that the user lacks permission for a command
   */
  async run(args: readonly ScriptArgument[], signal?: AbortSignal, moreKeys?: readonly string[]): Promise<unknown> {
    const values = args.map((arg) => arg ?? NONE);
    const send = (callSignal: AbortSignal): Promise<unknown> =>
      this.#connections.run(values, 'text', callSignal, moreKeys);
    try {
      return await this.#timeout.measure((timeoutMs) => this.#calls.run(signal, send, timeoutMs));
    } catch (error) {
      const [, command] = /^NORIGHT (.*?);/.exec(rawMessageOf(error)) ?? [];
      if (command === undefined) throw error;
      throw new QuorateError('unauthorized', `Redis: the user may not run ${command}; give the user this permission`);
    }
  }

  /** Runs `XRANGE` on a key in the script's slot. @throws QuorateError as documented on `CoordinationStore` */
  range(key: string, first: string, last: string, signal?: AbortSignal): Promise<RangeEntry[]> {
    const send = (callSignal: AbortSignal): Promise<unknown> =>
      this.#connections.send(callSignal, (client) => client.xrangeBuffer(key, first, last));
    return this.#timeout.measure((timeoutMs) => this.#calls.run(signal, send, timeoutMs)) as Promise<RangeEntry[]>;
  }

  /** Describes the settings of the server that may cause data loss. @param dataName - such as `jobs` */
  findDataLossRisks(dataName: string): Promise<readonly string[]> {
    return this.#calls.run(undefined, async (signal) => {
      this.#mayEvict = (await this.#connections.evictionPolicy(signal)) !== null;
      const isAofDisabled = /^aof_enabled:0/m.test(await this.#connections.info('persistence', signal));
      const risk = `Redis has appendonly no, so a restart loses all ${dataName} since its last snapshot, if any`;
      return isAofDisabled ? [`${risk}; set it to yes`] : [];
    });
  }

  /**
   * Runs a write, unless {@link findDataLossRisks} has found an eviction policy and the server still has it.
   *
   * @throws QuorateError with code `wrong-server`
   */
  unlessEvicting<Result>(
    dataName: string,
    signal: AbortSignal | undefined,
    write: () => Promise<Result>,
  ): Promise<Result> {
    if (!this.#mayEvict) return write();
    return this.#calls
      .run(signal, (callSignal) => this.#connections.evictionPolicy(callSignal))
      .then((policy) => {
        this.#mayEvict = policy !== null;
        if (policy === null) return write();
        const problem = `Redis has maxmemory-policy ${policy}, so it may throw away all ${dataName} when it is full`;
        throw new QuorateError('wrong-server', `${problem}; set it to noeviction or a volatile policy`);
      });
  }

  /**
   * Adds a listener for pub/sub messages, and returns a function that removes it.
   *
   * @param listener - called with each message, and with `null` at the start and whenever messages may have been missed
   */
  listen(listener: (message: string | null) => void): Cancel {
    this.#listeners.add(listener);
    inMicrotask(() => this.#listeners.has(listener) && listener(null));
    if (!this.#isListening) void this.#keepListening();
    return () => void this.#listeners.delete(listener);
  }

  close(): void {
    void this.#lifetime.close();
    this.#listeners.clear();
    this.#calls.close();
    this.#connections.close();
  }

  async #keepListening(): Promise<void> {
    const { signal } = this.#lifetime;
    this.#isListening = true;
    while (this.#listeners.size > 0 && !signal.aborted) {
      this.#connections.listen();
      await sleepInBackground(this.#clock, SUBSCRIPTION_CHECK_MS, signal);
    }
    this.#isListening = false;
  }
}
