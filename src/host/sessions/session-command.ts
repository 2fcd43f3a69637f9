/**
 * The binary envelope around each log command of a state machine with client sessions. It adds the session and sequence
 * numbers by which retries are deduplicated.
 */
import { allocateBytes, checkBytes, joinBytes } from '../../core/bytes.ts';
import { MAX_COUNT_BYTES, readCount, writeCount, type Cursor } from '../../core/counts.ts';
import { limitsToArray, limitsFromArray, resolveLimits, type SessionLimits } from './limits.ts';
import { FIRST_RULES, NEWEST_RULES } from './rules.ts';

/**
 * A log command of a state machine with sessions. `stampMs` is the proposer's wall clock, and the log's only source of
 * time.
 */
export type SessionCommand =
  /** A command without a session. It is applied each time it appears in the log. */
  | { readonly type: 'plain'; readonly payload: Uint8Array }
  | { readonly type: 'open'; readonly stampMs: number; readonly id: string }
  | OrderedCommand
  | { readonly type: 'keepAlive'; readonly stampMs: number; readonly session: number; readonly lowest: number }
  | { readonly type: 'close'; readonly stampMs: number; readonly session: number }
  | { readonly type: 'limits'; readonly limits: SessionLimits }
  /**
   * Upgrades the session expiry rules to version `rules`. `payload` is the wrapped state machine's `firstCommand`, if
   * any.
   */
  | { readonly type: 'rules'; readonly rules: number; readonly payload: Uint8Array | null };

/** A command of a session. */
export interface OrderedCommand {
  readonly type: 'command';
  readonly stampMs: number;
  /** The log index at which the session was opened. */
  readonly session: number;
  /** The command's sequence number in the session. Numbering may start at any positive integer. */
  readonly sequence: number;
  /** The lowest sequence number whose answer the client lacks, at most `sequence`. */
  readonly lowest: number;
  readonly payload: Uint8Array;
}

/*
 * The first byte is the command's kind. No UTF-8 string starts with these bytes, so a command that was proposed without
 * an envelope is detected at once. Members skip unknown kinds, so adding a kind would make old and new members diverge.
 * A new kind therefore needs a new version of the session rules (see rules.ts), at which older members stop.
 */
const PLAIN = 0xf8;
const OPEN = 0xf9;
const COMMAND = 0xfa;
const KEEP_ALIVE = 0xfb;
const CLOSE = 0xfc;
const LIMITS = 0xfd;
const RULES = 0xfe;

/**
 * Magic bytes that identify a `rules` command. A member stops when it applies an unsupported rules version, so
 * arbitrary bytes must not be mistaken for this command.
 */
const RULES_MAGIC = Uint8Array.of(0x51, 0x53, 0x45, 0x53);

const SESSION_ID = /^[\x21-\x7e]{1,128}$/;

/** Whether a value is a valid session id: 1 to 128 printable ASCII characters, without spaces. */
export function isSessionId(id: unknown): id is string {
  return typeof id === 'string' && SESSION_ID.test(id);
}

/** Encodes a session id. */
export function encodeSessionId(id: string): Uint8Array {
  return Uint8Array.from(id, (character) => character.charCodeAt(0));
}

/** Decodes untrusted bytes as a session id; `null` if they are invalid. */
export function decodeSessionId(bytes: Uint8Array): string | null {
  if (bytes.length > 128) return null;
  const id = String.fromCharCode(...bytes);
  return isSessionId(id) ? id : null;
}

/** Encodes a command. O(size). */
export function encodeSessionCommand(command: SessionCommand): Uint8Array {
  switch (command.type) {
    case 'plain':
      return packCounts([], command.payload, PLAIN);
    case 'open':
      return packCounts([command.stampMs], encodeSessionId(command.id), OPEN);
    case 'command': {
      const { stampMs, session, sequence, lowest, payload } = command;
      return packCounts([stampMs, session, sequence, sequence - lowest], payload, COMMAND);
    }
    case 'keepAlive':
      return packCounts([command.stampMs, command.session, command.lowest], undefined, KEEP_ALIVE);
    case 'close':
      return packCounts([command.stampMs, command.session], undefined, CLOSE);
    case 'limits':
      return packCounts(limitsToArray(command.limits), undefined, LIMITS);
    case 'rules': {
      const { rules, payload } = command;
      const counts = packCounts([rules, payload === null ? 0 : 1], payload ?? undefined);
      return joinBytes([Uint8Array.of(RULES), RULES_MAGIC, counts]);
    }
  }
}

/**
 * Parses untrusted bytes as a command; `null` if they are invalid. The payload aliases `bytes`. Never throws.
 *
 * @param start - the offset of the command in `bytes`
 */
export function parseSessionCommand(bytes: Uint8Array, start = 0): SessionCommand | null {
  const cursor: Cursor = { at: start + 1 };
  switch (bytes[start]) {
    case PLAIN:
      return { type: 'plain', payload: bytes.subarray(start + 1) };
    case OPEN:
      return parseOpen(bytes, cursor);
    case COMMAND:
      return parseOrdered(bytes, cursor);
    case KEEP_ALIVE: {
      const counts = readExactCounts(bytes, cursor, 3);
      if (counts === null || counts[2]! < 1) return null;
      return { type: 'keepAlive', stampMs: counts[0]!, session: counts[1]!, lowest: counts[2]! };
    }
    case CLOSE: {
      const counts = readExactCounts(bytes, cursor, 2);
      return counts && { type: 'close', stampMs: counts[0]!, session: counts[1]! };
    }
    case LIMITS: {
      const limits = limitsFromArray(readExactCounts(bytes, cursor, 4) ?? []);
      return limits && { type: 'limits', limits };
    }
    case RULES:
      return parseRules(bytes, cursor);
    default:
      return null;
  }
}

function parseOpen(bytes: Uint8Array, cursor: Cursor): SessionCommand | null {
  const stampMs = readCount(bytes, cursor);
  const id = stampMs < 0 ? null : decodeSessionId(bytes.subarray(cursor.at));
  return id === null ? null : { type: 'open', stampMs, id };
}

function parseOrdered(bytes: Uint8Array, cursor: Cursor): OrderedCommand | null {
  const stampMs = readCount(bytes, cursor);
  const session = readCount(bytes, cursor);
  const sequence = readCount(bytes, cursor);
  const aboveLowest = readCount(bytes, cursor);
  // The last test also catches an unreadable `sequence`, which is -1.
  if (stampMs < 0 || session < 0 || aboveLowest < 0 || aboveLowest >= sequence) return null;
  const payload = bytes.subarray(cursor.at);
  return { type: 'command', stampMs, session, sequence, lowest: sequence - aboveLowest, payload };
}

/**
 * Parses a `rules` command. For an unknown version, the remaining bytes are ignored, since their format may have
 * changed.
 */
function parseRules(bytes: Uint8Array, cursor: Cursor): SessionCommand | null {
  if (!RULES_MAGIC.every((byte) => bytes[cursor.at++] === byte)) return null;
  const rules = readCount(bytes, cursor);
  if (rules > NEWEST_RULES) return { type: 'rules', rules, payload: null };
  const payloads = readCount(bytes, cursor);
  if (rules < FIRST_RULES || payloads < 0 || payloads > 1) return null;
  if (payloads === 0) return cursor.at === bytes.length ? { type: 'rules', rules, payload: null } : null;
  return { type: 'rules', rules, payload: bytes.subarray(cursor.at) };
}

/** Reads exactly this many counts (variable-length, non-negative integers), with no bytes after them. */
function readExactCounts(bytes: Uint8Array, cursor: Cursor, howMany: number): number[] | null {
  const counts = Array.from({ length: howMany }, () => readCount(bytes, cursor));
  return counts.includes(-1) || cursor.at !== bytes.length ? null : counts;
}

/**
 * Wraps a command that belongs to no session, for a state machine with sessions. It adds one byte, is applied each time
 * it appears in the log, and is answered with `{ type: 'result' }`. Use it for idempotent commands. Unwrapped commands
 * are refused, so that a forgotten session cannot cause a command to be applied twice.
 */
export function plainCommand(payload: Uint8Array): Uint8Array {
  checkBytes('payload', payload);
  return encodeSessionCommand({ type: 'plain', payload });
}

/**
 * The command that sets the limits of sessions on all members, answered with `{ type: 'done' }`; omitted limits are
 * reset to their defaults. Applying the command twice is harmless. Lowering `maxSessions` closes no session at once:
 * sessions that stay unused from then on are evicted for new ones. Lowering `maxOutstanding` makes clients above the
 * new limit wait.
 *
 * @throws InvalidOptionError
 */
export function sessionLimits(limits: Partial<SessionLimits>): Uint8Array {
  return encodeSessionCommand({ type: 'limits', limits: resolveLimits(limits) });
}

/**
 * Returns the command that switches all members to the newest session rules, answered with `{ type: 'done' }`. New logs
 * start with these rules, and the leader of an older log proposes this command itself. Applying it twice is harmless.
 */
export function sessionRules(): Uint8Array {
  return encodeSessionCommand({ type: 'rules', rules: NEWEST_RULES, payload: null });
}

const NO_BYTES = new Uint8Array(0);

/**
 * The maximum number of integers that {@link packCounts} encodes per call. The snapshot header needs the most, with 11.
 */
const MAX_COUNTS = 16;

/** A reusable buffer for encoding counts, whose total size is not known in advance. */
const scratch = /* @__PURE__ */ new Uint8Array(1 + MAX_COUNTS * MAX_COUNT_BYTES);

/** Returns a new array with the optional `kind` byte, at most {@link MAX_COUNTS} counts, and then `tail`. */
export function packCounts(counts: readonly number[], tail: Uint8Array = NO_BYTES, kind?: number): Uint8Array {
  let length = 0;
  if (kind !== undefined) scratch[length++] = kind;
  for (let i = 0; i < counts.length; i++) length = writeCount(scratch, length, counts[i]!);
  const bytes = allocateBytes(length + tail.length);
  for (let i = 0; i < length; i++) bytes[i] = scratch[i]!;
  bytes.set(tail, length);
  return bytes;
}
