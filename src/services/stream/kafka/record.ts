/**
 * Converts between stream records and Kafka messages. A record holds only strings, so binary keys and headers travel in
 * its `ORIGINALS_HEADER`; see `bytes.ts`.
 */
import { bytesOf } from '../../../hashing/key.ts';
import * as Bytes from '../bytes.ts';
import type { NewRecord, StoredRecord, StreamInfo } from '../engine.ts';
import type { KafkaMessage, OutgoingMessage } from './messages.ts';

const ID_HEADER = 'quorate-id';

/** Matches the substitute that `shortKey` returns for a binary or long key. */
const SUBSTITUTE_KEY = /^base64:|^hash:[\da-f]{32}$/;

/** MurmurHash2 with the seed of Kafka's Java client, as a signed integer. */
export function murmur2(bytes: Uint8Array): number {
  const mix = (value: number): number => Math.imul(value, 0x5bd1e995);
  let hash = 0x9747b28c ^ bytes.length;
  for (let at = 0; at < bytes.length; at += 4) {
    const word = bytes[at]! | ((bytes[at + 1] ?? 0) << 8) | ((bytes[at + 2] ?? 0) << 16) | ((bytes[at + 3] ?? 0) << 24);
    hash = at + 4 <= bytes.length ? mix(hash) ^ mix(mix(word) ^ (mix(word) >>> 24)) : mix(hash ^ word);
  }
  hash = mix(hash ^ (hash >>> 13));
  return hash ^ (hash >>> 15);
}

/** The partition that Kafka's Java client chooses for the exact bytes of a key. */
export function partitionOf(key: string, partitions: number, headers: NewRecord['headers'] = {}): number {
  const originalKey =
    Bytes.ORIGINALS_HEADER in headers ? Bytes.unescapeValue(Bytes.originalsOf({ key, headers }).key!) : key;
  return (murmur2(bytesOf(originalKey)) & 0x7fff_ffff) % partitions;
}

/** Whether a record is JSON's `null` for a key, which deletes that key in a compacted topic. */
export function mayDelete(record: NewRecord): boolean {
  return Bytes.JSON_NULL in record && record.key !== null;
}

/** Whether a record has the substitute for a binary or long key, but not that key's original bytes. */
export function lacksOriginalKey({ key, headers }: NewRecord): boolean {
  return !(Bytes.ORIGINALS_HEADER in headers) && SUBSTITUTE_KEY.test(key ?? '');
}

export function isTombstone({ key, value }: KafkaMessage): boolean {
  return key !== null && value === null;
}

export function toMessage(partition: number, record: NewRecord, isCompacted = false): OutgoingMessage {
  const { key, headers } = keyAndHeaders(record);
  const isLiteralNull = Bytes.JSON_NULL in record && !(isCompacted && mayDelete(record));
  const value = isLiteralNull ? record.data : toKafkaValue(Bytes.fromData(record.data));
  return { partition, key, value, headers: { ...headers, [ID_HEADER]: record.id } };
}

function keyAndHeaders(record: NewRecord): { readonly key: Bytes.Value | null; readonly headers: object } {
  if (!(Bytes.ORIGINALS_HEADER in record.headers)) return record;
  const { key, headers } = Bytes.originalsOf(record);
  const lists = Object.entries(headers).map(
    ([name, text]) => [name, Bytes.unescapeValues(text).map(toKafkaValue)] as const,
  );
  return { key: key && toKafkaValue(Bytes.unescapeValue(key)), headers: Object.fromEntries(lists) };
}

/**
 * Converts bytes to a `Buffer`, because kafkajs would write a plain `Uint8Array` as a list of numbers. Every platform
 * that runs kafkajs has `Buffer`.
 */
export function toKafkaValue(value: Bytes.Value | null): Bytes.Value | null {
  if (value === null || typeof value === 'string') return value;
  // eslint-disable-next-line no-restricted-globals -- a Buffer needs no clock, randomness or I/O
  const platform = globalThis as { readonly Buffer?: { from(bytes: Uint8Array): Uint8Array } };
  return platform.Buffer?.from(value) ?? value;
}

/**
 * Converts a Kafka message to a record. A message from another producer may lack an id or a value, and may repeat a
 * header.
 */
export function toStored(stream: StreamInfo, partition: number, message: KafkaMessage): StoredRecord {
  const originalHeaders: Bytes.EscapedHeader[] = [];
  const all = Object.entries(message.headers ?? {}).map(([name, raw]) => {
    // kafkajs reads a header without a value, but cannot write one.
    const values = (Array.isArray(raw) ? raw : [raw]).map((value) => value ?? '');
    const text = values.length === 1 && name !== Bytes.ORIGINALS_HEADER ? Bytes.plainText(values[0]!) : undefined;
    if (text === undefined && name !== ID_HEADER) originalHeaders.push([name, Bytes.escapeValues(values)]);
    return [name, text ?? Bytes.lossyText(values.at(-1) ?? '')] as const;
  });
  const { [ID_HEADER]: id = '', ...headers } = Object.fromEntries(all);
  const key = message.key && Bytes.shortKey(message.key);
  return {
    id: id === '' ? `${stream.id}:${partition}.${message.offset}` : id,
    key,
    data: Bytes.toData(message.value),
    headers: Bytes.withOriginals(headers, SUBSTITUTE_KEY.test(key ?? '') ? message.key : null, originalHeaders),
    offset: Number(message.offset),
    time: Number(message.timestamp),
    version: null,
  };
}
