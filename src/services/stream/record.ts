import { isBytes } from '../../core/bytes.ts';
import { parseStored, validateStored } from '../../core/codec/stored-json.ts';
import { InvalidOptionError, MalformedError, QuorateError } from '../../core/errors.ts';
import { checkOptionKeys, checkRecord } from '../../core/options.ts';
import type { Warner } from '../../core/report.ts';
import { describeIssues, type StandardSchema } from '../../core/standard-schema.ts';
import { JSON_TOKENS } from '../../traffic/rpc/json.ts';
import { checkLabel, encode } from '../engine-client/strings.ts';
import { JSON_NULL, textOfData, withoutOriginals } from './bytes.ts';
import { recordBytes, type NewRecord, type StoredRecord } from './engine.ts';
import type { Position } from './position.ts';

/** A record to append. */
export interface RecordDraft<Data = unknown> {
  /**
   * The record's data, stored as JSON unless the stream has another `format`. In a compacted Kafka topic, `null` is a
   * tombstone.
   */
  readonly data: Data;
  /**
   * The record's key, up to 255 bytes. Records with the same key go to the same partition, and are handled in order.
   *
   * @defaultValue none
   */
  readonly key?: string | null | undefined;
  /**
   * The record's id, up to 255 bytes. Give one if your program may append the record again: a record with a known id is
   * dropped. Without `expected`, that holds even if its key or data differ, so give each record its own id. After
   * two minutes, a repeat must also have the same key and data; see `deduplicationWindowMs` in the stream's status.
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
  /**
   * The record's JSON as it was written. Present only if another program wrote a number that is too long for
   * JavaScript, such as a 64-bit id: `data` has that number rounded.
   */
  readonly json?: string;
  readonly headers: Readonly<Record<string, string>>;
  /** When the record was appended, in milliseconds since the Unix epoch, by the engine's clock. */
  readonly time: number;
  /** The record's number among the records of its key, from 1; `null` unless the stream is versioned. */
  readonly version: number | null;
  readonly partition: number;
  /** The record's position in its partition. Offsets grow, perhaps with gaps. */
  readonly offset: number;
  /**
   * The position from which to continue after this record. If the record came from `read`, the position covers all
   * partitions that this call reads.
   */
  readonly position: Position;
}

/** The maximum size of a record. Engines accept 16 KiB more, for the headers of traces and dead letters. */
const MAX_RECORD_BYTES = 512 * 1024;
const [MAX_HEADERS, MAX_HEADER_BYTES] = [32, 8192];

const NO_HEADERS = /* @__PURE__ */ Object.freeze({});

/** The names of headers that every engine stores. */
export const HEADER_NAME = /^(?!__proto__$)[\w.-]{1,64}$/i;

/** The part of a record that depends on the format. */
export type Content = Pick<StreamRecord, 'key' | 'data' | 'json' | 'headers'>;

/** Converts between the user's records and the strings that engines store. */
export interface Format {
  /** Whether the data of records is JSON. */
  readonly isJson?: boolean;
  /** Converts a key to the form that engines store. @throws InvalidOptionError */
  keyOf(key: string): string;
  encode(draft: RecordDraft, id: string): NewRecord;
  /** @throws SyntaxError */
  decode(record: NewRecord): Content;
}

/** How the records of a stream are read. */
export interface Decoding {
  readonly schema: StandardSchema | undefined;
  /** JSON by default. */
  readonly format?: Format;
}

export const JSON_FORMAT: Format = /* @__PURE__ */ createJsonFormat();

/** @param isTyped - whether readers get the writer's type, which no schema restores */
export function createJsonFormat(isTyped = false): Format {
  return {
    isJson: true,
    keyOf: (key) => checkLabel('key', key),
    encode({ key = null, data, headers }, id) {
      if (key === '') throw new InvalidOptionError('key', key, `a string that is not empty${COPY_HINT}`);
      const record = {
        id,
        key: key === null ? null : checkLabel('key', key),
        data: encode('the data of a record', data, MAX_RECORD_BYTES, isTyped),
        headers: headers === undefined ? NO_HEADERS : checkHeaders(headers),
      };
      return record.data === 'null' ? Object.assign(record, { [JSON_NULL]: true }) : record;
    },
    decode({ key, data, headers }) {
      const json = textOfData(data);
      const content = { key, data: parseStored(json), headers: withoutOriginals(headers) };
      return hasLongNumber(json) ? { ...content, json } : content;
    },
  };
}

const COPY_HINT = "; to copy the records of other programs, open both streams with format: 'bytes'";
const ROUNDING_WARNING =
  "a record has a number that is too long for JavaScript, so its data is rounded; parse record.json yourself, or open the stream with format: 'bytes'";

/** Warns once for each stream whose records lose digits when they are parsed. */
export function checkRounding({ json }: StreamRecord, stream: string, warner: Warner): void {
  if (json !== undefined)
    warner.warnOnce('not-encodable', `rounded ${stream}`, () => `in the stream ${stream}, ${ROUNDING_WARNING}`);
}

/** Whether JSON has a number with 16 or more digits before the point that JavaScript would write differently. */
function hasLongNumber(json: string): boolean {
  // The first pattern is a fast check for 16 consecutive digits. It spells out `\d`, because V8 scans for that form
  // faster than for `\d{16}`.
  if (!/\d\d\d\d\d\d\d\d\d{8}/.test(json) || !/(?:^|[\s:,[-])\d{16}/.test(json)) return false;
  return json.match(JSON_TOKENS)!.some((token) => /^-?\d{16}/.test(token) && String(Number(token)) !== token);
}

/**
 * Validates a user's record, and encodes it for the engine.
 * @throws InvalidOptionError; QuorateError with code `too-large` or `not-encodable`
 */
export function toNewRecord(draft: RecordDraft, newId: () => string, format = JSON_FORMAT, warner?: Warner): NewRecord {
  checkOptionKeys('a record', draft, 'data key id headers', warner);
  if (draft.data === undefined) throw new InvalidOptionError('data', undefined, 'given, as in append({ key, data })');
  const record = format.encode(draft, draft.id === undefined ? newId() : checkLabel('id', draft.id));
  const isSmall = 4 * record.data.length < MAX_RECORD_BYTES;
  if (isSmall || recordBytes(record) <= MAX_RECORD_BYTES) return record;
  const problem = `a record has ${recordBytes(record)} bytes with its id, key and headers, but the limit is ${MAX_RECORD_BYTES}`;
  throw new QuorateError('too-large', `${problem}; store its data elsewhere, and pass its name`);
}

/**
 * Validates the names, values and total size of a record's headers.
 * @throws InvalidOptionError; QuorateError with code `too-large`
 */
export function checkHeaders(headers: Readonly<Record<string, string>>): NewRecord['headers'] {
  const entries = checkRecord('headers', headers, 'an object of strings');
  for (const [name, value] of entries) {
    if (!HEADER_NAME.test(name) || /^quorate-/i.test(name))
      throw new InvalidOptionError(
        'the name of a header',
        name,
        `1 to 64 letters, digits and _ . -, not starting with quorate-${COPY_HINT}`,
      );
    if (typeof value !== 'string' || !value.isWellFormed() || value.includes('\0'))
      throw new InvalidOptionError(`headers.${name}`, value, 'a string without NUL or lone surrogates');
  }
  return checkHeaderSize(Object.fromEntries(entries));
}

/**
 * Checks the limits on the number and total size of headers.
 * @throws QuorateError with code `too-large`
 */
export function checkHeaderSize(headers: NewRecord['headers']): NewRecord['headers'] {
  const count = Object.keys(headers).length;
  const bytes = recordBytes({ id: '', key: null, data: '', headers });
  if (count <= MAX_HEADERS && bytes <= MAX_HEADER_BYTES) return headers;
  const limit = `the limit is ${MAX_HEADERS} headers or ${MAX_HEADER_BYTES} bytes`;
  throw new QuorateError(
    'too-large',
    `a record has ${count} headers of ${bytes} bytes, but ${limit}; move some into data`,
  );
}

/**
 * Decodes a stored record into the form that readers receive.
 * @param prefix - the result of `positionPrefix`
 * @throws MalformedError if another program wrote data that is not JSON
 */
export function toRecord(stored: StoredRecord, partition: number, prefix: string, format = JSON_FORMAT): StreamRecord {
  const { id, time, version, offset } = stored;
  const position = prefix + (offset + 1);
  try {
    const { key, data, json, headers } = format.decode(stored);
    const record = { id, key, data, headers, time, version, partition, offset, position };
    return json === undefined ? record : { ...record, json };
  } catch (cause) {
    const message = `the data at offset ${offset} of partition ${partition} is not JSON; open the stream with format: 'bytes', or to skip it, read from position ${position}`;
    throw new MalformedError(message, { cause });
  }
}

/**
 * Parses data with a schema.
 * @param label - names the record in the error
 * @throws QuorateError with code `invalid-input`
 */
export async function parseData(schema: StandardSchema, data: unknown, label: string): Promise<unknown> {
  const result = await validateStored(schema, data);
  if (result.issues === undefined) return result.value;
  throw new QuorateError(
    'invalid-input',
    `the data of ${label}, read as ${isBytes(data) ? 'bytes' : 'JSON'}, fails the schema: ${describeIssues(result.issues)}`,
  );
}

/** Returns the record with its data parsed by a schema. @throws QuorateError with code `invalid-input` */
export async function parseRecord(schema: StandardSchema, record: StreamRecord): Promise<StreamRecord> {
  return { ...record, data: await parseData(schema, record.data, `the record before ${record.position}`) };
}
