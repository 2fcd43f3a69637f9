import { describe, expect, it, vi } from 'vitest';
import type { Stream, StreamEngine } from '../../../src/entries/stream.ts';
import { dataIn, World } from './world.ts';

describe('a stream that does not exist', () => {
  it.each<[string, (stream: Stream) => Promise<unknown>, unknown]>([
    ["reading a group's status", async (stream) => (await stream.group('g').status()).lag, 0],
    ['waiting for a group', (stream) => stream.group('g').untilCaughtUp({ timeoutMs: 50 }), 'timeout'],
    ['deleting a group', (stream) => stream.group('g').delete(), undefined],
    ['groups', (stream) => stream.groups(), []],
    ['read', (stream) => Array.fromAsync(stream.read()), []],
    ['reading from the end', (stream) => Array.fromAsync(stream.read({ from: 'end' })), []],
    ['reading from a time', (stream) => Array.fromAsync(stream.read({ from: new Date(0) })), []],
    ['reading from a position', (stream) => Array.fromAsync(stream.read({ from: 'old:0.3' })), 'foreign-position'],
    ['readKey', (stream) => Array.fromAsync(stream.readKey('k')), 'not-supported'],
    ['a refused append', (stream) => stream.append({ key: 'k', data: 1 }, { expected: 0 }), 'not-supported'],
    ['erase', (stream) => stream.erase('k'), 'not-supported'],
    ['trim', (stream) => stream.trim('end'), undefined],
    ['delete', (stream) => stream.delete(), undefined],
  ])('is not created by %s', async (_, call, result) => {
    const world = new World();
    const open = vi.spyOn(world.engine, 'open');
    const answer = call(world.open().stream('s')).catch((error: unknown) => (error as { code: string }).code);
    expect(await world.end(answer)).toEqual(result);
    expect(open).not.toHaveBeenCalled();
  });

  it('is created with a single request when several calls are concurrent', async () => {
    const world = new World();
    const open = vi.spyOn(world.engine, 'open');
    const stream = world.open().stream('s', { partitions: 3 });
    await Promise.all([stream.groups(), stream.groups(), stream.groups()]);
    expect(open).toHaveBeenCalledOnce();
  });

  it('is created by any call on a handle that specifies a layout', async () => {
    const streams = new World().open();
    await streams.stream('s', { partitions: 3 }).groups();
    expect(await streams.streams()).toMatchObject([{ partitions: 3 }]);
  });
});

describe('starting at a timestamp in a trimmed stream', () => {
  /** Creates records at 0, 10, 20 and 30 ms, and trims the ones earlier than `before`. */
  async function trimmedStream(changes: Partial<StreamEngine> = {}, before = 15) {
    const world = new World();
    const stream = world.open(changes).stream('s');
    const start = world.clock.wall();
    const at = (ms: number) => new Date(start + ms);
    for (const data of [0, 10, 20, 30]) {
      await stream.append({ data });
      world.clock.advance(10);
    }
    await stream.trim(at(before));
    return { world, stream, at };
  }

  it.each([
    [10, 1],
    [11, 0],
  ])('reading from %i ms reports %i error(s) if the record at 10 ms was trimmed', async (ms, count) => {
    const { world, stream, at } = await trimmedStream();
    expect(await dataIn(stream.read({ from: at(ms) }))).toEqual([20, 30]);
    expect(world.reports).toHaveLength(count);
  });

  it.each([
    [11, 15, 1],
    [21, 15, 0],
    [-5, 0, 0],
  ])(
    'without a stored trim time, reading from %i ms after a trim at %i ms reports %i error(s)',
    async (ms, before, count) => {
      const { world, stream, at } = await trimmedStream({ trimmedTime: async () => null }, before);
      await Array.fromAsync(stream.read({ from: at(ms) }));
      expect(world.reports).toHaveLength(count);
    },
  );

  it('reports `trimmed` when a seek or a new group starts at a trimmed time', async () => {
    const { world, stream, at } = await trimmedStream();
    await world.end(stream.group('a').seek(at(5)));
    await world.end(stream.consume('b', () => {}, { from: at(5) }).group.untilCaughtUp());
    expect(world.reports).toMatchObject([{ code: 'trimmed' }, { code: 'trimmed' }]);
  });
});

it.each([
  [{ fillsOffsets: true, versioned: false, key: 'b' }, 1],
  [{ fillsOffsets: true, versioned: false, key: 'none' }, 0],
  [{ fillsOffsets: true, versioned: true, key: 'b' }, 0],
  [{ fillsOffsets: false, versioned: false, key: 'b' }, 0],
])(
  'reading after a server-side deletion with %j reports %i error(s)',
  async ({ fillsOffsets, versioned, key }, count) => {
    const world = new World();
    const stream = world.open({ caps: { ...world.engine.caps, fillsOffsets } }).stream('s', { versioned });
    await stream.append(['a', 'b', 'c'].map((key) => ({ key, data: 1 })));
    await world.engine.erase(await stream.status(), 0, key);
    await Array.fromAsync(stream.read());
    expect(world.reports).toHaveLength(count);
  },
);

describe('a retention limit set by another process', () => {
  async function limitedStream() {
    const world = new World();
    const stream = world.open().stream('s');
    const add = (length: number) => stream.append([1, 2, 3].map(() => ({ data: 'x'.repeat(length) })));
    await add(1000);
    await world.engine.open({ ...(await stream.status()), maxBytes: 500 });
    await world.clock.run(1000);
    return { world, stream, add };
  }

  it('takes effect within a minute', async () => {
    const { world, stream } = await limitedStream();
    await world.clock.run(60_000);
    expect(await stream.status()).toMatchObject({ maxBytes: 500, bounds: [{ start: 2 }] });
  });

  it.each([
    [300_000, 0],
    [400_000, 5],
  ])(
    'is reloaded after 1 MiB of appends (record size: %i bytes, resulting start offset: %i)',
    async (length, start) => {
      const { world, stream, add } = await limitedStream();
      await add(length);
      await world.clock.run(10);
      expect((await stream.status()).bounds).toMatchObject([{ start }]);
    },
  );

  it('is no longer polled once the stream is deleted', async () => {
    const { world, stream } = await limitedStream();
    await world.engine.delete(await stream.status());
    const find = vi.spyOn(world.engine, 'find');
    await world.clock.run(200_000);
    expect(find).toHaveBeenCalledOnce();
  });
});
