/**
 * Session tokens and their string form, such as `1:orders=2.50;users=1.900`: a format version, and then
 * `shard=epoch.index` for each shard that the client has used.
 */
import { InvalidOptionError, MalformedError, OverloadedError } from '../../core/errors.ts';
import { checkList, checkRecord } from '../../core/options.ts';
import { isCount } from '../../core/parsing.ts';

/** A position in the sequence of a shard's changes. */
export interface Position {
  /**
   * Counts how often the shard started a new history, such as after a restore from a backup. An integer from 0.
   * Compared first, since indexes of different epochs are not comparable.
   */
  readonly epoch: number;
  /** The last change that is included: a whole number from 0. */
  readonly index: number;
}

/** What a session has seen: the position of each shard that it used, by the shard's name. Plain data. */
export type SessionToken = Readonly<Record<string, Position>>;

/** The maximum number of shards in a token, so that the token fits into a request header. */
export const MAX_SHARDS = 1000;

const VERSION = '1';

/**
 * Replaces the position of a retired shard: a shard that no replica will wait for again, so that sessions can drop it.
 * Real positions have no leading zero.
 */
const RETIRED = '=00.0';

/**
 * The marker, in a token string, for a covered shard: one whose position is implied by the rest of the token. The
 * shard's index follows the marker. A session drops such a shard, unless it has since seen a higher index.
 */
const COVERED = '=00.';

/** Compares two positions by epoch, then by index. Negative if `a` is earlier, positive if it is later, 0 if equal. */
export function comparePositions(a: Position, b: Position): number {
  return a.epoch - b.epoch || a.index - b.index;
}

/**
 * Returns the entries of a token, given as an object or a string.
 *
 * @throws MalformedError for an invalid string, InvalidOptionError for any other invalid value
 */
function shardsOf(token: SessionToken | string): [string, Position][] {
  return checkRecord('token', typeof token === 'string' ? parseToken(token) : token, 'a session token');
}

/** Combines two tokens, taking the later position of each shard. */
export function joinTokens(a: SessionToken, b: SessionToken | string): SessionToken;
/** Combines two tokens, taking and returning the string form. @throws MalformedError */
export function joinTokens(a: string, b: SessionToken | string): string;
export function joinTokens(a: SessionToken | string, b: SessionToken | string): SessionToken | string {
  const joined = new Map(shardsOf(a));
  for (const [shard, position] of shardsOf(b)) {
    const before = joined.get(shard);
    if (before === undefined || comparePositions(before, position) < 0) joined.set(shard, position);
  }
  const token = Object.fromEntries(joined);
  return typeof a === 'string' ? formatToken(token) : token;
}

/**
 * Updates a token after a shard was split. Each part inherits the position of the old shard, so that the session never
 * reads older data than it has seen. For servers that receive tokens from before the split.
 *
 * For example: `splitToken(token, 'orders', ['orders-1', 'orders-2'])`.
 *
 * @param parts - the names of the parts; the old name may be one of them
 */
export function splitToken(token: SessionToken, shard: string, parts: readonly string[]): SessionToken;
/**
 * Updates a token after a shard was split. Takes the string that a client sent, or `undefined` if it sent none.
 *
 * @throws MalformedError
 */
export function splitToken(token: string | undefined, shard: string, parts: readonly string[]): string;
export function splitToken(
  token: SessionToken | string = '',
  shard: string,
  parts: readonly string[],
): SessionToken | string {
  const { [shard]: position, ...others } = Object.fromEntries(shardsOf(token));
  if (!isPosition(position)) return token;
  const inherited = checkList('parts', parts, 'names of shards').map((part) => [part, position!] as const);
  const split = joinTokens(others, Object.fromEntries(inherited));
  return typeof token === 'string' ? formatToken(split) : split;
}

/**
 * Formats a token as printable ASCII, such as `1:orders=2.50;users=1.900`. For a cookie, which would end at the `;`,
 * pass the result to `encodeURIComponent`.
 *
 * @throws InvalidOptionError when the argument is not a valid token, or names more than 1000 shards
 */
export function formatToken(token: SessionToken | string): string {
  const shards = shardsOf(token).sort(([a], [b]) => (a < b ? -1 : 1));
  if (shards.length > MAX_SHARDS) throw new InvalidOptionError('token', token, `at most ${MAX_SHARDS} shards long`);
  const parts = shards.map(([shard, position]) => {
    if (!isPosition(position)) throw new InvalidOptionError(`token.${shard}`, position, 'a position: { epoch, index }');
    if (!shard.isWellFormed()) throw new InvalidOptionError('a shard name', shard, 'well-formed Unicode');
    return `${encodeURIComponent(shard)}=${position.epoch}.${position.index}`;
  });
  return `${VERSION}:${parts.join(';')}`;
}

/**
 * Parses an untrusted string into a token. The empty string is the token of a session that has seen nothing. The
 * string may be encoded by `encodeURIComponent`, as it must be in a cookie.
 *
 * @throws MalformedError when the string is not in the format of {@link formatToken}
 */
export function parseToken(text: string): SessionToken {
  if (text === '') return {};
  if (typeof text !== 'string' || !decodeToken(text).startsWith(`${VERSION}:`)) throw malformedError();
  const parts = partsOf(text);
  if (parts.length > MAX_SHARDS) throw malformedError();
  return Object.fromEntries(parts.map(parseShard));
}

/** Removes the percent-encoding of a cookie, if the token has one. @throws MalformedError */
export function decodeToken(text: string): string {
  try {
    return /^1%3A/i.test(text) ? decodeURIComponent(text) : text;
  } catch {
    throw malformedError();
  }
}

/** Appends markers for retired and covered shards to a token string, as many as fit within the size limits. */
export function withRetired(
  text: string,
  retired: readonly string[],
  maxBytes: number,
  covered: SessionToken = {},
): string {
  const markers = [
    ...retired.map((shard) => encodeURIComponent(shard) + RETIRED),
    ...Object.entries(covered).map(([shard, { index }]) => encodeURIComponent(shard) + COVERED + index),
  ];
  if (markers.length === 0) return text;
  const parts = partsOf(text);
  let bytes = text.length;
  for (const part of markers) {
    bytes += 1 + part.length;
    if (bytes > maxBytes || parts.length === MAX_SHARDS) break;
    parts.push(part);
  }
  return `${VERSION}:${parts.join(';')}`;
}

/** The shards that a valid token string marks as retired (with index 0) or covered. */
export function droppedShardsOf(text: string): Map<string, Position> {
  return new Map(
    partsOf(text)
      .filter((part) => part.includes(COVERED))
      .map(parseShard),
  );
}

function partsOf(text: string): string[] {
  const parts = decodeToken(text)
    .slice(VERSION.length + 1)
    .split(';', MAX_SHARDS + 1);
  return parts[0] === '' ? [] : parts;
}

const SHARD_PATTERN = /^([^=;]*)=(\d{1,16})\.(\d{1,16})$/;

function parseShard(part: string): [string, Position] {
  const [, name, epoch, index] = SHARD_PATTERN.exec(part) ?? [];
  const position = { epoch: Number(epoch), index: Number(index) };
  if (name === undefined || !isPosition(position)) throw malformedError();
  try {
    return [decodeURIComponent(name), position];
  } catch {
    throw malformedError();
  }
}

function malformedError(): MalformedError {
  return new MalformedError('the value is not a session token, such as 1:orders=2.50; send session.token unchanged');
}

function isPosition(value: Position | undefined): boolean {
  return typeof value === 'object' && isCount((value as Position | null)?.epoch) && isCount(value.index);
}

/**
 * The client side of a session: tracks what one user, browser or job has seen. Send `token` with every read and write.
 * Pass every token that comes back to `receive`, including those of errors from the service itself, such as "not
 * found".
 */
export class Session {
  #seen: SessionToken = {};

  /** The token as data, for a router that keeps the session in its own process. @internal */
  get seen(): SessionToken {
    return this.#seen;
  }

  /** @internal */
  set seen(token: SessionToken) {
    this.#seen = token;
  }

  /** The token to send, as a string for {@link parseToken}; empty before the first answer. */
  get token(): string {
    return Object.keys(this.#seen).length === 0 ? '' : formatToken(this.#seen);
  }

  /**
   * Merges the token of an answer into the session. Answers may arrive in any order: a session never goes backwards.
   * Shards that the answer marks as retired are dropped.
   *
   * @throws MalformedError for an invalid token
   * @throws OverloadedError when the session would have more than 1000 shards; start a new session
   */
  receive(token: string): void {
    const seen = new Map(Object.entries(joinTokens(this.#seen, parseToken(token))));
    for (const [shard, upTo] of droppedShardsOf(token)) {
      if (upTo.index === 0 || comparePositions(seen.get(shard)!, upTo) <= 0) seen.delete(shard);
    }
    if (seen.size > MAX_SHARDS) throw new OverloadedError('the number of shards in the session', MAX_SHARDS);
    this.#seen = Object.fromEntries(seen);
  }
}
