import { toBase64 } from '../../../base/core/binary-text.js';
import { createDecoder } from '../../../base/core/utf8.js';
import { bytesOf, hashKey128 } from '../../../base/hashing/key.js';
import type { NewRecord, StoredRecord, StreamInfo } from '../engine.js';
import type { KafkaMessage, KafkaProducer } from './client.js';

type OutgoingMessage = Parameters<KafkaProducer['send']>[0]['messages'][number];

const ID_HEADER = 'quorate-id';
const MAX_LABEL_BYTES = 255;

const decoder = /* @__PURE__ */ createDecoder({ ignoreBOM: true });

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

/** The partition that Kafka's Java client chooses for a key in UTF-8. */
export function partitionOf(key: string, partitions: number): number {
  return (murmur2(bytesOf(key)) & 0x7fff_ffff) % partitions;
}

export function toMessage(partition: number, { id, key, data, headers }: NewRecord): OutgoingMessage {
  return { partition, key, value: data, headers: { ...headers, [ID_HEADER]: id } };
}

/** Also for a record of another producer, which may lack an id or a value, and may repeat a header. */
export function toStored(stream: StreamInfo, partition: number, message: KafkaMessage): StoredRecord {
  const all = Object.entries(message.headers ?? {}).map(([name, values]) => {
    const last = (Array.isArray(values) ? values.at(-1) : values) ?? '';
    return [name, typeof last === 'string' ? last : decoder.decode(last)] as const;
  });
  const { [ID_HEADER]: id = '', ...headers } = Object.fromEntries(all);
  return {
    id: id === '' ? `${stream.id}:${partition}.${message.offset}` : id,
    key: message.key === null ? null : keyOf(message.key),
    data: message.value === null ? 'null' : decoder.decode(message.value),
    headers,
    offset: Number(message.offset),
    time: Number(message.timestamp),
    version: null,
  };
}

/** Different keys stay different, so that each keeps its own order. */
function keyOf(bytes: Uint8Array): string {
  const text = decoder.decode(bytes);
  const isText = !text.includes('\0') && (!text.includes('\ufffd') || toBase64(text) === toBase64(bytes));
  if (isText && bytes.length <= MAX_LABEL_BYTES) return text;
  const encoded = `base64:${toBase64(bytes)}`;
  return encoded.length <= MAX_LABEL_BYTES ? encoded : `hash:${hashKey128(bytes)}`;
}
