import { messagePackCodec } from '../../core/codec/messagepack.ts';
import { MalformedError } from '../../core/errors.ts';
import { bytes, identity, nodeId, parseKind, bool, type ParsersByType } from '../../core/fields.ts';
import type { JournalRecord } from '../../core/journal.ts';
import type { OptionGuard } from '../../host/driver/option-guard.ts';
import { parseBallot } from '../ballot.ts';
import type { PaxosRecord } from './messages.ts';

const codec = messagePackCodec();

/**
 * The fields of each record. `identity` identifies this node's journal, and `introduced` stores the journal identity
 * that another member announced.
 */
const PARSERS: ParsersByType<PaxosRecord> = {
  promised: { ballot: parseBallot },
  accepted: { ballot: parseBallot, value: bytes },
  chosen: { value: bytes },
  identity: { identity, admitted: bool },
  introduced: { member: nodeId, identity },
};

/** Encodes a record for the journal of a group. */
export function encodeRecord(group: string, record: PaxosRecord): JournalRecord {
  return { group, index: 0, data: codec.encode(record) };
}

/**
 * Decodes a journal record. The decoded value shares memory with `data`.
 *
 * @throws MalformedError if the data is not a record of single-decree Paxos
 */
export function decodeRecord({ group, data }: JournalRecord, guard?: OptionGuard): PaxosRecord {
  const decoded = codec.decode(data);
  const record = parseKind(decoded, PARSERS);
  if (record === undefined) throw new MalformedError(`group ${group} of the journal was not written by a PaxosNode`);
  guard?.replay(decoded);
  return record;
}
