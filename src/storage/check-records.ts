/**
 * Argument validation shared by all journal implementations. A group is one of the logs in a journal. Its entries have
 * consecutive indexes from 1; other records have index 0.
 */
import { checkBytes } from '../core/bytes.ts';
import { InvalidOptionError } from '../core/errors.ts';
import type { CheckpointOptions, JournalRecord, ReadOptions, ReplayOptions } from '../core/journal.ts';
import { checkList, checkNumber, checkOptionKeys } from '../core/options.ts';
import { checkSignal } from '../core/waiting/index.ts';

const GROUP_NAME = /^[\x20-\x7e]{1,64}$/;

/** The default `maxBytes` of a journal's `read`. */
const DEFAULT_READ_BYTES = 1024 * 1024;

/** The per-group state needed to detect an append that would leave a gap. */
export interface AppendState {
  /** The highest index that the next entry may have; Infinity if any index is allowed. */
  readonly next: number;
  /** Scratch space for {@link checkRecords}: the value of `next` if all records of the call are accepted. */
  proposedNext: number;
}

/**
 * Validates all records of an append before any is accepted. Leaves each affected group's new `next` in `proposedNext`.
 *
 * @throws InvalidOptionError naming what is wrong
 */
export function checkRecords(records: readonly JournalRecord[], stateOf: (group: string) => AppendState): void {
  for (const record of checkList('records', records, 'records')) {
    checkRecord(record);
    const state = stateOf(record.group);
    state.proposedNext = state.next;
  }
  for (const { group, index } of records) {
    if (index === 0) continue;
    const state = stateOf(group);
    if (index > state.proposedNext) {
      throw new InvalidOptionError('index', index, `at most ${state.proposedNext} in group ${group}: no gaps`);
    }
    state.proposedNext = index + 1;
  }
}

/**
 * Checks the arguments of a checkpoint, including `carry`: the records to carry over into it.
 *
 * @throws InvalidOptionError naming what is wrong
 */
export function checkCheckpoint(group: string, chunks: AsyncIterable<Uint8Array>, options: CheckpointOptions): void {
  const { keepFrom, carry } = checkOptionKeys('checkpoint', options, 'keepFrom carry');
  checkGroup(group);
  const source = Object(chunks) as object;
  if (!(Symbol.asyncIterator in source || Symbol.iterator in source)) {
    throw new InvalidOptionError('chunks', chunks, 'an async iterable of Uint8Arrays');
  }
  if (keepFrom !== Infinity && !(Number.isSafeInteger(keepFrom) && keepFrom >= 1)) {
    throw new InvalidOptionError('keepFrom', keepFrom, 'a whole number at least 1, or Infinity');
  }
  for (const record of checkList('carry', carry, 'records')) {
    checkRecord(record);
    if (record.group !== group) throw new InvalidOptionError('carry', record.group, `of group ${group}`);
    if (record.index !== 0) throw new InvalidOptionError('carry', record.index, 'records with index 0');
  }
}

/** Checks the arguments of a read of entries. @throws InvalidOptionError; the reason of a signal that has aborted */
export function checkRead(
  group: string,
  from: number,
  to: number,
  options: ReadOptions,
): { maxBytes: number; signal: AbortSignal | undefined } {
  checkOptionKeys('read', options, 'maxBytes signal');
  const { maxBytes = DEFAULT_READ_BYTES } = options;
  checkGroup(group);
  checkNumber('from', from, { min: 0 });
  checkNumber('to', to, { min: 0, max: Infinity, integer: false });
  checkNumber('maxBytes', maxBytes, { min: 0, max: Infinity, integer: false });
  return { maxBytes, signal: checkSignal(options.signal) };
}

/** Checks the arguments of a read of a checkpoint. @throws InvalidOptionError naming what is wrong */
export function checkCheckpointRead(group: string, offset: number, maxBytes: number): void {
  checkGroup(group);
  checkNumber('offset', offset, { min: 0 });
  checkNumber('maxBytes', maxBytes, { min: 1 });
}

/** Checks the options of a replay. @throws InvalidOptionError naming what is wrong */
export function checkReplay(options: ReplayOptions): ReplayOptions {
  if (options.group !== undefined) checkGroup(options.group);
  return checkOptionKeys('replay', options, 'group signal');
}

function checkGroup(group: unknown): void {
  if (typeof group === 'string' && GROUP_NAME.test(group)) return;
  throw new InvalidOptionError('group', group, '1 to 64 printable ASCII characters');
}

/** Checks a record, and returns it. @throws InvalidOptionError naming what is wrong */
export function checkRecord(record: JournalRecord): JournalRecord {
  const { group, index, data } = Object(record) as JournalRecord;
  checkGroup(group);
  if (!Number.isSafeInteger(index) || index < 0) {
    throw new InvalidOptionError('index', index, 'a whole number at least 0');
  }
  checkBytes('data', data);
  return record;
}
