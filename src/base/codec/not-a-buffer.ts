/**
 * A `Buffer` is assignable to `Uint8Array`, so TypeScript lets a program store one and expect it back. Decoded
 * bytes are a plain `Uint8Array` on every platform and node, so they warn when they are used as a `Buffer`.
 */
import { warnOnce } from '../core/report.ts';

function toString(this: Uint8Array): string {
  warnOnce('Buffer', 'not-encodable', () => 'the value is a Uint8Array; use Buffer.from(value)');
  return this.join();
}

/**
 * Adding the method takes several times as long as decoding a small message. So a process that has made this many
 * arrays adds it only to a sample, which still finds a mistake that repeats.
 */
const ALWAYS_UP_TO = 10_000;
/** A prime, so that the sample does not follow a pattern in the traffic. */
const SAMPLE_EVERY = 101;
let count = 0;

/** Gives a plain `Uint8Array` a hidden `toString` that warns once, and returns the same text as the built-in method. */
export function warnOnToString(bytes: Uint8Array): Uint8Array {
  if (++count > ALWAYS_UP_TO && count % SAMPLE_EVERY > 0) return bytes;
  return Object.defineProperty(bytes, 'toString', { value: toString, writable: true });
}

/** Ends the sampling, for tests that share a process. */
export function resetByteCount(): void {
  count = 0;
}
