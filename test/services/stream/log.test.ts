import { describe, expect, it, vi } from 'vitest';
import { z } from 'zod';
import type { StreamEngine, Stream } from '../../../src/entries/stream.ts';
import { unavailable, never, range } from '../jobs/world.ts';
import { dataIn, World } from './world.ts';

const numbers = (count: number, keys = 4) => range(count).map((data) => ({ key: `k${data % keys}`, data }));
const sorted = (list: readonly number[]) => [...list].sort((a, b) => a - b);

describe('appending', () => {
  it('batches appends from the same tick into one request, in call order', async () => {
    const world = new World();
    const append = vi.fn<StreamEngine['append']>((...values) => world.engine.append(values[0], values[1]));
    const streams = world.open({ append });
    await world.end(Promise.all(range(50).map((data) => streams.stream('s').append({ data }))));
    expect(append).toHaveBeenCalledTimes(1);
    expect(await world.end(dataIn(streams.stream('s').read()))).toEqual(range(50));
  });

  it('keeps call order when schema validation is slower for an earlier call', async () => {
    const world = new World();
    const schema = z.number().refine(async (data) => (await world.sleep(10 - data), data !== 2));
    const streams = world.open();
    const calls = range(4).map((data) => streams.stream('s', { schema }).append({ data }));
    const results = await world.end(Promise.allSettled(calls));
    expect(results[2]).toMatchObject({ reason: { code: 'invalid-input' } });
    expect(await world.end(dataIn(streams.stream('s').read()))).toEqual([0, 1, 3]);
  });

  it('retries a request whose response was lost, without duplicating records', async () => {
    const world = new World();
    let lost = 2;
    const append: StreamEngine['append'] = async (stream, appends) => {
      const answers = await world.engine.append(stream, appends);
      if (lost-- > 0) throw unavailable();
      return answers;
    };
    const stream = world.open({ append }).stream('s', { versioned: true });
    const { version } = await world.end(stream.append(numbers(3, 1), { expected: 0 }));
    expect([version, await world.end(dataIn(stream.read()))]).toEqual([3, [0, 1, 2]]);
  });

  it('deduplicates by id, even for keyless records across many partitions', async () => {
    const world = new World();
    const stream = world.open().stream('s', { partitions: 8 });
    const records = range(20).map((data) => ({ id: `r${data}`, data }));
    await world.end(stream.append(records.slice(0, 15)));
    expect(await world.end(stream.append(records))).toMatchObject({ added: 5 });
  });

  it('times out with outcome `unknown`, for queued calls as well', async () => {
    const world = new World();
    const stream = world.open({ append: never }, { timeoutMs: 1000 }).stream('s');
    const first = stream.append({ data: 1 }).catch((error: unknown) => error);
    await world.run(100);
    const second = stream.append({ data: 2 }).catch((error: unknown) => error);
    expect(await world.end(Promise.all([first, second]))).toMatchObject(
      Array(2).fill({ code: 'timeout', outcome: 'unknown' }),
    );
    expect(world.clock.now()).toBeLessThan(1300);
  });

  it('does not send a record whose caller has aborted', async () => {
    const world = new World();
    const [stream, leaving] = [world.open().stream('s'), new AbortController()];
    const left = stream.append({ data: 1 }, { signal: leaving.signal });
    leaving.abort(new Error('gone'));
    await expect(left).rejects.toThrow('gone');
    await world.end(stream.append({ data: 2 }));
    expect(await world.end(dataIn(stream.read()))).toEqual([2]);
  });

  it('flushes pending appends on close, and rejects later appends', async () => {
    const world = new World();
    const streams = world.open();
    void streams.stream('s').append({ data: 1 });
    await world.end(streams.close());
    await expect(streams.stream('s').append({ data: 2 })).rejects.toMatchObject({ code: 'closed', outcome: 'failed' });
    expect(await world.end(dataIn(world.open().stream('s').read()))).toEqual([1]);
  });

  it("splits a large batch into appends that fit every engine's size limit", async () => {
    const world = new World();
    const append = vi.fn<StreamEngine['append']>((...values) => world.engine.append(values[0], values[1]));
    const records = range(7).map((n) => ({ key: 'k', data: String(n).repeat(300_000) }));
    await world.end(world.open({ append }).stream('s').append(records));
    expect(append.mock.calls[0]![1].map(({ records }) => records.length)).toEqual([2, 2, 2, 1]);
  });

  it('reports outcome `unknown` when only part of a batch was rejected', async () => {
    const world = new World();
    const stream = world.open().stream('s', { versioned: true, partitions: 8 });
    await world.end(stream.erase('k0'));
    await expect(world.end(stream.append(numbers(1)))).rejects.toMatchObject({ code: 'erased', outcome: 'failed' });
    await expect(world.end(stream.append(numbers(8, 8)))).rejects.toMatchObject({ code: 'erased', outcome: 'unknown' });
  });
});

describe('invalid input', () => {
  const good = { key: 'k', data: 1 };
  it.each([
    ['an oversized record', [good, { key: 'k', data: 'é'.repeat(262_144) }], {}, 'too-large', /524290 bytes.*524288/],
    [
      'a record that is too large once its id and key are counted',
      [{ key: 'k', data: 'x'.repeat(524_280) }],
      {},
      'too-large',
      /with its id/,
    ],
    ['1,001 records', numbers(1001), {}, 'too-large', /1001 records/],
    [
      'an oversized append with an expected version',
      Array(2).fill({ key: 'k', data: 'x'.repeat(400_000) }),
      { expected: 0 },
      'too-large',
      /split/,
    ],
    ['an empty batch', [], {}, 'invalid-option', /at least one/],
    ['a record without data', [good, { key: 'k' }], {}, 'invalid-option', /data is undefined/],
    ['data that JSON cannot represent', [good, { key: 'k', data: new Map() }], {}, 'not-encodable', /Map/],
    ['a versioned record without a key', [good, { data: 1 }], {}, 'invalid-option', /versioned/],
    ['a key over 255 bytes', [{ key: 'k'.repeat(256), data: 1 }], {}, 'invalid-option', /255 bytes/],
    ['a header that is not a string', [{ ...good, headers: { n: 1 } }], {}, 'invalid-option', /headers.n/],
    ['a reserved header name', [{ ...good, headers: { 'quorate-dead': '' } }], {}, 'invalid-option', /quorate-/],
    [
      '33 headers',
      [{ ...good, headers: Object.fromEntries(range(33).map((n) => [n, ''])) }],
      {},
      'too-large',
      /33 headers/,
    ],
    [
      'two keys with one expected version',
      [good, { key: 'x', data: 1 }],
      { expected: 0 },
      'invalid-option',
      /the same/,
    ],
    ['a wrong expected version', [good], { expected: 3 }, 'conflict', /has version 0, and 3 was expected/],
    ['`query` on an engine without transactions', [good], { query: () => [] }, 'not-supported', /Outbox/],
    ['an explicitly undefined `query`', [good], { query: undefined }, 'invalid-option', /query/],
  ])('rejects %s, and writes nothing', async (_, records, options, code, message) => {
    const world = new World();
    const stream = world.open().stream('s', { versioned: true, partitions: 2 });
    await expect(world.end(stream.append(records as never, options as never))).rejects.toMatchObject({
      ...{ code, outcome: 'failed' },
      message: expect.stringMatching(message) as string,
    });
    expect(await world.end(dataIn(stream.read()))).toEqual([]);
  });

  it.each([{ partitions: 3 }, { versioned: true }])(
    'rejects reopening a stream with a different layout: %o',
    async (options) => {
      const world = new World();
      await world.end(world.open().stream('s', { partitions: 2 }).status());
      await expect(world.end(world.open().stream('s', options).append(good))).rejects.toMatchObject({
        code: 'layout-differs',
      });
      expect(await world.end(world.open().stream('s').status())).toMatchObject({ partitions: 2, versioned: false });
    },
  );

  it('rejects a stream that was created with an unknown partition hash', async () => {
    const world = new World();
    await world.engine.open({ name: 's', id: 'a', partitions: 2, hash: 'other', versioned: false });
    await expect(world.end(world.open().stream('s').append(good))).rejects.toMatchObject({ code: 'unknown-format' });
  });

  it('rejects versioned operations on a plain stream, and `trim` on a versioned stream', async () => {
    const world = new World();
    const [plain, events] = [world.open().stream('p'), world.open().stream('e', { versioned: true })];
    const calls = [
      plain.append(good, { expected: 0 }),
      plain.erase('k'),
      Array.fromAsync(plain.readKey('k')),
      events.trim('end'),
    ];
    expect(await world.end(Promise.allSettled(calls))).toMatchObject(
      Array(4).fill({ reason: { code: 'not-supported' } }),
    );
  });

  it('throws on options that are invalid or that the engine does not support', () => {
    const { engine } = new World();
    const streams = new World().open({ caps: { ...engine.caps, versions: false, administers: false } });
    expect(() => streams.stream('s', { versioned: true })).toThrow('cannot keep versions');
    expect(() => streams.stream('s', { maxBytes: 1 })).toThrow('with the tools of');
    expect(() => new World().open().stream('s', { versioned: true, maxAgeMs: 1 })).toThrow('maxAgeMs');
    expect(() => streams.stream('a b')).toThrow('name');
    expect(() => streams.stream('s', { partitions: 257 })).toThrow('from 1 to 256');
  });
});

describe('reading', () => {
  it('maps a key to the same partition in every release', async () => {
    const world = new World();
    const stream = world.open().stream('s', { partitions: 256 });
    await world.end(stream.append([{ key: 'hello', data: 0 }]));
    expect(await world.end(Array.fromAsync(stream.read()))).toMatchObject([{ partition: 0x248bfa47 % 256 }]);
  });

  it("resumes all partitions from any record's position", async () => {
    const world = new World();
    const stream = world.open().stream<number>('s', { partitions: 3 });
    await world.end(stream.append(numbers(12, 12)));
    const records = await world.end(Array.fromAsync(stream.read()));
    for (const [at, { position }] of records.entries()) {
      const rest = await world.end(dataIn(stream.read({ from: position })));
      expect(sorted(rest)).toEqual(sorted(records.slice(at + 1).map(({ data }) => data)));
    }
  });

  it('starts reading at a `Date` or at the end', async () => {
    const world = new World();
    const stream = world.open().stream('s');
    await world.end(stream.append({ data: 'early' }));
    await world.run(1000);
    const from = new Date(world.clock.wall());
    await world.end(stream.append({ data: 'late' }));
    expect(await world.end(dataIn(stream.read({ from })))).toEqual(['late']);
    expect(await world.end(dataIn(stream.read({ from: 'end' })))).toEqual([]);
  });

  it('stops at the records that existed when the read started', async () => {
    const world = new World();
    const stream = world.open().stream<number>('s');
    await world.end(Promise.all([stream.append(numbers(1000)), stream.append(numbers(500))]));
    let count = 0;
    const read = async () => {
      for await (const batch of stream.readBatches())
        [count] = [count + batch.length, await stream.append(numbers(1000))];
    };
    await world.end(read());
    expect(count).toBe(1500);
  });

  it('rejects a position from another stream, from a deleted stream, or beyond the end', async () => {
    const world = new World();
    const [one, two] = [world.open().stream('one'), world.open().stream('two')];
    const { position } = await world.end(one.append(numbers(2)));
    const refusal = { code: 'foreign-position' };
    await expect(world.end(Array.fromAsync(two.read({ from: position })))).rejects.toMatchObject(refusal);
    await expect(world.end(Array.fromAsync(one.read({ from: `${position}0` })))).rejects.toThrow('lost records');
    await world.end(one.delete());
    await world.end(one.append(numbers(5)));
    await expect(world.end(Array.fromAsync(one.read({ from: position })))).rejects.toMatchObject(refusal);
    expect(() => one.read({ from: '17' })).toThrow("'start', 'end', a Date");
  });

  it('refuses a position that leaves out a partition', async () => {
    const world = new World();
    const stream = world.open().stream('s', { partitions: 2 });
    const { position } = await world.end(stream.append({ key: 'hello', data: 0 }));
    await expect(world.end(Array.fromAsync(stream.read({ from: position })))).rejects.toThrow(
      'covers only partition 1',
    );
    expect(await world.end(Array.fromAsync(stream.read({ from: position, partition: 1 })))).toEqual([]);
  });

  it('yields records up to the first that fails the schema, then throws with its position', async () => {
    const world = new World();
    await world.end(
      world
        .open()
        .stream('s')
        .append([{ data: 1 }, { data: 'two' }]),
    );
    const reader = world
      .open()
      .stream('s', { schema: z.number().transform(String) })
      .read();
    expect(await world.end(reader.next())).toMatchObject({ value: { data: '1' } });
    await expect(world.end(reader.next())).rejects.toThrow(/the record before \S+:0\.2/);
  });

  it('reads a long history of one key', async () => {
    const world = new World();
    const stream = world.open().stream('s', { versioned: true, partitions: 2 });
    await world.end(Promise.all([stream.append(numbers(1000, 1)), stream.append(numbers(20, 2))]));
    const records = await world.end(Array.fromAsync(stream.readKey('k0', { afterVersion: 5 })));
    expect(records.map(({ version }) => version)).toEqual(range(1005).map((n) => n + 6));
  });
});

describe('reading with `follow: true`', () => {
  async function follow(world: World, changes: Partial<StreamEngine> = {}) {
    const seen: unknown[] = [];
    const streams = world.open(changes);
    const read = async () => {
      for await (const { data } of streams.stream('s').read({ follow: true })) seen.push(data);
    };
    const ended = read().catch((error: unknown) => error);
    await world.run(10);
    return { seen, ended, streams };
  }

  it('misses no record that is appended just as the reader reaches the end', async () => {
    const world = new World();
    const writer = world.open().stream('s');
    let appends = 0;
    const read: StreamEngine['read'] = async (stream, partition, from) => {
      const page = await world.engine.read(stream, partition, from);
      if (appends < 5) await writer.append({ data: appends++ });
      return page;
    };
    const { seen } = await follow(world, { read });
    await world.run(200);
    expect(seen).toEqual(range(5));
  });

  it('polls once for all partitions if the engine has no notifications', async () => {
    const world = new World();
    await world.end(world.open().stream('s', { partitions: 8 }).status());
    const read = vi.fn<StreamEngine['read']>((stream, partition, from) => world.engine.read(stream, partition, from));
    const { seen } = await follow(world, { read, caps: { ...world.engine.caps, wakes: false }, watch: () => () => {} });
    await world.end(world.open().stream('s').append({ data: 1 }));
    await world.run(2000);
    expect([seen, read.mock.calls.length]).toEqual([[1], 9]);
  });

  it('reports a long outage and continues after it', async () => {
    const world = new World();
    const read: StreamEngine['read'] = (stream, partition, from) =>
      world.clock.now() < 60_000 ? Promise.reject(unavailable()) : world.engine.read(stream, partition, from);
    const { seen } = await follow(world, { read });
    await world.end(world.open().stream('s').append({ data: 1 }));
    await world.run(70_000);
    expect([seen, world.reports]).toMatchObject([[1], [{ code: 'unavailable' }]]);
  });

  it('throws when the stream is deleted or `Streams` is closed', async () => {
    const world = new World();
    const [closing, deleted] = [await follow(world), await follow(world)];
    await world.end(closing.streams.close());
    await world.end(world.open().stream('s').delete());
    expect(await world.end(Promise.all([closing.ended, deleted.ended]))).toMatchObject([
      { code: 'closed' },
      { code: 'stream-deleted' },
    ]);
  });

  it('stops watching the engine when the reader calls `return`', async () => {
    const [world, unwatch] = [new World(), vi.fn()];
    const reader = world
      .open({ watch: () => unwatch })
      .stream('s')
      .read({ follow: true });
    const next = reader.next().catch(() => {});
    await world.run(10);
    await world.end(Promise.all([reader.return!(), next]));
    expect(unwatch).toHaveBeenCalledOnce();
  });
});

describe('retention', () => {
  it('drops the oldest records beyond `maxBytes`, and fails a lagging reader with `trimmed`', async () => {
    const world = new World();
    const stream = world.open().stream('s', { maxBytes: 1000 });
    const { position } = await world.end(stream.append({ data: 0 }));
    await world.end(stream.append(numbers(100)));
    await world.run(10);
    await expect(world.end(Array.fromAsync(stream.read({ from: position })))).rejects.toMatchObject({
      code: 'trimmed',
    });
    expect((await world.end(stream.status())).bounds[0]!.bytes).toBeLessThan(1100);
  });

  it('drops records older than `maxAgeMs` from an idle stream', async () => {
    const world = new World();
    const stream = world.open().stream('s', { maxAgeMs: 60_000 });
    await world.end(stream.append({ data: 0 }));
    await world.run(59_000);
    expect(await world.end(dataIn(stream.read()))).toEqual([0]);
    await world.run(6000);
    expect(await world.end(dataIn(stream.read()))).toEqual([]);
  });

  it('`trim` drops the records before a position', async () => {
    const world = new World();
    const stream = world.open().stream('s');
    const { position } = await world.end(stream.append(numbers(2)));
    await world.end(stream.append({ data: 2 }));
    await world.end(stream.trim(position));
    expect(await world.end(dataIn(stream.read()))).toEqual([2]);
  });

  it('fails one append after the stream is deleted, then recreates the stream', async () => {
    const world = new World();
    const stream = world.open().stream('s');
    await world.end(stream.append({ data: 0 }));
    await world.end(world.open().stream('s').delete());
    await expect(world.end(stream.append({ data: 1 }))).rejects.toMatchObject({ code: 'stream-deleted' });
    await world.end(stream.append({ data: 2 }));
    expect(await world.end(dataIn(stream.read()))).toEqual([2]);
  });
});

describe('a stream with three records', () => {
  async function filled() {
    const world = new World();
    const streams = world.open();
    const stream = streams.stream('s', { maxBytes: 9000, maxAgeMs: 9000 });
    await world.end(stream.append(numbers(3)));
    return { world, engine: world.engine, streams, stream, info: await stream.status() };
  }

  it('omits records of a page that were appended after the read started', async () => {
    const { world, engine, stream } = await filled();
    vi.spyOn(engine, 'bounds').mockResolvedValue([{ start: 0, end: 2, bytes: 0 }]);
    expect(await world.end(dataIn(stream.read()))).toEqual([0, 1]);
  });

  it('rejects a position in a partition that does not exist', async () => {
    const { world, stream, info } = await filled();
    await expect(world.end(Array.fromAsync(stream.read({ from: `${info.id}:0.0,1.0` })))).rejects.toMatchObject({
      code: 'foreign-position',
    });
  });

  it('removes a retention limit set to `Infinity`, and keeps the other limit', async () => {
    const { streams } = await filled();
    expect(await streams.stream('s', { maxAgeMs: Infinity }).status()).toMatchObject({
      maxBytes: 9000,
      maxAgeMs: null,
    });
  });

  it('deduplicates an id that appears twice in one call', async () => {
    const { world, stream } = await filled();
    expect(await world.end(stream.append(['a', 'b', 'a'].map((id) => ({ id, data: id }))))).toMatchObject({ added: 2 });
  });

  it('never trims backwards or beyond the end', async () => {
    const { engine, info } = await filled();
    for (const before of [9, 1]) await engine.trim(info, 0, before);
    expect(await engine.bounds(info)).toEqual([{ start: 3, end: 3, bytes: 0 }]);
  });

  it('is not removed by a delayed `delete` for an older stream with the same name', async () => {
    const { engine, info } = await filled();
    await engine.delete({ ...info, id: 'earlier' });
    expect(await engine.list()).toHaveLength(1);
  });

  it('`delete` keeps all groups while any has a consumer, and removes them afterwards', async () => {
    const { world, engine, stream, info } = await filled();
    for (const name of 'ab') await stream.group(name).pause();
    const consumer = stream.consume('c', () => {});
    await world.run(5);
    await expect(world.end(stream.delete())).rejects.toMatchObject({ code: 'conflict' });
    expect(await stream.groups()).toEqual(['a', 'b', 'c']);
    await world.end(consumer.close());
    await world.end(stream.delete());
    expect(await engine.groups.list(info)).toEqual([]);
  });
});

it.each<[keyof StreamEngine, (stream: Stream, signal: AbortSignal) => Promise<unknown>]>([
  ['open', (stream, signal) => stream.groups({ signal })],
  ['bounds', (stream, signal) => stream.status({ signal })],
  ['offsetAt', (stream, signal) => stream.read({ from: new Date(0), signal }).next()],
  ['readKey', (stream, signal) => stream.readKey('k', { signal }).next()],
  ['trim', (stream, signal) => stream.trim('end', { signal })],
  ['erase', (stream, signal) => stream.erase('k', { signal })],
  ['delete', (stream, signal) => stream.delete({ signal })],
])("aborting a stream operation aborts the engine's %s call", async (name, call) => {
  const world = new World();
  const request = vi.fn<(...values: unknown[]) => Promise<never>>(never);
  const caller = new AbortController();
  const calling = call(world.open({ [name]: request }).stream('s', { versioned: name !== 'trim' }), caller.signal);
  await world.run(5);
  caller.abort(new Error('left'));
  await expect(calling).rejects.toThrow('left');
  expect(request.mock.lastCall!.at(-1)).toHaveProperty('signal.aborted', true);
});
