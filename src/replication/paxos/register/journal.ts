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
 * A record is a MessagePack value. A checkpoint has the records that lead to the state as it is then, each behind its length
 * in four bytes.
 */
const codec = messagePackCodec();

/** The bytes of records, as they go into the journal of a group. */
export function encodeRecords(group: string, records: readonly RegisterRecord[]): JournalRecord[] {
  return records.map((record) => ({ group, index: 0, data: codec.encode(record) }));
}

/**
 * The record of bytes from a journal.
 *
 * @throws MalformedError when they are none
 */
export function decodeRecord(data: Uint8Array): RegisterRecord {
  const record = parseRecord(codec.decode(data));
  if (record === undefined) throw new MalformedError('a journal record was not written by a RegisterNode');
  return record;
}

/**
 * Brings the state back that a group of a journal holds.
 *
 * @throws MalformedError when it holds what registers did not write
 * @throws QuorateError with code `journal-mismatch` when another member wrote the journal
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
 * A checkpoint of a state, which may change meanwhile: what it says of a register is as old as the call, or newer. Records
 * that are appended during the checkpoint are kept behind it, and change nothing that is newer than they are.
 */
export function checkpointOf(state: RegisterState): AsyncGenerator<Uint8Array> {
  return recordChunks(encodedRecords(state));
}

function* encodedRecords(state: RegisterState): Generator<Uint8Array> {
  for (const record of recordsOf(state)) yield codec.encode(record);
}
