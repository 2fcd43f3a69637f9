import { evictOldest } from '../../base/collections/evict.js';
import type { Clock } from '../../base/core/clock.js';
import { isQuorateError } from '../../base/core/errors.js';
import type { CallCodec, MethodCodecs } from './codecs.js';
import type { Call } from './middleware.js';
import { Head } from './wire.js';

/** How long a client remembers that a server does not know a codec: it may be started again with a newer version. */
const REFUSED_MS = 60_000;

/** How many refusals are remembered; beyond it the oldest are forgotten, which costs a message each. */
const MAX_REFUSALS = 10_000;

/** What a server that does not know a codec answers; those that know none look for a method with its name. */
const REFUSALS: readonly string[] = ['unsupported-type', 'unknown-method'];

/** A codec for one method. */
export interface Agreed extends MethodCodecs {
  readonly type: string;
  /** Begins the calls that use it. */
  readonly head: Head;
}

/**
 * Finds for each call the first codec that the server knows, too. A client begins with the one that it likes best. A server that does not
 * know it refuses the call before anything has happened, and gets it with the next one.
 */
export class Negotiation {
  readonly #codecs: readonly CallCodec[];
  readonly #clock: Clock;
  readonly #methods = new Map<string, readonly Agreed[]>();
  /** Until when each is remembered. */
  readonly #refused = new Map<string, number>();

  constructor(codecs: readonly CallCodec[], clock: Clock) {
    this.#codecs = codecs;
    this.#clock = clock;
  }

  /** The codec for a call to a server; `undefined` for what all servers know. */
  choose(server: string, { service, method }: Call): Agreed | undefined {
    const all = this.#codecsOf(service, method);
    if (this.#refused.size === 0) return all[0];
    return all.find(({ type }) => !(this.#refused.get(keyOf(server, service, method, type))! > this.#clock.now()));
  }

  #codecsOf(service: string, method: string): readonly Agreed[] {
    const path = `${service}/${method}`;
    const known = this.#methods.get(path);
    if (known !== undefined) return known;
    const codecs = this.#codecs.flatMap((codec): Agreed[] => {
      const { type } = codec;
      const found = codec.of(service, method);
      return found === undefined ? [] : [{ ...found, type, head: new Head(`${path} ${type}`) }];
    });
    this.#methods.set(path, codecs);
    return codecs;
  }

  /** Whether an error says that the server does not know the codec. It is then not chosen for a while. */
  isRefusal(error: unknown, server: string, { service, method }: Call, { type }: Agreed): boolean {
    if (!isQuorateError(error) || error.outcome !== 'failed' || !REFUSALS.includes(error.code)) return false;
    this.#refused.set(keyOf(server, service, method, type), this.#clock.now() + REFUSED_MS);
    evictOldest(this.#refused, MAX_REFUSALS);
    return true;
  }
}

function keyOf(server: string, service: string, method: string, type: string): string {
  return `${server} ${service}/${method} ${type}`;
}
