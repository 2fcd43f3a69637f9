import { InvalidOptionError } from '../../../core/errors.ts';
import { isPlain } from '../../../core/is-plain.ts';
import { checkNumber } from '../../../core/options.ts';
import type { ExpiredEntries } from './expired.ts';
import type { StateKey } from './keys.ts';

/** When an entry is deleted. Give either `expiresAt` or `ttlMs`. */
export interface Expiry {
  /** Deletes the entry after this many milliseconds, at least 1. `Infinity` means never. */
  readonly ttlMs?: number | undefined;
  /** Deletes the entry when `context.time` reaches this time, or at once if the time has passed. */
  readonly expiresAt?: number | undefined;
}

/** The expiry times of one map's entries. */
export interface Expiries {
  get(key: StateKey): number | undefined;
  /**
   * Sets the expiry of an entry that is being stored. Returns `false` if it has already expired.
   *
   * @throws InvalidOptionError
   */
  set(key: StateKey, expiry: Expiry | undefined): boolean;
  delete(key: StateKey): void;
  /** The entries to hide from the running function; `undefined` when there are none. @internal */
  expired?(): ExpiredEntries | undefined;
  /** For schedules: checks command names, and provides the running command's time and new ids. */
  readonly commands: { has(name: string): boolean; time(): number; newId(): string };
}

const MAX_TIME_MS = Number.MAX_SAFE_INTEGER;

/** The time at which an entry expires; `Infinity` for never. @throws InvalidOptionError */
export function timeOfExpiry(expiry: Expiry, now: number): number {
  const allowed = 'an object such as { ttlMs: 60_000 } or { expiresAt: date.getTime() }';
  if (!isPlain(expiry)) throw new InvalidOptionError('expiry', expiry, allowed);
  const { ttlMs, expiresAt, ...others } = expiry;
  // Throw rather than warn: with a misspelled key, the entry would never expire.
  for (const key of Object.keys(others)) throw new InvalidOptionError('a key of expiry', key, 'ttlMs or expiresAt');
  if (ttlMs !== undefined && expiresAt !== undefined) {
    throw new InvalidOptionError('ttlMs', ttlMs, 'left out when expiresAt is given');
  }
  if ((ttlMs ?? expiresAt ?? Infinity) === Infinity) return Infinity;
  if (ttlMs === undefined) return checkTimestamp('expiresAt', expiresAt);
  return Math.min(now + checkDuration('ttlMs', ttlMs, 1), MAX_TIME_MS);
}

/** Validates a duration, and rounds it up to whole milliseconds. @throws InvalidOptionError */
export function checkDuration(name: string, ms: unknown, min: number): number {
  return Math.ceil(checkNumber(name, ms, { min, integer: false }));
}

/** Validates a timestamp, and rounds it up to whole milliseconds. @throws InvalidOptionError */
export function checkTimestamp(name: string, ms: unknown): number {
  if (typeof ms === 'number' && Math.abs(ms) <= MAX_TIME_MS) return Math.ceil(ms);
  throw new InvalidOptionError(name, ms, 'milliseconds since the Unix epoch, such as date.getTime()');
}
