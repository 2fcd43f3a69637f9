import type { ByteReader, ByteWriter } from '../../../base/codec/bytes.js';
import { decodeEntryData, encodeEntryData, kindOfEntry, typeOfEntry } from '../../consensus/log-codec.js';
import { compareBallots, type Ballot } from '../ballot.js';
import type { LogEntry } from './entry.js';

/*
 * How entries look in messages and in the journal.
 *
 *   ballot:  round (float64), length of the proposer's id (one byte), the id
 *   entry:   kind, ballot if it is another one than before, length of the data (uint32), the data
 *
 * The kind has 8 added where a ballot follows.
 */
const WITH_BALLOT = 8;

/** Writes a ballot. */
export function writeBallot(writer: ByteWriter, { round, proposer }: Ballot): void {
  writer.number(round);
  writer.ascii(proposer);
}

/**
 * Reads what should be a ballot: any number and any text, which a parser is still to check.
 *
 * @param likelyProposer - saves making a text if it is right
 */
export function readBallot(reader: ByteReader, likelyProposer = ''): Ballot {
  const round = reader.number();
  return { round, proposer: reader.ascii(likelyProposer) };
}

/** Writes an entry without its index, behind something that has `ballotBefore`. */
export function writeEntry(writer: ByteWriter, entry: LogEntry, ballotBefore: Ballot): void {
  const withBallot = compareBallots(entry.ballot, ballotBefore) !== 0;
  writer.byte(kindOfEntry(entry) + (withBallot ? WITH_BALLOT : 0));
  if (withBallot) writeBallot(writer, entry.ballot);
  writer.block(encodeEntryData(entry));
}

/**
 * Reads what should be an entry, which a parser is still to check. Its data aliases the bytes, and its ballot is the object
 * that it was given if it is the same one.
 *
 * @throws MalformedError when it is none
 */
export function readEntry(reader: ByteReader, index: number, ballotBefore: Ballot): LogEntry {
  const first = reader.byte();
  const kind = first & ~WITH_BALLOT;
  const ballot = first === kind ? ballotBefore : readBallot(reader, ballotBefore.proposer);
  const data = decodeEntryData(kind, reader.block());
  return { type: typeOfEntry(kind, 'membership'), index, ballot, data } as LogEntry;
}
