/**
 * Encodes stream records as JetStream messages, and back. In an unversioned stream each record is one message. In a
 * versioned stream each key has its own subject, and a message holds one or more records and points to the key's
 * previous message.
 */
import { tryOrUndefined } from '../../../core/callback-results.ts';
import { encoder } from '../../../core/utf8.ts';
import { decoder } from '../../coordination/entry.ts';
import { decodeKey } from '../../coordination/nats/keys.ts';
import { escapeValues, toData, unescapeValue, withOriginals, type EscapedHeader } from '../bytes.ts';
import { MAX_RECORDS, type NewRecord, type StoredRecord } from '../engine.ts';

type Header = readonly [name: string, value: string];

/** A message to publish. */
export interface MessageDraft {
  readonly subject: string;
  readonly headers: readonly Header[];
  readonly payload: Uint8Array;
}

/** A stored JetStream message. */
export interface Message {
  readonly subject: string;
  readonly sequence: number;
  readonly time: number;
  /** A header that is repeated has one line for each value. */
  readonly headers: ReadonlyMap<string, string>;
  readonly payload: Uint8Array;
}

/** The last message of a key in a versioned stream; zeros for a new key. */
export interface Head {
  readonly sequence: number;
  readonly version: number;
}

const ID = 'Nats-Msg-Id';
const RECORD_ID = 'Quorate-Id';
const KEY = 'Quorate-Key';
const VERSION = 'Quorate-Version';
const PREVIOUS = 'Quorate-Previous';
const COUNT = 'Quorate-Records';
const ERASED = 'Quorate-Erased';
/** NATS has no tombstones, so the payload `null` stands for no value, unless the message has this header. */
const LITERAL = 'Quorate-Literal';
const LITERAL_NULL = 'base64:bnVsbA==';

/**
 * The number of offsets reserved for each JetStream message of a versioned stream. One message can hold several
 * records, which get the last offsets of its range.
 */
export const VERSIONED_STRIDE = MAX_RECORDS;

/**
 * Header values that must be quoted: NATS 2.9 matches its own header names even inside a value, and clients trim
 * whitespace.
 */
const NEEDS_QUOTES = /^$|^["\s]|\s$|[\r\n]|Nats-/;

function quote(text: string): string {
  return NEEDS_QUOTES.test(text) ? JSON.stringify(text).replaceAll('Nats-', 'Nats\\u002d') : text;
}

/** The first value of a header. */
function unquote(lines: string): string {
  const value = lines.includes('\n') ? lines.split('\n')[0]! : lines;
  // Another client's value may not be JSON.
  return tryOrUndefined(() => (value.startsWith('"') ? (JSON.parse(value) as string) : value)) ?? value;
}

const RESERVED = /Nats-|^Quorate-/;

function headersOf({ headers, data }: NewRecord): Header[] {
  const userHeaders = Object.entries(headers).map(([name, value]): Header => [
    RESERVED.test(name) ? name.replaceAll('-', '~') : name,
    quote(value),
  ]);
  return data === LITERAL_NULL ? [...userHeaders, [LITERAL, 'true']] : userHeaders;
}

function payloadOf({ data }: NewRecord): Uint8Array {
  const value = unescapeValue(data);
  return typeof value === 'string' ? encoder.encode(value) : value;
}

/** Encodes a record of an unversioned stream as a message. */
export function plainDraft(subject: string, record: NewRecord): MessageDraft {
  const headers: Header[] = [[ID, quote(record.id)], ...headersOf(record)];
  if (record.key !== null) headers.push([KEY, quote(record.key)]);
  return { subject, headers, payload: payloadOf(record) };
}

/** Returns the header that makes JetStream store a message only directly after the given message. */
export function expectedLastIdHeader({ headers }: MessageDraft): Header {
  return ['Nats-Expected-Last-Msg-Id', headers[0]![1]];
}

/** The position of a key's next message: directly after the key's last message. Only one message may take it. */
export interface Slot {
  readonly subject: string;
  /** The sequence of the key's last message; 0 if there is none. */
  readonly previous: number;
  readonly isReplicated: boolean;
}

/**
 * Returns the headers that make a publish a compare-and-swap on the key's last message. With replicas, NATS before
 * 2.9.21 may accept several concurrent messages that expect the same sequence, but never two with the same message id.
 * So there the message id is derived from the expected sequence, and the record's id goes into a separate header.
 */
function slotHeaders({ subject, previous, isReplicated }: Slot, id: string | null): Header[] {
  const headers: Header[] = [];
  if (isReplicated) headers.push([ID, quote(previous > 0 ? `after ${previous}` : `first ${subject}`)]);
  if (id !== null) headers.push([isReplicated ? RECORD_ID : ID, quote(id)]);
  return [...headers, ['Nats-Expected-Last-Subject-Sequence', String(previous)]];
}

/** Encodes records of one key as a single message. @param version - the key's version before this message */
export function versionedDraft(slot: Slot, records: readonly NewRecord[], version: number): MessageDraft {
  const { subject, previous } = slot;
  const first = records[0]!;
  const headers = slotHeaders(slot, first.id);
  headers.push([PREVIOUS, String(previous)], [VERSION, String(version + records.length)]);
  if (records.length === 1) return { subject, headers: [...headers, ...headersOf(first)], payload: payloadOf(first) };
  const fields = records.flatMap(({ id, data, headers }) => {
    const entries = Object.entries(headers);
    return [entries.length, id, data, ...entries.flat()];
  });
  headers.push([COUNT, String(records.length)]);
  return { subject, headers, payload: encoder.encode(fields.join('\0')) };
}

/** Whether JetStream deduplicates a message by its slot, rather than by the id of its first record. */
export function hasSlotId({ headers }: MessageDraft): boolean {
  return headers.some(([name]) => name === RECORD_ID);
}

/** Builds the marker that becomes the last message of an erased key. */
export function erasedDraft(slot: Slot): MessageDraft {
  return { subject: slot.subject, headers: [...slotHeaders(slot, null), [ERASED, 'true']], payload: new Uint8Array() };
}

export function isErased(message: Message | null): boolean {
  return message?.headers.has(ERASED) ?? false;
}

/** The version of the last record of a message; `null` if it has none. */
export function versionOf({ headers }: Message): number | null {
  return Number(headers.get(VERSION)) || null;
}

/** The sequence of the key's previous message; 0 if there is none. */
export function previousOf({ headers }: Message): number {
  return Number(headers.get(PREVIOUS)) || 0;
}

/** How many bytes headers take in a message. */
export function headerBytes(headers: readonly Header[]): number {
  return (
    encoder.encode(headers.map((header) => `${header.join(': ')}\r\n`).join('')).length + 'NATS/1.0\r\n\r\n'.length
  );
}

type Content = Omit<NewRecord, 'key'>;

function contentOf({ subject, sequence, headers, payload }: Message): Content {
  const userHeaders: Header[] = [];
  const originalHeaders: EscapedHeader[] = [];
  for (const [name, lines] of headers) {
    if (RESERVED.test(name)) continue;
    const value = unquote(lines);
    const hasPlainName = /^[\w.~-]{1,64}$/.test(name);
    if (hasPlainName) userHeaders.push([name.replaceAll('~', '-'), value]);
    const isLossless = hasPlainName && (value === lines || quote(value) === lines);
    if (!isLossless) originalHeaders.push([name, escapeValues(lines.split('\n'))]);
  }
  const literal = toData(payload);
  const data = literal === LITERAL_NULL && !headers.has(LITERAL) ? toData(null) : literal;
  const id = unquote(headers.get(RECORD_ID) ?? headers.get(ID) ?? '') || `${subject}:${sequence}`;
  return { id, data, headers: withOriginals(Object.fromEntries(userHeaders), null, originalHeaders) };
}

function contentsOf({ payload }: Message): Content[] {
  const fields = decoder.decode(payload).split('\0');
  const contents: Content[] = [];
  for (let at = 0; at + 2 < fields.length;) {
    const [count, id, data] = [Number(fields[at++]), fields[at++]!, fields[at++]!];
    const headers: Header[] = [];
    while (headers.length < count && at < fields.length) headers.push([fields[at++]!, fields[at++] ?? '']);
    contents.push({ id, data, headers: Object.fromEntries(headers) });
  }
  return contents;
}

/** Decodes a message of an unversioned stream, even if another program published it. */
export function plainRecord(message: Message): StoredRecord {
  const { id, data, headers } = contentOf(message);
  const key = unquote(message.headers.get(KEY) ?? '') || null;
  return { id, key, data, headers, offset: message.sequence - 1, time: message.time, version: null };
}

/** The records of a message in a versioned stream. */
export function versionedRecords(message: Message): StoredRecord[] {
  if (isErased(message)) return [];
  const { subject, sequence, time } = message;
  const key = decodeKey(subject.slice(subject.lastIndexOf('.') + 1));
  const lastVersion = versionOf(message);
  const contents = message.headers.has(COUNT) ? contentsOf(message) : [contentOf(message)];
  return contents.map(({ id, data, headers }, index) => {
    const later = contents.length - 1 - index;
    const offset = sequence * VERSIONED_STRIDE - 1 - later;
    return { id, key, data, headers, offset, time, version: lastVersion === null ? null : lastVersion - later };
  });
}
