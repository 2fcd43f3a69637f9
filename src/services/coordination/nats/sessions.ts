import { newIdentity } from '../../../io/driver/group.js';
import { Bucket } from './bucket.js';
import type { NatsLink } from './connection.js';

/** All messages of a bucket live equally long, so that there is one for each of these TTLs, in seconds: a session gets the next longer one. */
const TTLS = [1, 2, 5, 10, 15, 20, 30, 60, 120, 300, 600, 1800, 3600, 21_600, 86_400];

/** The sessions of a store: keys in buckets whose messages expire. */
export class Sessions {
  readonly #link: NatsLink;
  readonly #name: string;
  readonly #replicas: number;
  /** By the seconds that their messages live. */
  readonly #buckets = new Map<number, Bucket>();

  constructor(link: NatsLink, name: string, replicas: number) {
    this.#link = link;
    this.#name = name;
    this.#replicas = replicas;
  }

  /** @returns its id, which begins with its TTL in seconds, and the TTL */
  async open(signal: AbortSignal, ttlMs: number): Promise<{ readonly id: string; readonly ttlMs: number }> {
    const seconds = TTLS.find((ttl) => ttl * 1000 >= ttlMs)!;
    const bucket = this.#bucket(seconds);
    await bucket.create(signal, this.#replicas, seconds * 1000);
    const id = `${seconds}-${newIdentity()}`;
    await bucket.write(signal, id, '', { expected: 0 });
    return { id, ttlMs: seconds * 1000 };
  }

  /** Resolves with false when it has ended. */
  async renew(signal: AbortSignal, id: string): Promise<boolean> {
    const bucket = this.#bucketOf(id);
    for (;;) {
      const message = await bucket.last(signal, id);
      if (message === null) return false;
      if ((await bucket.write(signal, id, '', { expected: message.sequence })) !== null) return true;
    }
  }

  async isAlive(signal: AbortSignal, id: string): Promise<boolean> {
    return (await this.#bucketOf(id).last(signal, id)) !== null;
  }

  async end(signal: AbortSignal, id: string): Promise<void> {
    const bucket = this.#bucketOf(id);
    const message = await bucket.last(signal, id);
    if (message !== null) await bucket.remove(signal, message.sequence);
  }

  #bucketOf(id: string): Bucket {
    return this.#bucket(Number.parseInt(id, 10));
  }

  #bucket(seconds: number): Bucket {
    const bucket = this.#buckets.get(seconds) ?? new Bucket(this.#link, `${this.#name}_sessions_${seconds}`);
    this.#buckets.set(seconds, bucket);
    return bucket;
  }
}
