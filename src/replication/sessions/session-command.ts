import { allocateBytes, checkBytes, joinBytes } from '../../base/core/bytes.js';
import { MAX_COUNT_BYTES, readCount, writeCount, type Cursor } from '../../base/core/counts.js';
import { checkOptions } from '../../base/core/options.js';
import { limitCounts, limitsOf, resolveLimits, type SessionLimits } from './limits.js';
import { FIRST_RULES, NEWEST_RULES } from './rules.js';

/**
 * What the log holds for a state machine with sessions. `stampMs` is the wall clock of whoever proposed it: all that
 * tells the log how time passes.
 */
export type SessionCommand =
  /** A command of no session: applied as often as it is in the log. */
  | { readonly type: 'plain'; readonly payload: Uint8Array }
  | { readonly type: 'open'; readonly stampMs: number; readonly id: string }
  | OrderedCommand
  | { readonly type: 'keepAlive'; readonly stampMs: number; readonly session: number; readonly lowest: number }
  | { readonly type: 'close'; readonly stampMs: number; readonly session: number }
  | { readonly type: 'limits'; readonly limits: SessionLimits }
  /** Newer rules hold from here on. Brings the first command of the state machine inside along, if that has one. */
  | { readonly type: 'rules'; readonly rules: number; readonly payload: Uint8Array | null };

/** A command of a session. */
export interface OrderedCommand {
  readonly type: 'command';
  readonly stampMs: number;
  /** The log index at which the session was opened. */
  readonly session: number;
  /** Counts the commands of the session, from any number above 0. */
  readonly sequence: number;
  /** The lowest sequence number whose answer the client lacks, at most `sequence`. */
  readonly lowest: number;
  readonly payload: Uint8Array;
}

/*
 * The first byte is the kind. No UTF-8 text begins with any of these, so that commands which were proposed without an
 * envelope are noticed at the first try. Other kinds do nothing under the rules of today, on members of any version: one that a
 * later version adds comes with new rules, which members that lack them refuse to follow.
 */
const PLAIN = 0xf8;
const OPEN = 0xf9;
const COMMAND = 0xfa;
const KEEP_ALIVE = 0xfb;
const CLOSE = 0xfc;
const LIMITS = 0xfd;
const RULES = 0xfe;

/** Marks a `rules` command. Unknown rules stop a member, so other bytes must not match by chance. */
const RULES_MARK = Uint8Array.of(0x51, 0x53, 0x45, 0x53);

const SESSION_ID = /^[\x21-\x7e]{1,128}$/;

/** Whether a text may be the id of a session: 1 to 128 printable ASCII characters, without spaces. */
export function isSessionId(id: unknown): id is string {
  return typeof id === 'string' && SESSION_ID.test(id);
}

/** The bytes of a session's id. */
export function idBytes(id: string): Uint8Array {
  return Uint8Array.from(id, (character) => character.charCodeAt(0));
}

/** The id of bytes from outside; `null` when they are none. */
export function idOf(bytes: Uint8Array): string | null {
  if (bytes.length > 128) return null;
  const id = String.fromCharCode(...bytes);
  return isSessionId(id) ? id : null;
}

/** The bytes of a command. O(its size). */
export function encodeSessionCommand(command: SessionCommand): Uint8Array {
  switch (command.type) {
    case 'plain':
      return packCounts([], command.payload, PLAIN);
    case 'open':
      return packCounts([command.stampMs], idBytes(command.id), OPEN);
    case 'command': {
      const { stampMs, session, sequence, lowest, payload } = command;
      return packCounts([stampMs, session, sequence, sequence - lowest], payload, COMMAND);
    }
    case 'keepAlive':
      return packCounts([command.stampMs, command.session, command.lowest], undefined, KEEP_ALIVE);
    case 'close':
      return packCounts([command.stampMs, command.session], undefined, CLOSE);
    case 'limits':
      return packCounts(limitCounts(command.limits), undefined, LIMITS);
    case 'rules': {
      const { rules, payload } = command;
      const counts = packCounts([rules, payload === null ? 0 : 1], payload ?? undefined);
      return joinBytes([Uint8Array.of(RULES), RULES_MARK, counts]);
    }
  }
}

/**
 * The command of bytes from outside, whose payload aliases them; `null` when they are none. Never throws.
 *
 * @param start - where it begins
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
      const counts = onlyCounts(bytes, cursor, 3);
      if (counts === null || counts[2]! < 1) return null;
      return { type: 'keepAlive', stampMs: counts[0]!, session: counts[1]!, lowest: counts[2]! };
    }
    case CLOSE: {
      const counts = onlyCounts(bytes, cursor, 2);
      return counts && { type: 'close', stampMs: counts[0]!, session: counts[1]! };
    }
    case LIMITS: {
      const limits = limitsOf(onlyCounts(bytes, cursor, 4) ?? []);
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
  const id = stampMs < 0 ? null : idOf(bytes.subarray(cursor.at));
  return id === null ? null : { type: 'open', stampMs, id };
}

function parseOrdered(bytes: Uint8Array, cursor: Cursor): OrderedCommand | null {
  const stampMs = readCount(bytes, cursor);
  const session = readCount(bytes, cursor);
  const sequence = readCount(bytes, cursor);
  const ahead = readCount(bytes, cursor);
  if (stampMs < 0 || session < 0 || ahead < 0 || ahead >= sequence) return null; // an invalid sequence is -1
  const payload = bytes.subarray(cursor.at);
  return { type: 'command', stampMs, session, sequence, lowest: sequence - ahead, payload };
}

/** Of rules that this version does not know the rest may have any form. */
function parseRules(bytes: Uint8Array, cursor: Cursor): SessionCommand | null {
  if (!RULES_MARK.every((byte) => bytes[cursor.at++] === byte)) return null;
  const rules = readCount(bytes, cursor);
  if (rules > NEWEST_RULES) return { type: 'rules', rules, payload: null };
  const payloads = readCount(bytes, cursor);
  if (rules < FIRST_RULES || payloads < 0 || payloads > 1) return null;
  if (payloads === 0) return cursor.at === bytes.length ? { type: 'rules', rules, payload: null } : null;
  return { type: 'rules', rules, payload: bytes.subarray(cursor.at) };
}

/** Reads exactly this many counts, with no bytes after them. */
function onlyCounts(bytes: Uint8Array, cursor: Cursor, howMany: number): number[] | null {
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
  checkOptions('limits', limits, 'an object of limits');
  return encodeSessionCommand({ type: 'limits', limits: resolveLimits(limits) });
}

/**
 * Returns the command that switches all members to the newest session rules, answered with `{ type: 'done' }`. New logs
 * start with these rules; a log created by the first build of 0.1.0 needs this command. Propose it once, when no server runs that build
 * and none will be downgraded to it: such a server would keep the old rules, and its state would diverge. Applying it
 * twice is harmless.
 */
export function sessionRules(): Uint8Array {
  return encodeSessionCommand({ type: 'rules', rules: NEWEST_RULES, payload: null });
}

const NO_BYTES = new Uint8Array(0);

/** The head of a snapshot has the most, 11. */
const MOST_COUNTS = 16;

/** Where counts are written before it is known how many bytes they take. */
const scratch = /* @__PURE__ */ new Uint8Array(1 + MOST_COUNTS * MAX_COUNT_BYTES);

/** At most {@link MOST_COUNTS} counts and what follows them, in bytes of their own; before them a byte that marks them, if there is one. */
export function packCounts(counts: readonly number[], tail: Uint8Array = NO_BYTES, mark?: number): Uint8Array {
  let length = 0;
  if (mark !== undefined) scratch[length++] = mark;
  for (let i = 0; i < counts.length; i++) length = writeCount(scratch, length, counts[i]!);
  const bytes = allocateBytes(length + tail.length);
  for (let i = 0; i < length; i++) bytes[i] = scratch[i]!;
  bytes.set(tail, length);
  return bytes;
}
