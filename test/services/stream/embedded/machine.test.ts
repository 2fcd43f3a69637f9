import { Readable } from 'node:stream';
import { describe, expect, it, vi } from 'vitest';
import { Disk } from '../../../../src/services/stream/embedded/disk.js';
import { StreamsMachine } from '../../../../src/services/stream/embedded/machine.js';
import { encodeStored } from '../../../../src/services/stream/embedded/protocol.js';
import { MAX_STREAMS } from '../../../../src/services/stream/engine.js';
import { toArray } from '../../../support/to-array.js';
import { bareMember, LAYOUT } from './bare-member.js';

const FILE = '1-0-0.records';

describe('erasing', () => {
  it('removes each key of one batch of commands', async () => {
    const { engine, info, stamp, apply, append } = await bareMember({ versioned: true });
    for (const key of 'abcabc') await append(0, key);
    await apply(...['a', 'c'].map((key) => encodeStored({ $stream: 'erase', ...info, ...stamp, partition: 0, key })));
    expect((await engine.read(info, 0, 0)).records.map(({ key }) => key)).toEqual(['b', 'b']);
  });

  it('reports a damaged file, and goes on', async () => {
    const { engine, info, files, append, report } = await bareMember({ versioned: true });
    await append(0);
    vi.spyOn(files, 'read').mockResolvedValue(new Uint8Array(3));
    await engine.erase(info, 0, 'k');
    expect(report.mock.calls).toMatchObject([[{ code: 'journal-corrupt' }]]);
  });

  it('fails when the file cannot be read', async () => {
    const { engine, info, files, append } = await bareMember({ versioned: true });
    await append(0);
    vi.spyOn(files, 'read').mockRejectedValue(new Error('a bad disk'));
    await expect(engine.erase(info, 0, 'k')).rejects.toThrow('a bad disk');
  });

  it('counts a key without records towards maxKeys, once', async () => {
    const { engine, info } = await bareMember({ versioned: true });
    for (const key of 'aabcc') await engine.erase(info, 0, key);
    await expect(engine.erase(info, 0, 'd')).rejects.toMatchObject({ code: 'stream-full' });
  });
});

describe('a request for a piece of a file', () => {
  const request = { index: 2, name: FILE, position: 0, length: 10, relay: 0 };

  it('is refused until the member has reached its index', async () => {
    const { machine, append } = await bareMember();
    await expect(machine.serveChunk(request)).rejects.toMatchObject({ code: 'unavailable' });
    await append(0);
    expect(await machine.serveChunk(request)).toHaveLength(10);
  });

  it('is relayed to each other member in turn, and no further', async () => {
    const { machine, sources } = await bareMember();
    for (const relay of [1, 2, 3]) await machine.serveChunk({ ...request, relay });
    expect(sources.ask.mock.calls).toEqual(['c', 'b', 'c'].map((member) => [member, request]));
  });

  it('tells a dropped file from a missing one', async () => {
    const { machine, engine, info, files, append } = await bareMember();
    await append(0);
    await append(0);
    await engine.read(info, 0, 0);
    await files.remove(FILE);
    expect(await machine.serveChunk(request)).toHaveLength(0);
    await engine.delete(info);
    expect(await machine.serveChunk(request)).toBeNull();
  });
});

it('keeps the times of records in order when the clock of the leader goes back', async () => {
  const { engine, info, stamp, append } = await bareMember();
  for (const time of [50, 20, 70]) {
    stamp.time = time;
    await append(0);
  }
  expect((await engine.read(info, 0, 0)).records.map(({ time }) => time)).toEqual([50, 50, 70]);
});

it('reads each partition across the gaps of two restores', async () => {
  const { engine, info, machine, append } = await bareMember();
  for (const to of [10, 20]) {
    for (const partition of [0, 1, 1]) await append(partition);
    await machine.restoredFromBackup(to);
  }
  await append(2);
  const pages = await Promise.all([0, 1, 2].map((partition) => engine.read(info, partition, 0)));
  expect(pages.map(({ records }) => records.map(({ offset }) => offset))).toEqual([[0, 10], [0, 1, 10, 11], [20]]);
});

it('ignores a trim that a later one has overtaken', async () => {
  const { engine, info, node, apply, append } = await bareMember();
  for (const key of 'abc') await append(0, key);
  await engine.trim(info, 0, 1);
  const [earlier] = node.propose.mock.lastCall!;
  await engine.trim(info, 0, 2);
  await apply(earlier);
  expect((await engine.bounds(info))[0]).toMatchObject({ start: 2, end: 3 });
});

it('keeps files small when maxBytes is, so that retention frees room', async () => {
  const { machine, append } = await bareMember({ maxBytes: 3 * 4 * 70_000 });
  for (const key of 'abcde') await append(0, key, '1'.repeat(36_000));
  expect(machine.state.segments().size).toBe(3);
});

it('refuses a partition beyond the last', async () => {
  const { append } = await bareMember();
  await expect(append(3)).rejects.toMatchObject({ code: 'invalid-option' });
});

it('refuses a new stream beyond the limit, and still changes the others', async () => {
  const {
    engine,
    info,
    machine: { state },
  } = await bareMember();
  while (state.streams.size < MAX_STREAMS - 1) state.streams.set(`${state.streams.size}`, state.find(info));
  await engine.open({ ...LAYOUT, name: 'last' });
  await expect(engine.open({ ...LAYOUT, name: 'more' })).rejects.toMatchObject({ code: 'stream-full' });
  expect(await engine.open({ ...LAYOUT, maxBytes: 9 })).toMatchObject({ maxBytes: 9 });
});

it('takes its note of the last sync back when it starts from an older snapshot', async () => {
  const { machine, files, append } = await bareMember();
  await append(0);
  const chunks = await toArray(machine.snapshot());
  await new Disk(files).sync(9);
  await machine.restore(Readable.from(chunks));
  expect(await new Disk(files).readSyncedIndex()).toBe(2);
});

it('keeps a file that is dropped during a snapshot until the next one is stored', async () => {
  const { machine, engine, info, files, append } = await bareMember();
  await append(0);
  await toArray(machine.snapshot());
  await engine.delete(info);
  await machine.snapshotStored();
  expect((await files.list()).has(FILE)).toBe(true);
  await toArray(machine.snapshot());
  await machine.snapshotStored();
  expect((await files.list()).has(FILE)).toBe(false);
});

it('erases the keys that were erased while it was away, also when it lacks no record', async () => {
  const [ahead, behind] = [await bareMember({ versioned: true }), await bareMember({ versioned: true })];
  const text = async () => new TextDecoder().decode(await behind.files.read(FILE, 0, Infinity));
  for (const { append } of [ahead, behind]) await append(0, 'k', '"secret"');
  await toArray(behind.machine.snapshot());
  expect(await text()).toContain('secret');
  await ahead.engine.erase(ahead.info, 0, 'k');
  behind.machine.start();
  await behind.machine.restore(Readable.from(ahead.machine.snapshot()));
  expect(await text()).not.toContain('secret');
});

it('fetches a file again at a start, if it has its size but was not synced', async () => {
  const [other, { machine, files, sources, append }] = [await bareMember(), await bareMember()];
  await Promise.all([other.append(0), append(0)]);
  const chunks = await toArray(machine.snapshot());
  const bytes = (await files.read(FILE, 0, Infinity)).slice();
  await files.write(FILE, 0, new Uint8Array(bytes.length));
  await new Disk(files).sync(0);
  sources.ask.mockImplementation((_, request) => other.machine.serveChunk(request));
  const restarted = new StreamsMachine({ restore() {} } as never, files, sources);
  await restarted.restore(Readable.from(chunks));
  restarted.start();
  await restarted.reconciling;
  expect(await files.read(FILE, 0, Infinity)).toEqual(bytes);
});
