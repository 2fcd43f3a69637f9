import { copyBytes } from '../../core/bytes.ts';
import { ByteReader, ByteWriter } from '../../core/codec/bytes.ts';
import { messagePackCodec } from '../../core/codec/messagepack.ts';
import { MalformedError } from '../../core/errors.ts';
import { count, identity, nodeId, parseFields, parseKind, bool, type ParsersByType } from '../../core/fields.ts';
import type { JournalRecord } from '../../core/journal.ts';
import { isCount } from '../../core/parsing.ts';
import { parseHistoryField } from '../../host/consensus/history.ts';
import { parseMembership } from '../../host/log/membership.ts';
import { HeaderCodec } from '../../host/log/snapshot-header.ts';
import { parseBallotOrNone } from '../ballot.ts';
import type { SnapshotHeader } from './commands.ts';
import { readBallot, readEntry, writeBallot, writeEntry } from './entry-codec.ts';
import type { LogEntry, MultiPaxosRecord, VoteRecord } from './entry.ts';
import { parseVote, logIndex } from './parse.ts';

/*
 * Nearly all records are votes, so votes have their own binary format. A vote's number is its index in the journal.
 * All other records are MessagePack maps, whose first byte is 0x80 or higher.
 *
 *   vote:  1, ballot, chosenIndex (float64), index of the entry (float64), the entry
 */
const VOTE = 1;

/**
 * The fields of the other records. `founding` bootstraps the cluster, `introduced` marks that the other members have
 * confirmed this journal's identity, and `acquaintance` stores another member's journal identity. `begun` is the
 * highest ballot that this node has started.
 */
const PARSERS: ParsersByType<Exclude<MultiPaxosRecord, VoteRecord>> = {
  ballots: { promised: parseBallotOrNone, begun: parseBallotOrNone, chosenIndex: count },
  founding: { membership: parseMembership, identity, admitted: bool },
  introduced: {},
  acquaintance: { member: nodeId, identity },
};

const codec = messagePackCodec();
const writer = new ByteWriter();

/** Encodes records for the journal of a group. All votes are copied into one shared buffer. */
export function encodeRecords(group: string, records: readonly MultiPaxosRecord[]): JournalRecord[] {
  writer.begin();
  const ends = records.map((record) => {
    if (record.type === 'vote') writeVote(record);
    return writer.length;
  });
  const votes = copyBytes(writer.written());
  return records.map((record, i): JournalRecord => {
    if (record.type !== 'vote') return { group, index: 0, data: codec.encode(record) };
    return { group, index: record.number, data: votes.subarray(ends[i - 1] ?? 0, ends[i]) };
  });
}

function writeVote({ ballot, chosenIndex, entry }: VoteRecord): void {
  writer.byte(VOTE);
  writeBallot(writer, ballot);
  writer.number(chosenIndex);
  writer.number(entry.index);
  writeEntry(writer, entry, ballot);
}

/**
 * Decodes a journal record. A command's payload shares memory with `data`.
 *
 * @param onMetadata - gets each record other than a vote, with the fields that the parser drops
 * @throws MalformedError if the data is not a record that this version knows
 */
export function decodeRecord(
  { index, data }: JournalRecord,
  onMetadata?: (decoded: unknown) => void,
): MultiPaxosRecord {
  const decoded = index > 0 ? undefined : codec.decode(data);
  const record = index > 0 ? readVote(index, data) : parseKind(decoded, PARSERS);
  if (record === undefined)
    throw new MalformedError(`journal record with index ${index} was not written by Multi-Paxos`);
  if (index === 0) onMetadata?.(decoded);
  return record;
}

/** Decodes a vote record from the journal, and returns its entry. */
export function decodeEntry(record: JournalRecord): LogEntry {
  const decoded = decodeRecord(record);
  if (decoded.type === 'vote') return decoded.entry;
  throw new MalformedError(`journal record with index ${record.index} is not a vote`);
}

function readVote(number: number, data: Uint8Array): VoteRecord | undefined {
  const reader = new ByteReader(data);
  if (reader.byte() !== VOTE) return undefined;
  const ballot = readBallot(reader);
  const chosenIndex = reader.number();
  const vote = parseVote({ ballot, entry: readEntry(reader, reader.number(), ballot) });
  reader.end();
  if (vote === undefined || !isCount(chosenIndex)) return undefined;
  return { type: 'vote', number, ballot: vote.ballot, entry: vote.entry, chosenIndex };
}

/** The codec of the header at the start of a checkpoint. */
export const snapshotHeader: HeaderCodec<SnapshotHeader> = /* @__PURE__ */ new HeaderCodec('Multi-Paxos', (value) => {
  const fields = { index: logIndex, firstIndex: logIndex, voteCount: count, membership: parseMembership };
  const header = parseFields<Omit<SnapshotHeader, 'history'>>(value, fields);
  return header !== undefined && header.firstIndex <= header.index + 1
    ? { ...header, ...parseHistoryField(value) }
    : undefined;
});
