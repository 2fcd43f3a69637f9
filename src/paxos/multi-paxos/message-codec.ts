import type { Codec } from '../../core/codec.ts';
import type { ByteReader, ByteWriter } from '../../core/codec/bytes.ts';
import { MalformedError } from '../../core/errors.ts';
import { LogCodec } from '../../host/consensus/log-codec.ts';
import type { Ballot } from '../ballot.ts';
import { readBallot, readEntry, writeBallot, writeEntry } from './entry-codec.ts';
import type { LogEntry } from './entry.ts';
import type { Accept, Accepted, MultiPaxosMessage } from './messages.ts';

/*
 * Phase 2 messages have their own binary format. Numbers are float64, big endian, so that decoding needs no checks
 * beyond those of `parseMultiPaxosMessage`.
 *
 *   accept:    1, ballot, chosenIndex, round, index of the first entry or 0, and the entries up to the end
 *   accepted:  2, ballot, acceptedIndex, round
 */
const ACCEPT = 1;
const ACCEPTED = 2;

/**
 * The codec for Multi-Paxos messages: entries are copied once and cost a few bytes each. It reads messages in
 * plain MessagePack too. Pass it to a custom transport that does its own encoding.
 *
 * @returns a codec whose `encode` throws `NotEncodableError` for a value that is not a message, and whose `decode`
 * throws {@link MalformedError}; the decoded value is not validated
 * @group Inner
 */
export function multiPaxosCodec(): Codec {
  let proposer = ''; // the last proposer read, which the next message usually repeats
  return new LogCodec<MultiPaxosMessage>(writeMessage, (reader, kind) => {
    if (kind !== ACCEPT && kind !== ACCEPTED) {
      throw new MalformedError(`a message of Multi-Paxos cannot begin with byte ${kind}`);
    }
    const ballot = readBallot(reader, proposer);
    proposer = ballot.proposer;
    return kind === ACCEPT ? readAccept(reader, ballot) : readAccepted(reader, ballot);
  });
}

function writeMessage(writer: ByteWriter, message: MultiPaxosMessage): boolean {
  if (message.type === 'accept' && message.origin === undefined) writeAccept(writer, message);
  else if (message.type === 'accepted') writeAccepted(writer, message);
  else return false;
  return true;
}

function writeAccept(writer: ByteWriter, { ballot, entries, chosenIndex, round }: Accept): void {
  writer.byte(ACCEPT);
  writeBallot(writer, ballot);
  writer.number(chosenIndex);
  writer.number(round);
  writer.number(entries[0]?.index ?? 0);
  let ballotBefore = ballot;
  for (let i = 0; i < entries.length; i++) {
    writeEntry(writer, entries[i]!, ballotBefore);
    ballotBefore = entries[i]!.ballot;
  }
}

function writeAccepted(writer: ByteWriter, { ballot, acceptedIndex, round }: Accepted): void {
  writer.byte(ACCEPTED);
  writeBallot(writer, ballot);
  writer.number(acceptedIndex);
  writer.number(round);
}

function readAccept(reader: ByteReader, ballot: Ballot): unknown {
  const chosenIndex = reader.number();
  const round = reader.number();
  const entries: LogEntry[] = [];
  let ballotBefore = ballot;
  for (let index = reader.number(); reader.left > 0; index++) {
    const entry = readEntry(reader, index, ballotBefore);
    entries.push(entry);
    ballotBefore = entry.ballot;
  }
  return { type: 'accept', ballot, entries, chosenIndex, round };
}

function readAccepted(reader: ByteReader, ballot: Ballot): unknown {
  const acceptedIndex = reader.number();
  const round = reader.number();
  reader.end();
  return { type: 'accepted', ballot, acceptedIndex, round };
}
