import type { Redis } from 'ioredis';
import type { Clock } from '../../core/clock.ts';
import { isQuorateError, QuorateError } from '../../core/errors.ts';
import type { Report } from '../../core/report.ts';
import { waitAtMost } from '../../core/waiting/index.ts';
import { hostOf, type RedisAddress } from './address.ts';
import { withScopedSignal, Subscription, type Dial } from './connection.ts';
import { allFailedError, redisError } from './errors.ts';

/** Options of {@link Sentinels}. */
export interface SentinelsOptions {
  readonly address: RedisAddress;
  readonly dial: Dial;
  readonly clock: Clock;
  readonly report: Report;
  /** Called with the new primary. The old primary keeps accepting writes for a while, and then loses them. */
  readonly onFailover: (host: string) => void;
}

/** How long to wait for the other sentinels after the first has answered, in milliseconds. */
const VOTE_TIMEOUT_MS = 200;

/** The sentinel that leads a failover publishes `+promoted-slave`; all sentinels publish `+switch-master`. */
const CHANNELS = ['+promoted-slave', '+switch-master'];
const MESSAGE_PATTERNS = [
  /^slave \S+ (?<host>\S+) (?<port>\d+) @ (?<name>\S+) /,
  /^(?<name>\S+) \S+ \d+ (?<host>\S+) (?<port>\d+)$/,
];

/** Finds the primary through Redis Sentinel, and watches for failovers. */
export class Sentinels {
  readonly #options: SentinelsOptions;
  readonly #subscriptions: readonly Subscription[];

  constructor(options: SentinelsOptions) {
    const { address, clock, report } = options;
    this.#options = options;
    this.#subscriptions = address.hosts.map((host) => {
      const open = (signal: AbortSignal): Promise<Redis> => this.#dial(host, signal);
      return new Subscription({
        clock,
        report,
        open,
        channels: CHANNELS,
        onMessage: (message) => this.#onMessage(message),
      });
    });
  }

  /** Subscribes to failover events on every sentinel, reconnecting where necessary. */
  listen(): void {
    for (const subscription of this.#subscriptions) subscription.ensureSubscribed();
  }

  #onMessage(message: string): void {
    const { name, host, port } = MESSAGE_PATTERNS.map((pattern) => pattern.exec(message)).find(Boolean)?.groups ?? {};
    if (name === this.#options.address.name) this.#options.onFailover(hostOf(host!, port!));
  }

  /** Returns the primary that most sentinels report, because a partitioned sentinel still reports the old primary. */
  locate(signal: AbortSignal): Promise<string> {
    const { address, clock } = this.#options;
    return withScopedSignal(signal, async (scopedSignal) => {
      const votes: string[] = [];
      const votesOf = (primary: string): number => votes.filter((each) => each === primary).length;
      const decided = Promise.withResolvers<void>();
      const answers = address.hosts.map(async (host) => {
        const primary = await this.#queryPrimary(host, scopedSignal);
        votes.push(primary);
        if (2 * votesOf(primary) > address.hosts.length) decided.resolve();
      });
      void Promise.allSettled(answers).then(() => decided.resolve());
      await Promise.any(answers).catch(({ errors }: AggregateError) => {
        throw allFailedError('no sentinel names the primary', errors);
      });
      await waitAtMost({ clock, timeoutMs: VOTE_TIMEOUT_MS, signal }, decided.promise);
      return votes.toSorted((a, b) => votesOf(b) - votesOf(a))[0]!;
    });
  }

  async #queryPrimary(host: string, signal: AbortSignal): Promise<string> {
    const { name } = this.#options.address;
    const client = await this.#dial(host, signal);
    const answer = await client.call('SENTINEL', 'get-master-addr-by-name', name).catch((error: unknown) => {
      throw redisError(error, 'failed');
    });
    if (Array.isArray(answer)) return hostOf(...(answer as [string, string]));
    const message = `Redis: the sentinel ${host} has no primary ${JSON.stringify(name)}; check the name in the url`;
    throw new QuorateError('wrong-server', message);
  }

  async #dial(host: string, signal: AbortSignal): Promise<Redis> {
    const { address, dial } = this.#options;
    const [first, second] = address.sentinelUrlsOf(host);
    return dial(first!, signal).catch((error: unknown) => {
      if (second === undefined || !isQuorateError(error, 'unauthorized')) throw error;
      return dial(second, signal);
    });
  }

  close(): void {
    for (const subscription of this.#subscriptions) subscription.end();
  }
}

/**
 * Checks that the server is a primary, since sentinels may report a server that has been demoted.
 *
 * @throws QuorateError with code `unavailable`
 */
export async function requirePrimary(client: Redis): Promise<void> {
  const fields = await client.call('HELLO').catch((error: unknown) => {
    throw redisError(error, 'failed');
  }); // unlike ROLE, HELLO needs no permission
  const flatFields = Array.isArray(fields) ? fields : Object.entries(fields as object).flat();
  if (flatFields[flatFields.indexOf('role') + 1] !== 'master')
    throw redisError(new Error('READONLY the sentinels name a server that is a replica'), 'failed');
}
