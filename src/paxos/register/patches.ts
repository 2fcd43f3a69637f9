/**
 * Delta encoding for a register's client table: the records (`applied` and `replies`) that deduplicate retried changes.
 * All nodes that accepted a given ballot have the same table, so a proposal can carry just a patch against that table.
 * Journal records and resent proposals always hold the full table.
 */
import { crc32 } from '../../core/crc32.ts';
import { encoder } from '../../core/utf8.ts';
import { compareBallots } from '../ballot.ts';
import type { Accepted, Content, Proposal } from './messages.ts';
import { MAX_APPLIED } from './parse.ts';

/** A table with fewer records than this is always sent in full. */
const MIN_RECORDS = 16;

/**
 * How many patches may be sent to a member after it last reported that it supports them. After that it
 * gets full proposals, until it answers again.
 */
export const PATCH_CREDIT = 64;

/**
 * The placeholder for `applied` in a proposal with a patch. Its key is deliberately invalid, so that the
 * proposal can never be accepted without its patch.
 */
const APPLIED_PLACEHOLDER = { 'see patch': 0 };

/** A list in which `[start, end]` stands for a slice of an earlier list. */
type Edits<Item> = readonly (Item | [start: number, end: number])[];

/** Whether a client table is complete, and large enough to be left out of messages. */
export function hasLargeTable({ applied, replies }: Content): boolean {
  return replies !== undefined && Object.keys(applied).length >= MIN_RECORDS;
}

/** Expresses a proposal as its difference from `base`; `undefined` if it should be sent whole. */
export function toPatch(proposal: Proposal, base: Accepted): Proposal | undefined {
  const { replies, ...rest } = proposal;
  if (base.accepted === null || replies === undefined || !hasLargeTable(base)) return undefined;
  const applied = diff(rowsOf(base), rowsOf(proposal));
  if (2 * applied.length > Object.keys(proposal.applied).length) return undefined;
  const patch = {
    base: base.accepted,
    keysChecksum: keysChecksumOf(base),
    applied,
    replies: diff(base.replies!, replies),
  };
  return { ...rest, applied: APPLIED_PLACEHOLDER, patch };
}

/** Rebuilds the full proposal from a patch. Returns `undefined` if the patch cannot be applied to `base`. */
export function fromPatch(proposal: Proposal, base: Accepted): Proposal | undefined {
  if (proposal.patch === undefined) return proposal;
  const { patch, ...rest } = proposal;
  if (base.replies === undefined || compareBallots(base.accepted, patch.base) !== 0) return undefined;
  if (keysChecksumOf(base) !== patch.keysChecksum) return undefined;
  const applied = Object.fromEntries(expand(rowsOf(base), patch.applied).map(({ client, value }) => [client, value]));
  const replies = expand(base.replies, patch.replies);
  return Math.max(Object.keys(applied).length, replies.length) > MAX_APPLIED
    ? undefined
    : { ...rest, applied, replies };
}

/**
 * A checksum of the table's key order. Slices refer to rows by position, so both nodes must have the same order, and a
 * codec that sorts keys can change it.
 */
function keysChecksumOf({ applied }: Content): number {
  return crc32(encoder.encode(Object.keys(applied).join('\n')));
}

function rowsOf({ applied }: Content): { client: string; value: number }[] {
  return Object.entries(applied).map(([client, value]) => ({ client, value }));
}

function diff<Row extends { client: string; value?: unknown }>(base: readonly Row[], rows: readonly Row[]): Edits<Row> {
  const indexes = new Map(base.map(({ client }, index) => [client, index]));
  const edits: (Row | [number, number])[] = [];
  let slice: [number, number] | undefined;
  for (const row of rows) {
    const index = indexes.get(row.client);
    if (index === undefined || index < (slice?.[1] ?? 0) || !Object.is(base[index]!.value, row.value)) edits.push(row);
    else if (slice?.[1] === index && edits.at(-1) === slice) slice[1]++;
    else edits.push((slice = [index, index + 1]));
  }
  return edits;
}

/**
 * Applies edits to `base`. Slices are clamped so that they never overlap, and so use each row of `base` at most once.
 */
function expand<Row extends { client: string }>(base: readonly Row[], edits: Edits<Row>): Row[] {
  let end = 0;
  return edits.flatMap((edit) => {
    if (!Array.isArray(edit)) return [edit];
    const start = Math.max(end, edit[0]);
    end = Math.max(end, edit[1]);
    return base.slice(start, end);
  });
}
