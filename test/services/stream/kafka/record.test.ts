import kafkajs from 'kafkajs';
import { describe, expect, it } from 'vitest';
import type { StreamInfo } from '../../../../src/entries/stream.ts';
import type { KafkaMessage } from '../../../../src/services/stream/kafka/messages.ts';
import { murmur2, partitionOf, toStored } from '../../../../src/services/stream/kafka/record.ts';
import { toRecord } from '../../../../src/services/stream/record.ts';

describe('Kafka key partitioning', () => {
  // From the tests of Kafka's Java client.
  it.each([
    ['21', -973932308],
    ['foobar', -790332482],
    ['a-little-bit-long-string', -985981536],
    ['a-little-bit-longer-string', -1486304829],
    ['lkjh234lh9fiuh90y23oiuhsafujhadof229phr9h19h89h8', -58897971],
    ['abc', 479470107],
  ])("matches the Java client's murmur2 hash for %s", (key, hash) => expect(murmur2(Buffer.from(key))).toBe(hash));

  it('matches the kafkajs default partitioner, including for non-ASCII keys', () => {
    const theirs = kafkajs.Partitioners.DefaultPartitioner();
    const partitionMetadata = Array.from({ length: 97 }, () => ({}) as kafkajs.PartitionMetadata);
    for (let length = 0; length < 40; length++) {
      const key = `${'ké😀'.repeat(length)}${length}`;
      expect(partitionOf(key, 97)).toBe(theirs({ topic: 't', partitionMetadata, message: { key, value: '' } }));
    }
  });
});

describe('a record from a third-party Kafka producer', () => {
  const read = (more: Partial<KafkaMessage>) =>
    toStored({ id: 's' } as StreamInfo, 2, { offset: '7', timestamp: '5', key: null, value: null, ...more });

  it('decodes without an id, key, value or headers', () => {
    const headers = {};
    expect(read({})).toEqual({ id: 's:2.7', key: null, data: 'null', headers, offset: 7, time: 5, version: null });
  });

  it('keeps the last value of a repeated header', () => {
    const headers = { twice: [Buffer.from('1'), Buffer.from('2')], none: undefined };
    expect(toRecord(read({ headers }), 2, '').headers).toEqual({ twice: '2', none: '' });
  });

  it('maps any key to a string of at most 255 bytes', () => {
    const keyOf = (key: string | number[]): string | null => read({ key: Buffer.from(key as string) }).key;
    expect([keyOf([0xff]), keyOf([0xfe]), keyOf([0, 1])]).toEqual(['base64:/w==', 'base64:/g==', 'base64:AAE=']);
    for (const text of ['\ufffd', '\ufeffa', 'k'.repeat(255)]) expect(keyOf(text)).toBe(text);
    expect(keyOf('k'.repeat(256))).toMatch(/^hash:[\da-f]{32}$/);
  });
});
