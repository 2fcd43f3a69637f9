/**
 * Validates the messages and journal records of the CASPaxos registers. Each small parser is named after the field that
 * it checks, and returns `undefined` for an invalid value.
 */
import { sizeOf } from '../../core/codec/plain-size.ts';
import {
  parseFields,
  parseKind,
  parseList,
  bool,
  type FieldParsers,
  type ParsersByType,
  type Parse,
} from '../../core/fields.ts';
import { isNodeId } from '../../core/node-id.ts';
import { isCount } from '../../core/parsing.ts';
import { parseBallot, parseBallotOrNone } from '../ballot.ts';
import type { Accepted, OfRegister, RegisterItems, RegisterMessage, Registers } from './messages.ts';
import { CLIENT_PREFIX } from './once.ts';
import type { RegisterRecord } from './state.ts';

/** The longest key of a register, in characters. */
const MAX_KEY_LENGTH = 256;

/** The most proposers and clients whose last changes a register remembers. */
export const MAX_APPLIED = 2048;

/**
 * Whether a value can name a register: 1 to 256 well-formed characters, and not `__proto__`, which objects cannot hold.
 *
 * @group Inner
 */
export function isRegisterKey(value: unknown): value is string {
  if (typeof value !== 'string' || value.length === 0 || value.length > MAX_KEY_LENGTH) return false;
  return value !== '__proto__' && sizeOf(value) < Infinity;
}

const key: Parse<string> = (raw) => (isRegisterKey(raw) ? raw : undefined);
/** Parses a paging cursor: the key after which to continue, or an empty string for the first page. */
const cursor: Parse<string> = (raw) => (raw === '' ? raw : key(raw));
const value: Parse<unknown> = (raw) => (sizeOf(raw) < Infinity ? raw : undefined);

/** Parses the deduplication table: the number of the last change of each proposer and client. */
function parseApplied(raw: unknown): Accepted['applied'] | undefined {
  if (typeof raw !== 'object' || raw === null) return undefined;
  const entries = Object.entries(raw);
  const isName = (name: string): boolean =>
    isNodeId(name.startsWith(CLIENT_PREFIX) ? name.slice(CLIENT_PREFIX.length) : name);
  const isValidEntry = ([name, last]: [string, unknown]): boolean => isName(name) && Number.isSafeInteger(last);
  return entries.length <= MAX_APPLIED && entries.every(isValidEntry) ? Object.fromEntries(entries) : undefined;
}

function parseReply(raw: unknown): NonNullable<Accepted['replies']>[number] | undefined {
  const { client, value: result } = Object(raw) as Record<string, unknown>;
  if (!isNodeId(client)) return undefined;
  if (result === undefined) return { client };
  return value(result) === undefined ? undefined : { client, value: result };
}

/** Adds the optional field `replies` to an item or record that holds a value. */
function withReplies<Item extends object>(item: Item | undefined, raw: unknown): Item | undefined {
  const list = (Object(raw) as Record<string, unknown>)['replies'];
  if (item === undefined || !('applied' in item) || list === undefined) return item;
  const replies = parseList(list, parseReply);
  return replies !== undefined && replies.length <= MAX_APPLIED ? { ...item, replies } : undefined;
}

function parseAppliedRow(raw: unknown): { client: string; value: number } | undefined {
  const { client, value: last } = Object(raw) as Record<string, unknown>;
  return typeof client === 'string' && parseApplied({ [client]: last }) ? { client, value: last as number } : undefined;
}

/** Parses a list in a patch. Each item is a new row, or a `[start, end]` slice of the base list. See `patches.ts`. */
function parseEdits<Row>(raw: unknown, row: Parse<Row>): (Row | [number, number])[] | undefined {
  const edits = parseList(raw, (edit): Row | [number, number] | undefined => {
    if (!Array.isArray(edit)) return row(edit);
    const [start, end] = edit as unknown[];
    return isCount(start) && isCount(end) ? [start, end] : undefined;
  });
  return edits !== undefined && edits.length <= MAX_APPLIED ? edits : undefined;
}

function parseProposal(raw: unknown): RegisterItems['accept'] | undefined {
  const fields = Object(raw) as Record<string, unknown>;
  if (fields['patch'] === undefined) return withReplies(parseFields(raw, PROPOSAL), raw);
  const item = parseFields({ ...fields, applied: {} }, PROPOSAL);
  const patch = parseFields<NonNullable<RegisterItems['accept']['patch']>>(fields['patch'], {
    base: parseBallot,
    keysChecksum: (checksum) => (isCount(checksum) ? checksum : undefined),
    applied: (list) => parseEdits(list, parseAppliedRow),
    replies: (list) => parseEdits(list, parseReply),
  });
  return item && patch && { ...item, patch };
}

/** Adds the optional fields that only affect performance: `known`, `acceptsPatches` and `waitedMs`. */
function withHints<Item extends object>(item: Item | undefined, raw: unknown): Item | undefined {
  if (item === undefined) return undefined;
  const { known, acceptsPatches, waitedMs } = raw as Record<string, unknown>;
  let hinted = typeof acceptsPatches === 'boolean' ? { ...item, acceptsPatches } : item;
  if (isCount(waitedMs)) hinted = { ...hinted, waitedMs };
  if (known === undefined) return hinted;
  const ballot = parseBallot(known);
  return ballot && { ...hinted, known: ballot };
}

// The parsers below repeat their shared fields instead of using spread syntax. Bundlers cannot tree-shake an object
// that uses a spread, so programs without registers would include these parsers.
const REQUEST: FieldParsers<OfRegister> = { key, ballot: parseBallot };
const PROPOSAL: FieldParsers<RegisterItems['accept']> = {
  key,
  ballot: parseBallot,
  value,
  applied: parseApplied,
  next: parseBallotOrNone,
};
const REPORT: FieldParsers<RegisterItems['report']> = {
  key,
  ballot: parseBallot,
  accepted: parseBallotOrNone,
  value,
  applied: parseApplied,
};
const ACCEPTANCE: FieldParsers<RegisterItems['accepted']> = { key, ballot: parseBallot, undecided: bool };
const REFUSAL: FieldParsers<RegisterItems['refused']> = { key, ballot: parseBallot, promised: parseBallot };
const REGISTER: FieldParsers<Registers['registers'][number]> = {
  accepted: parseBallot,
  value,
  applied: parseApplied,
  key,
};

function listOf<Item extends object>(fields: FieldParsers<Item>): Parse<Item[]> {
  return (raw) => parseList(raw, (item) => withHints(withReplies(parseFields(item, fields), item), item));
}

const MESSAGES: ParsersByType<RegisterMessage> = {
  read: { items: /* @__PURE__ */ listOf(REQUEST) },
  prepare: { items: /* @__PURE__ */ listOf(REQUEST) },
  accept: { items: (raw) => parseList(raw, parseProposal) },
  collect: { items: /* @__PURE__ */ listOf(REQUEST) },
  report: { items: /* @__PURE__ */ listOf(REPORT) },
  accepted: { items: /* @__PURE__ */ listOf(ACCEPTANCE) },
  refused: { items: /* @__PURE__ */ listOf(REFUSAL) },
  recover: { ballot: parseBallot, after: cursor },
  registers: {
    ballot: parseBallot,
    after: cursor,
    refusedBy: parseBallotOrNone,
    admitted: bool,
    registers: /* @__PURE__ */ listOf(REGISTER),
    next: (raw) => (raw === null ? null : key(raw)),
  },
};

const RECORDS: ParsersByType<RegisterRecord> = {
  promised: { key, ballot: parseBallot },
  accepted: { key, accepted: parseBallotOrNone, value, applied: parseApplied, next: parseBallotOrNone },
  collected: { key, accepted: parseBallotOrNone, floor: parseBallot },
  fence: { ballot: parseBallot },
  reserved: { ballot: parseBallot },
  admitted: {},
};

/**
 * Parses an untrusted value into a new message object, without unknown fields. Returns `undefined` if it is not a valid
 * message.
 *
 * @group Machine
 */
export function parseRegisterMessage(raw: unknown): RegisterMessage | undefined {
  return parseKind(raw, MESSAGES);
}

/** Parses a decoded journal value. Returns `undefined` if it is not a valid record. */
export function parseRecord(raw: unknown): RegisterRecord | undefined {
  return withReplies(parseKind(raw, RECORDS), raw);
}
