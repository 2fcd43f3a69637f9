import { isQuorateError } from '../../../src/entries/core.ts';
import { findDifference } from '../../../src/tools/testing/compare.ts';
import type { Random } from './random.ts';

/** Whether a decoder accepted an input, or rejected it in the documented way. */
export type Verdict = 'accepted' | 'rejected';

/** A fuzz target: a decoder and its invariants. */
export interface Target {
  readonly name: string;
  /** Generates a valid input. */
  valid(random: Random): Uint8Array;
  /** A custom generator, used for some inputs instead of byte-level mutation. @defaultValue none */
  readonly generate?: (random: Random) => Uint8Array;
  /** Decodes the input and checks the invariants. Any exception is a finding. */
  check(input: Uint8Array): Verdict | Promise<Verdict>;
}

/** The maximum length of an error message: untrusted input must not flood logs. */
const MAX_MESSAGE_CHARACTERS = 2000;

/**
 * Runs a decoder. Returns `undefined` if it throws one of the given codes (default `malformed`), and rethrows any other
 * error.
 */
export function tryDecode<T>(decode: () => T, ...codes: readonly string[]): { readonly value: T } | undefined {
  try {
    return { value: decode() };
  } catch (error) {
    assertRefusal(error, codes.length === 0 ? ['malformed'] : codes);
    return undefined;
  }
}

/** @throws the error itself unless it is a documented refusal with a message of bounded length */
export function assertRefusal(error: unknown, codes: readonly string[]): void {
  if (!isQuorateError(error) || !codes.includes(error.code)) throw error;
  ensure(
    error.message.length <= MAX_MESSAGE_CHARACTERS,
    `the message of the error has ${error.message.length} characters`,
  );
}

/** @throws Error if the invariant does not hold */
export function ensure(holds: boolean, message: string): asserts holds {
  if (!holds) throw new Error(message);
}

/** @throws Error when two values differ, with the first difference */
export function ensureSame(label: string, expected: unknown, actual: unknown): void {
  const difference = findDifference(expected, actual);
  if (difference !== null) throw new Error(`${label}: ${difference}`);
}

/** Estimates the size of a decoded value: 1 per value, plus the length of each string and byte array. */
export function sizeOf(value: unknown): number {
  if (typeof value === 'string') return 1 + value.length;
  if (typeof value !== 'object' || value === null) return 1;
  if (value instanceof Uint8Array) return 1 + value.length;
  let size = 1;
  if (Array.isArray(value)) for (const part of value) size += sizeOf(part);
  else for (const [key, part] of Object.entries(value)) size += key.length + 1 + sizeOf(part);
  return size;
}

export function isCount(value: unknown): value is number {
  return typeof value === 'number' && Number.isSafeInteger(value) && value >= 0;
}

/** Whether all strings in a value are well-formed Unicode: lone surrogates do not survive encoding, as documented. */
export function isWellFormed(value: unknown): boolean {
  if (typeof value === 'string') return value === Buffer.from(value).toString();
  if (typeof value !== 'object' || value === null || value instanceof Uint8Array) return true;
  return Array.isArray(value) ? value.every(isWellFormed) : Object.entries(value).flat().every(isWellFormed);
}
