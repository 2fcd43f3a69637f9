/** Codec negotiation between an RPC client and its servers. */
import type { Clock } from '../../core/clock.ts';
import { evictOldest } from '../../core/collections/evict.ts';
import { isQuorateError } from '../../core/errors.ts';
import type { CallCodec, MethodCodecs } from './codecs.ts';
import type { Call } from './middleware.ts';
import { CallHead } from './wire.ts';

/** How long a client remembers that a server rejected a codec. The server may later be upgraded. */
const REFUSED_MS = 60_000;

/** The maximum number of cached rejections. The oldest are evicted, at the cost of one extra request each. */
const MAX_REFUSALS = 10_000;

/** A codec for one method. */
export interface NegotiatedCodec extends MethodCodecs {
  readonly type: string;
  /** Formats the header of calls that use this codec. */
  readonly head: CallHead;
}

/**
 * Negotiates the codec for each call. The client tries its preferred codec first. A server that does not support it
 * rejects the call with no effect, and the client retries with the next codec.
 */
export class Negotiation {
  readonly #codecs: readonly CallCodec[];
  readonly #clock: Clock;
  readonly #methods = new Map<string, readonly NegotiatedCodec[]>();
  /** The expiry time of each cached rejection. */
  readonly #rejectedUntil = new Map<string, number>();

  constructor(codecs: readonly CallCodec[], clock: Clock) {
    this.#codecs = codecs;
    this.#clock = clock;
  }

  /** Chooses the codec for a call to a server; `undefined` means the default that all servers support. */
  choose(server: string, { service, method }: Call): NegotiatedCodec | undefined {
    const all = this.#codecsOf(service, method);
    if (this.#rejectedUntil.size === 0) return all[0];
    return all.find(
      ({ type }) => !(this.#rejectedUntil.get(keyOf(server, service, method, type))! > this.#clock.now()),
    );
  }

  #codecsOf(service: string, method: string): readonly NegotiatedCodec[] {
    const path = `${service}/${method}`;
    const cached = this.#methods.get(path);
    if (cached !== undefined) return cached;
    const codecs = this.#codecs.flatMap((codec): NegotiatedCodec[] => {
      const { type } = codec;
      const methodCodecs = codec.of(service, method);
      return methodCodecs === undefined ? [] : [{ ...methodCodecs, type, head: new CallHead(`${path} ${type}`) }];
    });
    this.#methods.set(path, codecs);
    return codecs;
  }

  /**
   * Whether an error means that the server does not support the codec. If so, the codec is skipped for
   * {@link REFUSED_MS}.
   */
  isRefusal(error: unknown, server: string, { service, method }: Call, { type }: NegotiatedCodec): boolean {
    if (!isQuorateError(error, 'unsupported-type') || error.outcome !== 'failed') return false;
    this.#rejectedUntil.set(keyOf(server, service, method, type), this.#clock.now() + REFUSED_MS);
    evictOldest(this.#rejectedUntil, MAX_REFUSALS);
    return true;
  }
}

function keyOf(server: string, service: string, method: string, type: string): string {
  return `${server} ${service}/${method} ${type}`;
}
