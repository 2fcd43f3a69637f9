import { messagePackCodec } from '../../../base/codec/messagepack.js';
import { MalformedError } from '../../../base/core/errors.js';
import type { JournalRecord } from '../../../base/core/journal.js';
import type { MemberListCheck } from '../../../io/driver/member-list-check.js';
import { bytes, identity, nodeId, parseKind, truth, type Kinds } from '../../consensus/fields.js';
import { parseBallot } from '../ballot.js';
import type { PaxosRecord } from './messages.js';

const codec = messagePackCodec();

const KINDS: Kinds<PaxosRecord> = {
  promised: { ballot: parseBallot },
  accepted: { ballot: parseBallot, value: bytes },
  chosen: { value: bytes },
  identity: { identity, admitted: truth },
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
export function decodeRecord({ group, data }: JournalRecord, list?: MemberListCheck): PaxosRecord {
  const decoded = codec.decode(data);
  const record = parseKind(decoded, KINDS);
  if (record === undefined) throw new MalformedError(`group ${group} of the journal was not written by a PaxosNode`);
  list?.compare(decoded);
  return record;
}
