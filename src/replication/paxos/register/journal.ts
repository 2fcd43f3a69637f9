import { messagePackCodec } from '../../../base/codec/messagepack.js';
import { MalformedError } from '../../../base/core/errors.js';
import type { Journal, JournalRecord } from '../../../base/core/journal.js';
import { blocksIn } from '../../../io/driver/blocks.js';
import { notOwn } from '../../../io/driver/group.js';
import { recordChunks } from '../../../io/driver/record-checkpoints.js';
import { replayGroup } from '../../../io/driver/replay-group.js';
import type { RegisterOptions } from './options.js';
import { parseRecord } from './parse.js';
import { initialRegisterState, recordsOf, replayRegister, type RegisterRecord, type RegisterState } from './state.js';

/*
 * A record is a MessagePack value. A checkpoint is a sequence of records that rebuild the state, each prefixed with its
 * length in four bytes.
 */
const codec = messagePackCodec();

/** Encodes records for the journal of a group. */
export function encodeRecords(group: string, records: readonly RegisterRecord[]): JournalRecord[] {
  return records.map((record) => ({ group, index: 0, data: codec.encode(record) }));
}

/**
 * Decodes a journal record.
 *
 * @throws MalformedError if the data is not a register record
 */
export function decodeRecord(data: Uint8Array): RegisterRecord {
  const record = parseRecord(codec.decode(data));
  if (record === undefined) throw new MalformedError('a journal record was not written by a RegisterNode');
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
): Promise<RegisterState> {
  const state = initialRegisterState(options);
  const replay = (data: Uint8Array): void => replayRegister(state, decodeRecord(data));
  const replayRecord = ({ data }: JournalRecord): void => replay(data);
  await replayGroup(journal, group, replayRecord, async (chunks) => {
    for await (const data of blocksIn(chunks, 'a checkpoint of registers')) replay(data);
  });
  if (state.reserved !== null && state.reserved.proposer !== options.id) throw notOwn(options.id);
  return state;
}

/**
 * Yields a fuzzy checkpoint: the state may change meanwhile, so each register is captured at the time of the call or
 * later. The journal keeps the records appended during the checkpoint. Replaying them never overwrites newer state.
 */
export function checkpointOf(state: RegisterState): AsyncGenerator<Uint8Array> {
  return recordChunks(encodedRecords(state));
}

function* encodedRecords(state: RegisterState): Generator<Uint8Array> {
  for (const record of recordsOf(state)) yield codec.encode(record);
}
