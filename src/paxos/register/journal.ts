import { messagePackCodec } from '../../core/codec/messagepack.ts';
import { MalformedError } from '../../core/errors.ts';
import type { Journal, JournalRecord } from '../../core/journal.ts';
import { decodeBlocks } from '../../host/driver/blocks.ts';
import { foreignJournalError } from '../../host/driver/group.ts';
import type { OptionGuard } from '../../host/driver/option-guard.ts';
import { recordChunks } from '../../host/driver/record-checkpoints.ts';
import { replayGroup } from '../../host/driver/replay-group.ts';
import type { RegisterOptions } from './options.ts';
import { parseRecord } from './parse.ts';
import { initialRegisterState, recordsOf, replayRegister, type RegisterRecord, type RegisterState } from './state.ts';

/*
 * The journal format of a `RegisterNode`. A record is a MessagePack value. A checkpoint is a sequence of records that
 * rebuild the state, each prefixed with its length in four bytes.
 */
const codec = messagePackCodec();

/**
 * Encodes a journal record. A `reserved` record, which reserves a block of ballots, is also marked with the member
 * list, so that a changed list is detected at a restart. Such records are rare, yet every journal and checkpoint
 * contains one.
 */
function encode(record: RegisterRecord, guard?: OptionGuard): Uint8Array {
  return codec.encode(guard !== undefined && record.type === 'reserved' ? guard.mark(record) : record);
}

/** Encodes records for the journal of a group. */
export function encodeRecords(group: string, records: readonly RegisterRecord[], guard?: OptionGuard): JournalRecord[] {
  return records.map((record) => ({ group, index: 0, data: encode(record, guard) }));
}

/**
 * Decodes a journal record.
 *
 * @throws MalformedError if the data is not a register record
 */
export function decodeRecord(data: Uint8Array, guard?: OptionGuard): RegisterRecord {
  const decoded = codec.decode(data);
  const record = parseRecord(decoded);
  if (record === undefined) throw new MalformedError('a journal record was not written by a RegisterNode');
  guard?.replay(decoded);
  return record;
}

/**
 * Rebuilds the state from a group of the journal.
 *
 * @throws MalformedError if the group holds data that a `RegisterNode` did not write
 * @throws QuorateError with code `journal-mismatch` if another member wrote the journal
 */
export async function recoverRegisters(
  journal: Journal,
  group: string,
  options: RegisterOptions,
  guard?: OptionGuard,
): Promise<RegisterState> {
  const state = initialRegisterState(options);
  const replay = (data: Uint8Array): void => replayRegister(state, decodeRecord(data, guard));
  const replayRecord = ({ data }: JournalRecord): void => replay(data);
  await replayGroup(journal, group, replayRecord, async (chunks) => {
    for await (const data of decodeBlocks(chunks, 'a checkpoint of registers')) replay(data);
  });
  if (state.reserved !== null && state.reserved.proposer !== options.id) throw foreignJournalError(options.id);
  return state;
}

/**
 * Yields a fuzzy checkpoint: the state may change meanwhile, so each register is captured at the time of the call or
 * later. The journal keeps the records appended during the checkpoint. Replaying them never overwrites newer state.
 */
export function encodeCheckpoint(state: RegisterState, guard?: OptionGuard): AsyncGenerator<Uint8Array> {
  return recordChunks(encodedRecords(state, guard));
}

function* encodedRecords(state: RegisterState, guard?: OptionGuard): Generator<Uint8Array> {
  for (const record of recordsOf(state)) yield encode(record, guard);
}
