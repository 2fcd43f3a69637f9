import { describe, expect, it, vi } from 'vitest';
import { toStream } from '../../../src/entries/stream.ts';
import { BYTES_FORMAT } from '../../../src/services/stream/bytes-format.ts';
import { flattenBatches } from '../../../src/services/stream/each-of.ts';
import { murmur2 } from '../../../src/services/stream/kafka/record.ts';
import { plainDraft, plainRecord } from '../../../src/services/stream/nats/format.ts';
import { toMap } from '../../../src/services/stream/nats/server.ts';
import { JSON_FORMAT, toNewRecord } from '../../../src/services/stream/record.ts';
import { test as onKafka } from './kafka/engine-fixtures.ts';
import { protocolError } from './kafka/fake-kafka.ts';
import { dataIn, World } from './world.ts';

const format = 'bytes';
const bytes = (text: string): Uint8Array => new Uint8Array(Buffer.from(text, 'latin1'));
const VALUES = [null, ...['', 'null', '\xff\xfe', 'a\0', 'base64:YQ==', '\xef\xbb\xbf1', '\xef\xbf\xbd'].map(bytes)];
const KEYS = [
  null,
  '',
  'k',
  'base64:/w==',
  'base64:/g==',
  `base64:${btoa('base64:YQ==')}`,
  'k'.repeat(256),
  'base64:AA==',
];
const HEADERS = {
  plain: 'é',
  'a:b': '1',
  binary: 'base64:AP8=',
  twice: 'base64:MQ==,Mg==',
  prefixed: `base64:${btoa('base64:YQ==')}`,
  'quorate-exact': '{',
};
const DRAFTS = VALUES.map((data, at) => ({ key: KEYS[at], data, headers: at % 3 === 0 ? HEADERS : {} }));

const contentOf = ({ key, data, headers }: Record<'key' | 'data' | 'headers', unknown>) => ({ key, data, headers });

function fail(): never {
  throw new Error('no');
}

describe("a stream with `format: 'bytes'`", () => {
  it('preserves keys, data and headers through reads, dead letters and replay', async () => {
    const world = new World();
    const stream = world.open().stream('s', { format });
    await world.end(stream.append(DRAFTS));
    expect((await Array.fromAsync(stream.read())).map(contentOf)).toEqual(DRAFTS);
    const handler = vi.fn<(content: unknown) => void>(fail);
    const consumer = stream.consume('g', (record) => handler(contentOf(record)), { maxAttempts: 1 });
    await world.end(consumer.group.untilCaughtUp());
    expect((await consumer.group.deadLetters()).map(contentOf)).toEqual(DRAFTS);
    handler.mockClear().mockReturnValue();
    await world.end(consumer.replayDead());
    expect(handler.mock.calls.flat()).toEqual(DRAFTS);
  });

  it('reads and erases each binary key independently', async () => {
    const world = new World();
    const stream = world.open().stream('s', { format, versioned: true, partitions: 3 });
    await world.end(stream.append(DRAFTS.slice(1)));
    for (const { key, data } of DRAFTS.slice(1)) {
      expect(await dataIn(stream.readKey(key!))).toEqual([data]);
      await stream.erase(key!);
    }
    expect(await Array.fromAsync(stream.read())).toEqual([]);
  });

  it('passes the raw bytes to the schema', async () => {
    const world = new World();
    const validate = (data: unknown) => ({ value: (data as Uint8Array).length });
    const schema = { '~standard': { version: 1, vendor: 'test', validate } } as const;
    const stream = world.open().stream('s', { format, schema });
    await world.end(stream.append({ data: bytes('\xff\0a') }));
    expect(await dataIn(stream.read())).toEqual([3]);
  });

  it('can be read as JSON without exposing the internal exact-key header', async () => {
    const world = new World();
    const streams = world.open();
    const drafts = [null, bytes('null'), bytes('"\xff"')].map((data) => ({ key: '', data, headers: { h: '1' } }));
    await world.end(streams.stream('s', { format }).append(drafts));
    const read = (await Array.fromAsync(streams.stream('s').read())).map(contentOf);
    expect(read).toEqual([null, null, '\ufffd'].map((data) => ({ key: 'base64:', data, headers: { h: '1' } })));
  });

  it.each(['base64:?', 'base64:YQ==,Yg=='])('treats the malformed Base64 key %s as plain text', (key) => {
    expect(BYTES_FORMAT.keyOf(key)).toBe(key);
  });

  it.each([
    [{ data: 'text' }, 'a Uint8Array or null'],
    [{ key: bytes('k') as never }, 'base64:'],
    [{ headers: { h: '\ud800' } }, 'headers.h'],
    [{ headers: { 'quorate-id': '1' } }, 'as id'],
    [{ key: 'k'.repeat(8192) }, '8192 bytes'],
    [{ data: new Uint8Array(384 * 1024) }, 'the limit is 524288'],
  ])('rejects an invalid binary record (case %#)', (draft, message) => {
    expect(() => toNewRecord({ data: null, ...draft }, () => 'id', BYTES_FORMAT)).toThrow(message);
  });

  it('throws on an unknown format, and on bytes with `toStream` or a JSON-only engine', () => {
    const world = new World();
    expect(() => world.open().stream('s', { format: 'raw' as never })).toThrow("'json' or 'bytes'");
    expect(() => toStream(world.open().stream('s', { format }))).toThrow('format');
    const caps = { ...world.engine.caps, bytes: false };
    expect(() => world.open({ caps }).stream('s', { format })).toThrow('stores only JSON');
  });
});

describe('large numbers in JSON records', () => {
  const decode = (data: string) => JSON_FORMAT.decode({ id: 'i', key: null, headers: {}, data });

  it('warns and exposes the original text as `record.json` when a number loses precision', async () => {
    const log = vi.fn();
    const all = ['9007199254740993', '{"id":-1234567890123456789}', '[1, 12345678901234567.89]'];
    const world = new World();
    const streams = world.open({}, { log });
    await world.end(streams.stream('s', { format }).append(all.map((text) => ({ data: bytes(text) }))));
    expect((await Array.fromAsync(streams.stream('s').read())).map(({ json }) => json)).toEqual(all);
    expect(log.mock.calls).toEqual([
      ['warn', expect.stringMatching(/stream s.*record.json/), { code: 'not-encodable' }],
    ]);
  });

  it.each(['[1.0,9007199254740992]', `${2 ** 62}`, '"a 9007199254740993"', '0.30000000000000004'])(
    'omits `record.json` when %s parses without losing precision',
    (text) => {
      expect(decode(text)).not.toHaveProperty('json');
    },
  );
});

describe('binary records on Kafka', () => {
  onKafka('writes bytes unchanged, even to the dead letters of a JSON consumer', async ({ streams, kafka, orders }) => {
    const raw = streams.stream('orders', { format });
    await raw.append(DRAFTS);
    const { messages } = kafka.partitionsOf('orders')[0]!;
    expect(messages.map(({ value }) => value && new Uint8Array(value))).toEqual(VALUES);
    expect(messages[3]).toMatchObject({
      key: Buffer.of(255),
      headers: { twice: [Buffer.from('1'), Buffer.from('2')] },
    });
    await orders.consume('g', fail, { maxAttempts: 1 }).group.untilCaughtUp();
    const letters = [...(await raw.group('g').deadLetters())].sort((a, b) => a.offset - b.offset);
    expect(letters.map(contentOf)).toEqual(DRAFTS);
  });

  onKafka('partitions a binary key by the murmur2 hash of its bytes', async ({ streams, kafka }) => {
    await streams.stream('s', { format, partitions: 7 }).append(DRAFTS.slice(1));
    for (const [partition, { messages }] of kafka.partitionsOf('s').entries())
      for (const { key } of messages) expect((murmur2(key!) & 0x7fff_ffff) % 7).toBe(partition);
  });

  for (const [how, policy, keyed] of [
    ['is not compacted', 'delete', 'null'],
    ['is compacted', 'compact,delete', undefined],
    ['may not be described', null, 'null'],
  ] as const)
    onKafka(
      `writes JSON null as a tombstone only if compaction is confirmed (topic ${how})`,
      async ({ streams, kafka, warnings }) => {
        if (policy !== null) kafka.cleanupPolicy = policy;
        else kafka.instead.set('describeConfigs', () => Promise.reject(protocolError('TOPIC_AUTHORIZATION_FAILED')));
        const stream = streams.stream('s', { partitions: 1 });
        for (const key of ['a', null, 'b']) await stream.append({ key, data: null });
        expect(kafka.partitionsOf('s')[0]!.messages.map(({ value }) => value?.toString())).toEqual([
          keyed,
          'null',
          keyed,
        ]);
        expect(warnings.join().includes('DescribeConfigs')).toBe(policy === null);
      },
    );

  onKafka(
    'without DescribeConfigs, writes null as JSON until a tombstone has been read',
    async ({ streams, kafka, warnings }) => {
      const missing = Object.assign(new Error('too old'), { name: 'KafkaJSServerDoesNotSupportApiKey' });
      kafka.instead.set('describeConfigs', () => Promise.reject(missing));
      const stream = streams.stream('s', { partitions: 1 });
      const source = streams.stream('source', { format, partitions: 1 });
      for (const data of [bytes('null'), null]) {
        await source.append({ key: 'a', data });
        await Array.fromAsync(source.read());
        await stream.append({ key: 'a', data: null });
      }
      expect(kafka.partitionsOf('s')[0]!.messages.map(({ value }) => value?.toString())).toEqual(['null', undefined]);
      expect(warnings.join()).toContain('does not tell');
    },
  );

  onKafka('warns when a JSON stream gets a Base64-encoded binary key', async ({ orders, warnings }) => {
    await orders.append({ key: 'base64:/w==', data: 1 });
    expect(warnings.join()).toMatch(/topic orders.*format: 'bytes'/);
  });
});

describe('binary records on NATS', () => {
  const message = { subject: 's', sequence: 1, time: 0, payload: bytes('1') };

  it.each(DRAFTS)("uses a record's bytes as the message payload (case %#)", (draft) => {
    const { headers, payload } = plainDraft('s', BYTES_FORMAT.encode(draft, 'i'));
    expect(payload).toEqual(draft.data ?? bytes('null'));
    expect(BYTES_FORMAT.decode(plainRecord({ ...message, payload, headers: new Map(headers) }))).toEqual(draft);
  });

  it("preserves a third-party producer's headers in the bytes format", () => {
    const headers = toMap(Object.entries({ etag: ['"a"'], 'a/b': ['c'], twice: ['1', '2'] }) as never);
    const record = plainRecord({ ...message, headers });
    expect(BYTES_FORMAT.decode(record).headers).toEqual({ etag: '"a"', 'a/b': 'c', twice: HEADERS.twice });
    expect(JSON_FORMAT.decode(record).headers).toEqual({ etag: 'a', twice: '1' });
  });
});

describe('flattenBatches', () => {
  async function* batches(): AsyncGenerator<number[]> {
    yield* [[1, 2], [3], [4, 5]];
    fail();
  }

  it("serves concurrent `next` calls in order, and throws the source's error once", async () => {
    const items = flattenBatches(batches());
    const calls = Array.from({ length: 7 }, () => items.next().then(({ value }) => value as unknown, String));
    expect(await Promise.all(calls)).toEqual([1, 2, 3, 4, 5, 'Error: no', undefined]);
  });

  it('closes its source when `return` is called in the middle of a batch', async () => {
    const source = batches();
    const items = flattenBatches(source);
    await items.next();
    await items.return!();
    expect([await items.next(), await source.next()]).toMatchObject([{ done: true }, { done: true }]);
  });
});
