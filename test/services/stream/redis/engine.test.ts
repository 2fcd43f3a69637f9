import { expect, it, onTestFinished, vi } from 'vitest';
import { RedisStreamEngine } from '../../../../src/services/stream/redis/engine.ts';
import { range } from '../../jobs/world.ts';
import { mockEvictionPolicy, mockScript } from '../../engine-client/mocked-script.ts';
import { infoOf, recordOf } from '../samples.ts';
import { memoryStore } from '../../../../src/entries/coordination.ts';

function open() {
  const script = mockScript();
  const engine = new RedisStreamEngine(script.Redis, script.settings, memoryStore({ clock: script.settings.clock }));
  onTestFinished(() => engine.close());
  return { ...script, engine };
}

it('`open` sends the requested limits, and returns the stored definition', async () => {
  const { run, engine } = open();
  run.mockResolvedValue(['s0', '5', 'other', '1', '', '70']);
  expect(await engine.open({ ...infoOf(), maxBytes: 900 })).toEqual({
    ...infoOf(5),
    id: 's0',
    hash: 'other',
    versioned: true,
    maxAgeMs: 70,
  });
  expect(run.mock.lastCall![0]).toEqual(['open', 'orders', 's1', 3, 'murmur2', 0, 900, '']);
});

it("the Redis engine routes each append to its partition's Redis key", async () => {
  const { run, engine, options } = open();
  const appends = [
    { partition: 2, expected: 0, records: [{ ...recordOf('a'), key: 'k', headers: { h: 'v' } }] },
    { partition: 0, expected: null, records: [recordOf('b'), recordOf('c')] },
    { partition: 2, expected: 4, records: [recordOf('d')] },
  ];
  await engine.append(infoOf(), appends, options);
  const [args, signal, keys] = run.mock.lastCall!;
  expect(args.toSpliced(2, 1)).toEqual(['append', 's1', '1', '1', '1', '1']);
  expect(JSON.parse(args[2] as string)).toEqual({
    partitions: [1, 2, 1],
    lasts: [1, 3, 4],
    expected: [0, false, 4],
    ids: ['a', 'b', 'c', 'd'],
    bytes: ['45', '34', '34', '34'],
    keys: ['k', false, false, false],
    headers: ['{"h":"v"}', false, false, false],
    given: [false, false, false, false],
  });
  expect(signal).toBe(options.signal);
  expect(keys?.slice(3)).toEqual(['p:stream:orders:2', 'p:stream:orders:0']);
});

it('the Redis engine returns a separate result for each append in a batch', async () => {
  const { run, engine } = open();
  run.mockResolvedValue([2, 7, null, 0, 9, 4, 'maxBytes', '10', null, 'maxmemory', null, null]);
  const appends = range(4).map(() => ({ partition: 0, expected: null, records: [recordOf('a')] }));
  const full = { refused: { code: 'stream-full' } };
  expect(await engine.append(infoOf(), appends)).toMatchObject([
    { added: 2, next: 7, version: null },
    { added: 0, next: 9, version: 4 },
    full,
    full,
  ]);
});

it('the Redis engine parses records even if their values look like field names', async () => {
  const { run, engine } = open();
  const entries = [
    '12-1 time 50 bytes 9 id key key data version 3 headers {"h":"v"} data 1',
    '13-1 time 51 bytes 9 id b data 1',
  ];
  const page = entries.map((entry) => entry.split(' ')).map(([id, ...fields]) => [id, fields]);
  run.mockResolvedValue([JSON.stringify(page), '14', 20]);
  const records = [
    { id: 'key', key: 'data', data: '1', headers: { h: 'v' }, offset: 12, time: 50, version: 3 },
    { ...recordOf('b'), offset: 13, time: 51, version: null },
  ];
  expect(await engine.read(infoOf(), 1, 12)).toEqual({ records, next: 14, end: 20 });
});

it('the Redis engine distinguishes a new key from an erased key', async () => {
  const { run, engine } = open();
  const read = () => engine.readKey(infoOf(), { partition: 1, key: 'k', afterVersion: 0 });
  run.mockResolvedValueOnce(['[]', 0]).mockResolvedValueOnce(['[]', -1]);
  expect(await read()).toEqual({ records: [], version: 0 });
  await expect(read()).rejects.toThrow('erased');
});

it('the Redis engine collects bounds across several script calls when there are many partitions', async () => {
  const { run, engine } = open();
  run.mockImplementation(async (_args, _signal, keys = []) =>
    keys.slice(3).map((key) => [Number(key.split(':')[3]), 99, 5]),
  );
  expect(await engine.bounds(infoOf(67))).toEqual(range(67).map((start) => ({ start, end: 99, bytes: 5 })));
});

it("the Redis engine reads one partition's bounds without touching the other partitions", async () => {
  const { run, engine } = open();
  run.mockResolvedValue([[4, 9, 70]]);
  expect(await engine.boundsOf(infoOf(67), 2)).toEqual({ start: 4, end: 9 });
  expect(run.mock.lastCall![2]?.slice(3)).toEqual(['p:stream:orders:2']);
});

it('`sweep` covers all partitions, and returns true if any has work left', async () => {
  const { run, engine } = open();
  run.mockResolvedValue(0).mockResolvedValueOnce(1);
  expect(await engine.sweep(infoOf(17))).toBe(true);
  expect(run).toHaveBeenCalledTimes(3);
  expect(await engine.sweep(infoOf(17))).toBe(false);
});

it.each([
  ['erase', 'k'],
  ['trim', 7],
] as const)('the Redis engine repeats the %s script until no work is left', async (call, what) => {
  const { run, engine } = open();
  run.mockResolvedValue(0).mockResolvedValueOnce(1).mockResolvedValueOnce(1);
  await engine[call](infoOf(), 2, what as never);
  expect(run.mock.calls.map(([args, , keys]) => [...args, keys?.[3]])).toEqual(
    range(3).map(() => [call, 's1', what, 'p:stream:orders:2']),
  );
});

it("the Redis engine wakes a watcher for its own stream's partitions, and after missed notifications", () => {
  const { publish, engine } = open();
  const wake = vi.fn();
  engine.watch(infoOf(), wake);
  for (const message of ['s1 0 12 2', 's11 1', 's11', null, 's1']) publish(message);
  expect(wake.mock.calls).toEqual([[0], [12], [2], [null], [null]]);
});

it.each([
  ['DELETED;', 'stream-deleted'],
  ['TRIMMED 1 2 3;', 'trimmed'],
  ['TOOMANY;', 'stream-full'],
  ['OOM command', 'stream-full'],
  ['KEYSLOST k;', 'wrong-server'],
  ['OTHERFORMAT k;', 'unknown-format'],
])('the Redis engine maps the script error %s to %s', async (words, code) => {
  const { run, engine } = open();
  run.mockRejectedValue(new Error(words));
  await expect(engine.read(infoOf(), 1, 2)).rejects.toMatchObject({ code });
});

it('the Redis engine omits a concurrently deleted stream from the list', async () => {
  const { run, engine } = open();
  run
    .mockResolvedValue(['s1', '3', 'murmur2', '0', '', ''])
    .mockResolvedValueOnce(['a', 'b', 'c'])
    .mockResolvedValueOnce(null);
  expect(await engine.list()).toEqual(['b', 'c'].map((name) => ({ ...infoOf(), name })));
});

it('the Redis engine passes one partition key to `offsetAt`, and all partition keys to `delete`', async () => {
  const { run, engine, options } = open();
  await engine.offsetAt(infoOf(), 2, 70, options);
  await engine.delete(infoOf(), options);
  expect(run.mock.calls.map(([args, signal, keys]) => [args, signal, keys?.slice(3)])).toEqual([
    [['offset_at', 's1', 70], options.signal, ['p:stream:orders:2']],
    [['delete', 'orders', 's1'], options.signal, range(3).map((n) => `p:stream:orders:${n}`)],
  ]);
});

it('the Redis engine distinguishes an erased key from a version conflict', async () => {
  const { run, engine } = open();
  run.mockResolvedValue(['erased', 'j', null, 'conflict', 'k', 7]);
  const appends = [1, 4].map((expected) => ({ partition: 0, expected, records: [recordOf('a')] }));
  expect(await engine.append(infoOf(), appends)).toMatchObject([
    { refused: { code: 'erased' } },
    { refused: { code: 'conflict', message: expect.stringContaining('version 7, and 4') } },
  ]);
});

it.each([
  ['ERR The ID specified in XADD is smaller', { code: 'wrong-server', outcome: 'unknown' }],
  ['away', { message: 'away' }],
])('the Redis engine does not treat the error "%s" as a definite rejection', async (words, error) => {
  const { run, engine } = open();
  run.mockRejectedValue(new Error(words));
  await expect(engine.append(infoOf(), [])).rejects.toMatchObject(error);
});

it('`append` sends no record to a Redis that may evict it', async () => {
  const { run, engine } = open();
  mockEvictionPolicy();
  await engine.findRisks();
  run.mockClear();
  const appending = engine.append(infoOf(), [{ partition: 0, expected: null, records: [recordOf('a')] }]);
  await expect(appending).rejects.toMatchObject({ code: 'wrong-server' });
  expect(run).not.toHaveBeenCalled();
});
