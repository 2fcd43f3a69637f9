/** The bandwidth limit of all simulated networks. */
import { checkNumber } from '../../core/options.ts';
import { byteLength } from '../../core/utf8.ts';

/** Checks a `bytesPerSecond` option. Returns `Infinity` for no limit. @throws InvalidOptionError */
export function checkBandwidth(name: string, bytesPerSecond = Infinity): number {
  return bytesPerSecond === Infinity ? Infinity : checkNumber(name, bytesPerSecond, { min: 1, integer: false });
}

/** One direction of a link, which transmits one message at a time. */
export class Transmitter {
  #busyUntil = -Infinity;

  /** Queues a message behind the earlier messages. Returns the milliseconds until its last byte is sent. */
  transmit(message: unknown, now: number, bytesPerSecond: number): number {
    this.#busyUntil = Math.max(this.#busyUntil, now) + (1000 * estimateBytes(message)) / bytesPerSecond;
    return this.#busyUntil - now;
  }
}

/** The transmitters of all links in a network. */
export class Transmitters {
  readonly #byLink = new Map<string, Transmitter>();

  of(from: string, to: string): Transmitter {
    const key = `${from} ${to}`;
    if (!this.#byLink.has(key)) this.#byLink.set(key, new Transmitter());
    return this.#byLink.get(key)!;
  }
}

/** The assumed size of a number, a boolean or the header of a collection. */
const VALUE_BYTES = 4;

/** Exact for bytes and strings. Uses no codec, because a simulated message need not be encodable. */
function estimateBytes(value: unknown): number {
  if (typeof value === 'string') return byteLength(value);
  if (typeof value !== 'object' || value === null) return VALUE_BYTES;
  if (ArrayBuffer.isView(value) || value instanceof ArrayBuffer) return value.byteLength;
  const parts = Symbol.iterator in value ? (value as Iterable<unknown>) : Object.entries(value).flat();
  let bytes = VALUE_BYTES;
  for (const part of parts) bytes += estimateBytes(part);
  return bytes;
}
