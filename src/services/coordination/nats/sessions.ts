import type { StreamConfig } from '@nats-io/jetstream';
import { unavailableError, nullOnError } from '../../../engines/client/errors.ts';
import { newIdentity } from '../../../host/driver/group.ts';
import { Bucket } from './bucket.ts';
import type { NatsLink } from './connection.ts';

/**
 * The supported TTLs, in seconds. A TTL applies to a whole bucket, so there is one bucket per TTL, and a session's TTL
 * is rounded up.
 */
const TTL_SECONDS = [1, 2, 5, 10, 15, 20, 30, 60, 120, 300, 600, 1800, 3600, 21_600, 86_400];

/** Up to this many sessions are checked individually. For more, their buckets are listed. */
const MAX_SINGLE_READS = 4;

/** A session that this process opened. */
export interface OpenSession {
  /** Starts with the session's TTL in seconds. */
  readonly id: string;
  readonly ttlMs: number;
  /** The configuration of the session's bucket. */
  readonly config: StreamConfig;
}

/**
 * Manages a store's sessions on NATS. Each session is a key in a bucket whose messages expire after the session's TTL.
 * Renewing the session writes the key again.
 */
export class NatsSessions {
  readonly #link: NatsLink;
  readonly #name: string;
  readonly #replicas: () => number;

  constructor(link: NatsLink, name: string, replicas: () => number) {
    this.#link = link;
    this.#name = name;
    this.#replicas = replicas;
  }

  async open(signal: AbortSignal, ttlMs: number): Promise<OpenSession> {
    const seconds = TTL_SECONDS.find((ttl) => ttl * 1000 >= ttlMs)!;
    const bucket = this.#bucket(seconds);
    const { config } = await bucket.open(signal);
    const id = `${seconds}-${newIdentity()}`;
    await bucket.write(signal, id, '', { expected: 0 });
    return { id, ttlMs: seconds * 1000, config };
  }

  /** Renews a session. Resolves with `false` if it has ended. */
  async renew(signal: AbortSignal, id: string): Promise<boolean> {
    const bucket = this.#bucket(ttlSecondsOf(id));
    const message = await bucket.last(signal, id);
    if (message === null) return false;
    if ((await bucket.write(signal, id, '', { expected: message.sequence })) !== null) return true;
    if (!(await this.isAlive(signal, id))) return false;
    throw unavailableError('NATS', 'a session renewal conflicted with an earlier one, or reached an outdated leader', {
      outcome: 'failed',
    });
  }

  async isAlive(signal: AbortSignal, id: string): Promise<boolean> {
    return (await this.#bucket(ttlSecondsOf(id)).last(signal, id)) !== null;
  }

  /** Returns the subset of `ids` whose sessions have ended. */
  async findEnded(signal: AbortSignal, ids: ReadonlySet<string>): Promise<ReadonlySet<string>> {
    const all = [...ids];
    const ttls = all.length <= MAX_SINGLE_READS ? [] : [...new Set(all.map(ttlSecondsOf))];
    const states = ttls.map((seconds) => nullOnError('unauthorized', this.#bucket(seconds).state(signal, '>')));
    const listed = new Set((await Promise.all(states)).flatMap((state) => state?.keys ?? []));
    const unconfirmed = all.filter((id) => !listed.has(id));
    const areAlive = await Promise.all(unconfirmed.map((id) => this.isAlive(signal, id)));
    return new Set(unconfirmed.filter((_, index) => !areAlive[index]));
  }

  async end(signal: AbortSignal, { id, config }: OpenSession): Promise<void> {
    const bucket = this.#bucket(ttlSecondsOf(id));
    const message = await bucket.last(signal, id);
    if (message !== null) await bucket.remove(signal, message, config);
  }

  #bucket(seconds: number): Bucket {
    const name = `${this.#name}_sessions_${seconds}`;
    return new Bucket(this.#link, { name, replicas: this.#replicas, maxAgeMs: seconds * 1000 });
  }
}

function ttlSecondsOf(id: string): number {
  return Number.parseInt(id, 10);
}
