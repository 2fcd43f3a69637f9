import { allocateBytes } from '../../core/bytes.ts';
import type { Codec } from '../../core/codec.ts';
import { messagePackCodec } from '../../core/codec/messagepack.ts';
import { MalformedError } from '../../core/errors.ts';
import { count, parseFields } from '../../core/fields.ts';
import type { JournalRecord } from '../../core/journal.ts';
import { isNodeId } from '../../core/node-id.ts';
import { isIdentity } from '../../core/parsing.ts';
import { parseHistoryField } from '../../host/consensus/history.ts';
import { decodeEntryData, encodeEntryData, kindOfEntry, typeOfEntry } from '../../host/consensus/log-codec.ts';
import { PROTOCOLS, type ProtocolName } from '../../host/consensus/protocol-names.ts';
import { HeaderCodec } from '../../host/log/snapshot-header.ts';
import { isEntry, type Entry, type LeaderLogRecord } from './entry.ts';
import { parseConfiguration } from './parse.ts';
import type { SnapshotHeader } from './state.ts';

/*
 * The binary format of the log's journal records. A record has one byte for its kind, eight bytes for its term (a
 * float64, big endian), and a body. The body is the raw payload for a command, empty for a no-op, and MessagePack for
 * other records. The upper four bits of the kind are the protocol's number, so that no protocol runs on another
 * protocol's journal.
 */
const HEADER_BYTES = 9;
const HARD_STATE = 0; // kinds 1 to 3 are log entries
/** The kind of record that stores this journal's own identity. */
const IDENTITY = 4;
/** The kind of record that stores the journal identity that another member announced in its introduction. */
const INTRODUCED = 5;
const KINDS_PER_PROTOCOL = 16;

const codec: Codec = messagePackCodec();

/** Encodes a record for a group of the journal. */
export function encodeRecord(group: string, record: LeaderLogRecord, protocol?: ProtocolName): JournalRecord {
  return encodeRecords(group, [record], protocol)[0]!;
}

/** Encodes several records into one shared buffer, which costs a quarter as much as a buffer for each record. */
export function encodeRecords(
  group: string,
  records: readonly LeaderLogRecord[],
  protocol: ProtocolName = 'Raft',
): JournalRecord[] {
  const protocolBits = KINDS_PER_PROTOCOL * PROTOCOLS.indexOf(protocol);
  const bodies = records.map(bodyOf);
  let length = 0;
  for (const body of bodies) length += HEADER_BYTES + body.length;
  const bytes = allocateBytes(length);
  const view = new DataView(bytes.buffer, bytes.byteOffset, length);
  let start = 0;
  return records.map((record, i) => {
    const body = bodies[i]!;
    const end = start + HEADER_BYTES + body.length;
    bytes[start] = protocolBits + kindOf(record);
    view.setFloat64(start + 1, 'term' in record ? record.term : 0);
    bytes.set(body, start + HEADER_BYTES);
    const data = bytes.subarray(start, end);
    start = end;
    return { group, index: isEntry(record) ? record.index : 0, data };
  });
}

function kindOf(record: LeaderLogRecord): number {
  if (isEntry(record)) return kindOfEntry(record);
  if (record.type === 'hardState') return HARD_STATE;
  return record.type === 'identity' ? IDENTITY : INTRODUCED;
}

function bodyOf(record: LeaderLogRecord): Uint8Array {
  if (isEntry(record)) return encodeEntryData(record);
  if (record.type === 'hardState') return codec.encode(record.votedFor);
  const { identity } = record;
  if (record.type === 'introduced') return codec.encode([record.member, identity]);
  return codec.encode([identity, record.admitted, record.introduced, ...(record.restored ? [true] : [])]);
}

/**
 * Decodes a journal record. A command's payload aliases the record's bytes.
 *
 * @throws MalformedError if the bytes are not a record that this version knows
 */
export function decodeRecord({ index, data }: JournalRecord): LeaderLogRecord {
  if (data.length < HEADER_BYTES) throw malformedError(index, 'it is too short');
  const term = new DataView(data.buffer, data.byteOffset, data.length).getFloat64(1);
  if (!Number.isSafeInteger(term) || term < 0) throw malformedError(index, `its term is ${term}`);
  if (data[0]! >= KINDS_PER_PROTOCOL * PROTOCOLS.length) throw malformedError(index, `its kind is ${data[0]}`);
  const kind = data[0]! % KINDS_PER_PROTOCOL;
  const body = data.subarray(HEADER_BYTES);
  if (index > 0) return entryOf(kind, index, term, body);
  if (kind === HARD_STATE) return { type: 'hardState', term, votedFor: decodeVote(body) };
  if (kind === IDENTITY) return decodeIdentity(codec.decode(body));
  if (kind === INTRODUCED) return decodeIntroduced(codec.decode(body));
  throw malformedError(index, `its kind is ${kind}`);
}

/** The protocol that wrote a record. The record must be valid. */
export function protocolOf({ data }: JournalRecord): ProtocolName {
  return PROTOCOLS[Math.floor(data[0]! / KINDS_PER_PROTOCOL)]!;
}

function entryOf(kind: number, index: number, term: number, body: Uint8Array): Entry {
  const type = typeOfEntry(kind, 'configuration');
  const value = decodeEntryData(kind, body);
  const data = type === 'configuration' ? parseConfiguration(value) : value;
  if (data === undefined) throw malformedError(index, 'it is not a configuration');
  return { type, index, term, data } as Entry;
}

/** Decodes a journal record that must be a log entry. */
export function decodeEntry(record: JournalRecord): Entry {
  const decoded = decodeRecord(record);
  if (!isEntry(decoded)) throw malformedError(record.index, 'it is not a log entry');
  return decoded;
}

function decodeVote(body: Uint8Array): string | null {
  const votedFor = codec.decode(body);
  if (votedFor === null || isNodeId(votedFor)) return votedFor;
  throw malformedError(0, 'its vote is not a node id');
}

function decodeIdentity(value: unknown): LeaderLogRecord {
  const [identity, admitted, introduced, restored] = Array.isArray(value) ? (value as unknown[]) : [];
  if (isIdentity(identity) && typeof admitted === 'boolean' && typeof introduced === 'boolean') {
    return { type: 'identity', identity, admitted, introduced, ...(restored === true && { restored }) };
  }
  throw malformedError(0, 'it is not the identity of a journal');
}

function decodeIntroduced(value: unknown): LeaderLogRecord {
  const [member, identity] = Array.isArray(value) ? (value as unknown[]) : [];
  if (isNodeId(member) && isIdentity(identity)) return { type: 'introduced', member, identity };
  throw malformedError(0, 'it is not an introduction');
}

function malformedError(index: number, reason: string): MalformedError {
  return new MalformedError(
    `journal record with index ${index} was not written by Raft, Zab or primary-backup: ${reason}`,
  );
}

/** The codec of the header at the start of a checkpoint. */
export const snapshotHeader: HeaderCodec<SnapshotHeader> = /* @__PURE__ */ new HeaderCodec('Raft', (value) => {
  const header = parseFields<Omit<SnapshotHeader, 'history'>>(value, {
    index: count,
    term: count,
    configuration: parseConfiguration,
  });
  return header !== undefined && header.index > 0 ? { ...header, ...parseHistoryField(value) } : undefined;
});
