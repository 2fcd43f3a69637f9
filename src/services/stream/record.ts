import { isWellFormed } from '../../base/codec/utf8.js';
import { InvalidOptionError, MalformedError, QuorateError } from '../../base/core/errors.js';
import { checkOptionKeys, checkOptions, checkRecord } from '../../base/core/options.js';
import { describeIssues, type StandardSchema } from '../../base/core/standard-schema.js';
import { checkLabel, encode } from '../engine-client/texts.js';
import { recordBytes, type NewRecord, type StoredRecord } from './engine.js';
import type { Position } from './position.js';

/** A record to append. */
export interface RecordDraft<Data = unknown> {
  /** The record's data, stored as JSON. */
  readonly data: Data;
  /**
   * The record's key, up to 255 bytes. Records with the same key go to the same partition, and are handled in order.
   *
   * @defaultValue none
   */
  readonly key?: string | null | undefined;
  /**
   * The record's id, up to 255 bytes. Give one if your program may append the record again: a record with a known id is
   * dropped.
   *
   * @defaultValue a new id
   */
  readonly id?: string | undefined;
  /**
   * The record's headers: up to 32 string values, at most 8 KiB in total. Header names consist of letters, digits and
   * `_.-`.
   *
   * @defaultValue none
   */
  readonly headers?: Readonly<Record<string, string>> | undefined;
}

/** A record of a stream. */
export interface StreamRecord<Data = unknown> {
  readonly id: string;
  readonly key: string | null;
  readonly data: Data;
  readonly headers: Readonly<Record<string, string>>;
  /** When the record was appended, in milliseconds since the Unix epoch, by the clock of the engine. */
  readonly time: number;
  /** The record's number among the records of its key, from 1; `null` unless the stream is versioned. */
  readonly version: number | null;
  readonly partition: number;
  /** The record's place in its partition. Offsets grow, perhaps with gaps. */
  readonly offset: number;
  /**
   * The position from which to continue after this record. If the record came from `read`, the position covers all
   * partitions that this call reads.
   */
  readonly position: Position;
}

/** Engines hold 16 KiB more, for the headers of traces and dead letters. */
const MAX_RECORD_BYTES = 512 * 1024;
const [MAX_HEADERS, MAX_HEADER_BYTES] = [32, 8192];

const NO_HEADERS = /* @__PURE__ */ Object.freeze({});

/** @throws InvalidOptionError; QuorateError with code `too-large` or `not-encodable` */
export function toNewRecord(draft: RecordDraft, newId: () => string): NewRecord {
  checkOptionKeys('append', checkOptions('record', draft, 'an object with data'), 'data key id headers');
  if (draft.data === undefined) throw new InvalidOptionError('data', undefined, 'given, as in append({ key, data })');
  const record = {
    id: draft.id === undefined ? newId() : checkLabel('id', draft.id),
    key: draft.key === undefined || draft.key === null ? null : checkLabel('key', draft.key),
    data: encode('the data of a record', draft.data, MAX_RECORD_BYTES),
    headers: draft.headers === undefined ? NO_HEADERS : checkHeaders(draft.headers),
  };
  const isSmall = 4 * record.data.length < MAX_RECORD_BYTES;
  if (isSmall || recordBytes(record) <= MAX_RECORD_BYTES) return record;
  const what = `a record has ${recordBytes(record)} bytes with its id, key and headers, but the limit is ${MAX_RECORD_BYTES}`;
  throw new QuorateError('too-large', `${what}; store its data elsewhere, and pass its name`);
}

/** @throws InvalidOptionError; QuorateError with code `too-large` */
export function checkHeaders(given: Readonly<Record<string, string>>): NewRecord['headers'] {
  const entries = checkRecord('headers', given, 'an object of strings');
  for (const [name, value] of entries) {
    if (!/^(?!quorate-|__proto__$)[\w.-]{1,64}$/i.test(name))
      throw new InvalidOptionError(
        'the name of a header',
        name,
        '1 to 64 letters, digits and _ . -, not starting with quorate-',
      );
    if (typeof value !== 'string' || !isWellFormed(value) || value.includes('\0'))
      throw new InvalidOptionError(`headers.${name}`, value, 'a string without NUL or lone surrogates');
  }
  const headers = Object.fromEntries(entries);
  const bytes = recordBytes({ id: '', key: null, data: '', headers });
  if (entries.length <= MAX_HEADERS && bytes <= MAX_HEADER_BYTES) return headers;
  const limit = `the limit is ${MAX_HEADERS} headers or ${MAX_HEADER_BYTES} bytes`;
  throw new QuorateError(
    'too-large',
    `a record has ${entries.length} headers of ${bytes} bytes, but ${limit}; move some into data`,
  );
}

/** @param head - of `positionHead` @throws MalformedError for data that another program wrote */
export function toRecord(stored: StoredRecord, partition: number, head: string): StreamRecord {
  const { id, key, headers, time, version, offset } = stored;
  const position = head + (offset + 1);
  try {
    return { id, key, data: JSON.parse(stored.data), headers, time, version, partition, offset, position };
  } catch (cause) {
    const message = `the data at offset ${offset} of partition ${partition} is not JSON; to skip it, read from position ${position}`;
    throw new MalformedError(message, { cause });
  }
}

/** What a schema makes of data. @param which - names the record @throws QuorateError with code `invalid-input` */
export async function parseData(schema: StandardSchema, data: unknown, which: string): Promise<unknown> {
  const result = await schema['~standard'].validate(data);
  if (result.issues === undefined) return result.value;
  throw new QuorateError(
    'invalid-input',
    `the data of ${which}, read as JSON, fails the schema: ${describeIssues(result.issues)}`,
  );
}

/** A record with what a schema makes of its data. @throws QuorateError with code `invalid-input` */
export async function parseRecord(schema: StandardSchema, record: StreamRecord): Promise<StreamRecord> {
  return { ...record, data: await parseData(schema, record.data, `the record before ${record.position}`) };
}
