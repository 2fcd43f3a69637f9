import { reasonWithCauses } from '../../../core/reason.ts';
import { storableReason } from '../../../engines/sql/table.ts';
import { storableStack } from '../../engine-client/stack.ts';
import { textOfData, withoutOriginals } from '../bytes.ts';
import { recordBytes, type NewRecord, type StoredRecord } from '../engine.ts';
import type { Content, Format } from '../record.ts';

/** A record that a group stopped retrying, with its last error. */
export interface DeadLetter<Data = unknown> {
  /** The record's id. */
  readonly id: string;
  readonly key: string | null;
  /** The record's data as it was appended, or the raw text if JSON was expected and it is not JSON. */
  readonly data: Data;
  /** The record's JSON as it was written. Present only if `data` has a rounded number. */
  readonly json?: string;
  readonly headers: Readonly<Record<string, string>>;
  /** The partition that the record came from. */
  readonly partition: number;
  readonly offset: number;
  readonly attempts: number;
  /** Why the last attempt failed. */
  readonly error: string;
  /** When the group gave up on the record, in milliseconds since the Unix epoch. */
  readonly deadAt: number;
}

/** Why a record was dead-lettered. */
export interface DeadLetterCause {
  readonly attempts: number;
  readonly error: string;
  readonly stack?: string | undefined;
  /** When the record was first dead-lettered. Set only when an existing dead letter is appended again. */
  readonly deadAt?: number | undefined;
}

/** A record and its original partition. */
export interface OriginalRecord {
  readonly record: StoredRecord;
  readonly partition: number;
  /** Whether one failure makes the record a dead letter, whatever `maxAttempts` is. */
  readonly hasOneAttempt?: boolean;
}

/** A dead letter is a copy of the record under a new id. This header holds the original metadata and the failure. */
const HEADER = 'quorate-dead';

/** Marks a dead letter whose record was too large to copy. Copies of the letter keep the header. */
const OMITTED_HEADER = 'quorate-omitted';

/** Not JSON, so that a version that does not know the header fails the record instead of handling this text. */
const OMITTED_DATA = '(too large to copy; read the record at its partition and offset)';

type LetterMetadata = DeadLetterCause &
  Pick<StoredRecord, 'id' | 'offset' | 'time' | 'version'> & { readonly partition: number };

export function deadLetterCauseOf(attempts: number, thrown: unknown): DeadLetterCause {
  return { attempts, error: storableReason(reasonWithCauses(thrown)), stack: storableStack(thrown) };
}

/**
 * Builds the record to append to the dead-letter stream.
 * @param letterId - must be deterministic, so that a repeated write of the same failure is deduplicated
 */
export function encodeDeadLetter(
  letterId: string,
  { record, partition }: OriginalRecord,
  cause: DeadLetterCause,
): NewRecord {
  const { id, key, data, headers, offset, time, version } = record;
  const metadata: LetterMetadata = { ...cause, id, partition, offset, time, version };
  return { id: letterId, key, data, headers: { ...headers, [HEADER]: JSON.stringify(metadata) } };
}

/** Replaces the data and headers of a record that does not fit into a dead letter. */
export function withoutContent(original: OriginalRecord): OriginalRecord {
  return { ...original, record: { ...original.record, data: OMITTED_DATA, headers: { [OMITTED_HEADER]: '' } } };
}

export function lacksContent({ data, headers }: StoredRecord): boolean {
  return data === OMITTED_DATA && OMITTED_HEADER in headers;
}

/**
 * Extracts the original record from a dead letter. A record without our header, such as one from another program, is
 * returned unchanged.
 */
export function decodeDeadLetter(letter: StoredRecord): OriginalRecord & DeadLetterCause {
  const { [HEADER]: text = '{}', ...headers } = letter.headers;
  const metadata = JSON.parse(text) as Partial<LetterMetadata>;
  const { partition = 0, attempts = 0, error = '', stack, deadAt, ...origin } = metadata;
  return { record: { ...letter, ...origin, headers }, partition, attempts, error, stack, deadAt };
}

/** Returns the cause with which to append an unchanged copy of a dead letter. */
export function causeOfCopy(letter: StoredRecord): DeadLetterCause {
  const { attempts, error, stack, deadAt = letter.time } = decodeDeadLetter(letter);
  return { attempts, error, stack, deadAt };
}

/** The approximate size of a letter as {@link toDeadLetter} returns it. */
export function bytesWithoutStack(letter: StoredRecord): number {
  return recordBytes(letter) - (decodeDeadLetter(letter).stack?.length ?? 0);
}

export function toDeadLetter(letter: StoredRecord, format: Format): DeadLetter {
  const { record, partition, attempts, error, deadAt = letter.time } = decodeDeadLetter(letter);
  const { id, offset } = record;
  return { id, ...decodedOrText(record, format), partition, offset, attempts, error, deadAt };
}

/** Decodes a record for display. Data that the format refuses is returned as text. */
export function decodedOrText(record: NewRecord, format: Format): Content {
  try {
    return format.decode(record);
  } catch {
    return { key: record.key, data: textOfData(record.data), headers: withoutOriginals(record.headers) };
  }
}
