import type { Codec } from '../../core/codec.ts';
import type { ByteReader, ByteWriter } from '../../core/codec/bytes.ts';
import { MalformedError } from '../../core/errors.ts';
import {
  decodeEntryData,
  encodeEntryData,
  kindOfEntry,
  LogCodec,
  typeOfEntry,
} from '../../host/consensus/log-codec.ts';
import type { AppendEntries, AppendEntriesReply, LeaderLogMessage } from './messages.ts';

/*
 * The messages that replicate entries have their own binary format. Numbers are float64, big endian, so that decoding
 * needs no checks beyond those of `parseMessage`.
 *
 *   append:    1, term, prevLogIndex, prevLogTerm, leaderCommit, round, and the entries up to the end
 *   entry:     kind, term if it differs from the previous entry's, length (uint32), that many bytes
 *   accepted:  2, term, matchIndex, round
 *   rejected:  3, term, prevLogIndex, conflictTerm, conflictIndex, round
 *
 * An entry's index is the previous index plus 1. If a term follows the kind, 8 is added to the kind.
 */
const APPEND = 1;
const ACCEPTED = 2;
const REJECTED = 3;

const WITH_TERM = 8;

/**
 * Creates the codec for a log's channel. Appends and their replies use the binary format above, which copies each entry
 * once and adds a few bytes to it. All other messages use MessagePack. So does a reply with `appliedIndex`,
 * which has no place in the binary format.
 */
export function leaderLogCodec(): Codec {
  return new LogCodec<LeaderLogMessage>(writeMessage, readMessage);
}

function writeMessage(writer: ByteWriter, message: LeaderLogMessage): boolean {
  if (message.type === 'appendEntries') writeAppend(writer, message);
  else if (message.type === 'appendEntriesReply' && (!message.success || message.appliedIndex === undefined))
    writeReply(writer, message);
  else return false;
  return true;
}

function readMessage(reader: ByteReader, kind: number): unknown {
  if (kind === APPEND) return readAppend(reader);
  if (kind === ACCEPTED) return readAccepted(reader);
  if (kind === REJECTED) return readRejected(reader);
  throw new MalformedError(`a message of a log cannot begin with byte ${kind}`);
}

function writeAppend(writer: ByteWriter, append: AppendEntries): void {
  const { term, prevLogIndex, prevLogTerm, entries, leaderCommit, round } = append;
  writer.byte(APPEND);
  writer.number(term);
  writer.number(prevLogIndex);
  writer.number(prevLogTerm);
  writer.number(leaderCommit);
  writer.number(round);
  let previousTerm = prevLogTerm;
  for (let i = 0; i < entries.length; i++) {
    const entry = entries[i]!;
    writer.byte(kindOfEntry(entry) + (entry.term === previousTerm ? 0 : WITH_TERM));
    if (entry.term !== previousTerm) writer.number(entry.term);
    writer.block(encodeEntryData(entry));
    previousTerm = entry.term;
  }
}

function writeReply(writer: ByteWriter, reply: AppendEntriesReply): void {
  writer.byte(reply.success ? ACCEPTED : REJECTED);
  writer.number(reply.term);
  if (reply.success) {
    writer.number(reply.matchIndex);
  } else {
    writer.number(reply.prevLogIndex);
    writer.number(reply.conflictTerm);
    writer.number(reply.conflictIndex);
  }
  writer.number(reply.round);
}

function readAppend(reader: ByteReader): unknown {
  const term = reader.number();
  const prevLogIndex = reader.number();
  const prevLogTerm = reader.number();
  const leaderCommit = reader.number();
  const round = reader.number();
  const entries: unknown[] = [];
  let previousTerm = prevLogTerm;
  for (let index = prevLogIndex + 1; reader.left > 0; index++) {
    const tag = reader.byte();
    const kind = tag & ~WITH_TERM;
    if (tag !== kind) previousTerm = reader.number();
    const data = decodeEntryData(kind, reader.block());
    entries.push({ type: typeOfEntry(kind, 'configuration'), index, term: previousTerm, data });
  }
  return { type: 'appendEntries', term, prevLogIndex, prevLogTerm, entries, leaderCommit, round };
}

function readAccepted(reader: ByteReader): unknown {
  const term = reader.number();
  const matchIndex = reader.number();
  const round = reader.number();
  reader.end();
  return { type: 'appendEntriesReply', success: true, term, matchIndex, round };
}

function readRejected(reader: ByteReader): unknown {
  const term = reader.number();
  const prevLogIndex = reader.number();
  const conflictTerm = reader.number();
  const conflictIndex = reader.number();
  const round = reader.number();
  reader.end();
  return { type: 'appendEntriesReply', success: false, term, prevLogIndex, conflictTerm, conflictIndex, round };
}
