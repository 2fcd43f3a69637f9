/**
 * The record that a primary-backup cluster keeps in the coordination store. An epoch is one primary's tenure; the log
 * calls it a term.
 */
import { count, identity, nodeId, parseFields, parseList, type FieldParsers } from '../../core/fields.ts';
import { tryParseJson } from '../../core/json.ts';
import type { NodeId } from '../../core/node-id.ts';
import type { Position } from '../../host/consensus/joining.ts';
import { MAX_MEMBERS } from '../../host/driver/members.ts';

/** The maximum number of epochs whose ends the record lists. */
export const MAX_ENDS = 64;

const FORMAT = 1;

/**
 * The record of a cluster in the store, under one key. Each write compares the revision.
 *
 * Invariant: each committed entry is on `copies` members of `inSync`. So any `inSync.length - copies + 1` of them
 * together have all committed entries.
 */
export interface EpochRecord {
  /** The latest epoch that was assigned to a primary. */
  readonly epoch: number;
  /** The primary of this epoch. */
  readonly primary: NodeId;
  /**
   * The in-sync members, including the primary, in ascending order. Only their copies count toward a commit, and only
   * they can be promoted.
   */
  readonly inSync: readonly NodeId[];
  /** How many members of `inSync` must have an entry before the entry is committed. */
  readonly copies: number;
  /** The first entry of the last epoch that is known to have begun. A log that ends before it is an old copy. */
  readonly start: Position;
  /** The last entry of each recent earlier epoch, in ascending order. */
  readonly ends: readonly Position[];
  /** Counts the changes of `inSync`, to order the records of one epoch. Absent means 0. */
  readonly changes?: number;
  /** The last epoch that began with `force`, if any. */
  readonly forced?: number;
  /** The id of the cluster that owns the key. Absent until all members have stored that id. */
  readonly cluster?: string | undefined;
}

/** Serializes a record for the store. Equal records produce the same string. */
export function formatRecord(record: EpochRecord): string {
  const { cluster, epoch, primary, inSync, copies, changes, forced } = record;
  const plain = ({ term, index }: Position): Position => ({ term, index });
  const start = plain(record.start);
  const ends = record.ends.map(plain);
  return JSON.stringify({ format: FORMAT, cluster, epoch, primary, inSync, copies, start, ends, changes, forced });
}

/** Whether `a` was written before `b`. Revisions cannot be used, because a restored store may renumber them. */
export function isOlderRecord(a: EpochRecord, b: EpochRecord): boolean {
  return a.epoch === b.epoch ? (a.changes ?? 0) < (b.changes ?? 0) : a.epoch < b.epoch;
}

/** Whether two records are equal. */
export function isSameRecord(a: EpochRecord | null, b: EpochRecord | null): boolean {
  return a === b || (a !== null && b !== null && formatRecord(a) === formatRecord(b));
}

/** Parses an untrusted log position. */
export const parsePosition = (value: unknown): Position | undefined =>
  parseFields<Position>(value, { term: count, index: count });

const FIELDS: FieldParsers<Omit<EpochRecord, 'changes' | 'forced' | 'cluster'>> = {
  epoch: count,
  primary: nodeId,
  inSync: (value) => parseList(value, nodeId, MAX_MEMBERS + 1),
  copies: count,
  start: parsePosition,
  ends: (value) => parseList(value, parsePosition, MAX_ENDS),
};

/** Parses a string from the store. Returns `undefined` if it is not a valid record in this format. */
export function parseRecord(text: string): EpochRecord | undefined {
  const value = tryParseJson(text);
  if (value === undefined) return undefined;
  const record = parseFields(value, FIELDS);
  if (record === undefined || (value as { readonly format?: unknown }).format !== FORMAT) return undefined;
  const { primary, inSync, copies } = record;
  const isValidInSyncSet = new Set(inSync).size === inSync.length && inSync.includes(primary);
  const isValid = isValidInSyncSet && copies >= 1 && copies <= inSync.length;
  if (!isValid) return undefined;
  // Stored format: a record of version 0.2.0 lacks these fields.
  return {
    ...record,
    ...parseFields<{ changes: number }>(value, { changes: count }),
    ...parseFields<{ forced: number }>(value, { forced: count }),
    ...parseFields<{ cluster: string }>(value, { cluster: identity }),
  };
}
