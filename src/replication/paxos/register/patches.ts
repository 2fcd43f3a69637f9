/**
 * Keeps a register's large client table out of messages. A ballot identifies one content, so a node that has accepted a
 * ballot needs only the difference from it. Journals and repeated proposals always hold the whole content.
 */
import { crc32 } from '../../../base/core/crc32.js';
import { encoder } from '../../../base/core/utf8.js';
import { compareBallots } from '../ballot.js';
import type { Accepted, Content, Proposal } from './messages.js';
import { MAX_APPLIED } from './parse.js';

/** Smaller tables are sent whole. */
const MIN_RECORDS = 16;

/** How many patches a member gets after its last reply. A silent member may have been rolled back to 0.4.0. */
export const PATCH_CREDIT = 64;

/** The `applied` of a patch. Its key is invalid, so that 0.4.0 drops the message instead of accepting an empty table. */
const PATCHED = { 'see patch': 0 };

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
  return { ...rest, applied: PATCHED, patch };
}

/** Restores the whole proposal; `undefined` if it is a patch of another content than `base`. */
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

/** Slices rely on the order of the keys, which differs between nodes if their codec sorts keys. */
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

/** Slices ascend, so each row of `base` is used at most once. */
function expand<Row extends { client: string }>(base: readonly Row[], edits: Edits<Row>): Row[] {
  let end = 0;
  return edits.flatMap((edit) => {
    if (!Array.isArray(edit)) return [edit];
    const start = Math.max(end, edit[0]);
    end = Math.max(end, edit[1]);
    return base.slice(start, end);
  });
}
