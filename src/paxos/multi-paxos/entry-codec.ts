import type { ByteReader, ByteWriter } from '../../core/codec/bytes.ts';
import { decodeEntryData, encodeEntryData, kindOfEntry, typeOfEntry } from '../../host/consensus/log-codec.ts';
import { compareBallots, type Ballot } from '../ballot.ts';
import type { LogEntry } from './entry.ts';

/*
 * The encoding of entries in messages and in the journal.
 *
 *   ballot:  round (float64), length of the proposer's id (one byte), the id
 *   entry:   kind, ballot if it differs from the preceding ballot, length of the data (uint32), the data
 *
 * If a ballot follows, 8 is added to the kind.
 */
const WITH_BALLOT = 8;

/** Writes a ballot. */
export function writeBallot(writer: ByteWriter, { round, proposer }: Ballot): void {
  writer.number(round);
  writer.ascii(proposer);
}

/**
 * Reads a ballot without validating it. The caller must parse the result.
 *
 * @param likelyProposer - the expected proposer; a correct guess avoids allocating a string
 */
export function readBallot(reader: ByteReader, likelyProposer = ''): Ballot {
  const round = reader.number();
  return { round, proposer: reader.ascii(likelyProposer) };
}

/** Writes an entry without its index. The ballot is left out if it equals the preceding ballot, `ballotBefore`. */
export function writeEntry(writer: ByteWriter, entry: LogEntry, ballotBefore: Ballot): void {
  const withBallot = compareBallots(entry.ballot, ballotBefore) !== 0;
  writer.byte(kindOfEntry(entry) + (withBallot ? WITH_BALLOT : 0));
  if (withBallot) writeBallot(writer, entry.ballot);
  writer.block(encodeEntryData(entry));
}

/**
 * Reads an entry without validating it. The caller must parse the result. The entry's data shares memory with the
 * input. If the ballot was left out, the entry gets the object `ballotBefore` itself.
 *
 * @throws MalformedError if the bytes are not an entry
 */
export function readEntry(reader: ByteReader, index: number, ballotBefore: Ballot): LogEntry {
  const tag = reader.byte();
  const kind = tag & ~WITH_BALLOT;
  const ballot = tag === kind ? ballotBefore : readBallot(reader, ballotBefore.proposer);
  const data = decodeEntryData(kind, reader.block());
  return { type: typeOfEntry(kind, 'membership'), index, ballot, data } as LogEntry;
}
