import { Readable } from 'node:stream';
import { describe, expect, it, vi } from 'vitest';
import { Disk } from '../../../../src/services/stream/embedded/disk.ts';
import { StreamsMachine } from '../../../../src/services/stream/embedded/machine.ts';
import { encodeStored } from '../../../../src/services/stream/embedded/protocol.ts';
import { MAX_STREAMS } from '../../../../src/services/stream/engine.ts';
import { bareMember, LAYOUT } from './bare-member.ts';

const FILE = '1-0-0.records';

describe('erasing a key', () => {
  it('erases every key when several erase commands are applied in one batch', async () => {
    const { engine, info, stamp, apply, append } = await bareMember({ versioned: true });
    for (const key of 'abcabc') await append(0, key);
    await apply(...['a', 'c'].map((key) => encodeStored({ $stream: 'erase', ...info, ...stamp, partition: 0, key })));
    expect((await engine.read(info, 0, 0)).records.map(({ key }) => key)).toEqual(['b', 'b']);
  });

  it('succeeds despite a damaged file, and reports the damage', async () => {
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

  it('counts an erased key without records once towards `maxKeys`', async () => {
    const { engine, info } = await bareMember({ versioned: true });
    for (const key of 'aabcc') await engine.erase(info, 0, key);
    await expect(engine.erase(info, 0, 'd')).rejects.toMatchObject({ code: 'stream-full' });
  });
});

describe('serveChunk', () => {
  const request = { index: 2, name: FILE, position: 0, length: 10, relay: 0 };

  it('rejects a request until the member has applied the requested index', async () => {
    const { machine, append } = await bareMember();
    await expect(machine.serveChunk(request)).rejects.toMatchObject({ code: 'unavailable' });
    await append(0);
    expect(await machine.serveChunk(request)).toHaveLength(10);
  });

  it('relays a request to each other member in turn, for one hop only', async () => {
    const { machine, sources } = await bareMember();
    for (const relay of [1, 2, 3]) await machine.serveChunk({ ...request, relay });
    expect(sources.ask.mock.calls).toEqual(['c', 'b', 'c'].map((member) => [member, request]));
  });

  it('returns `null` for a dropped file, and no bytes for a missing file', async () => {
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

it("a stream member keeps record times monotonic when the leader's clock moves backwards", async () => {
  const { engine, info, stamp, append } = await bareMember();
  for (const time of [50, 20, 70]) {
    stamp.time = time;
    await append(0);
  }
  expect((await engine.read(info, 0, 0)).records.map(({ time }) => time)).toEqual([50, 50, 70]);
});

it('a stream member reads each partition across the offset gaps left by two restores', async () => {
  const { engine, info, machine, append } = await bareMember();
  for (const to of [10, 20]) {
    for (const partition of [0, 1, 1]) await append(partition);
    await machine.restoredFromBackup(to);
  }
  await append(2);
  const pages = await Promise.all([0, 1, 2].map((partition) => engine.read(info, partition, 0)));
  expect(pages.map(({ records }) => records.map(({ offset }) => offset))).toEqual([[0, 10], [0, 1, 10, 11], [20]]);
});

it('a stream member ignores a stale trim that is applied after a newer trim', async () => {
  const { engine, info, node, apply, append } = await bareMember();
  for (const key of 'abc') await append(0, key);
  await engine.trim(info, 0, 1);
  const [earlier] = node.propose.mock.lastCall!;
  await engine.trim(info, 0, 2);
  await apply(earlier);
  expect((await engine.bounds(info))[0]).toMatchObject({ start: 2, end: 3 });
});

it('a stream member uses small segments when `maxBytes` is small, so that retention can free space', async () => {
  const { machine, append } = await bareMember({ maxBytes: 3 * 4 * 70_000 });
  for (const key of 'abcde') await append(0, key, '1'.repeat(36_000));
  expect(machine.state.segments().size).toBe(3);
});

it('a stream member rejects an append to a partition that does not exist', async () => {
  const { append } = await bareMember();
  await expect(append(3)).rejects.toMatchObject({ code: 'invalid-option' });
});

it('a stream member rejects a new stream at `MAX_STREAMS`, but still updates existing streams', async () => {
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

it('a stream member lowers the synced index when it restores an older snapshot', async () => {
  const { machine, files, append } = await bareMember();
  await append(0);
  const chunks = await Array.fromAsync(machine.snapshot());
  await new Disk(files).sync(9);
  await machine.restore(Readable.from(chunks));
  expect(await new Disk(files).readSyncedIndex()).toBe(2);
});

it('a stream member keeps a file dropped during a snapshot until the next snapshot is stored', async () => {
  const { machine, engine, info, files, append } = await bareMember();
  await append(0);
  await Array.fromAsync(machine.snapshot());
  await engine.delete(info);
  await machine.snapshotStored();
  expect((await files.list()).has(FILE)).toBe(true);
  await Array.fromAsync(machine.snapshot());
  await machine.snapshotStored();
  expect((await files.list()).has(FILE)).toBe(false);
});

it('installing a snapshot applies missed erasures, even if no records are missing', async () => {
  const [ahead, behind] = [await bareMember({ versioned: true }), await bareMember({ versioned: true })];
  const text = async () => new TextDecoder().decode(await behind.files.read(FILE, 0, Infinity));
  for (const { append } of [ahead, behind]) await append(0, 'k', '"secret"');
  await Array.fromAsync(behind.machine.snapshot());
  expect(await text()).toContain('secret');
  await ahead.engine.erase(ahead.info, 0, 'k');
  behind.machine.start();
  await behind.machine.restore(Readable.from(ahead.machine.snapshot()));
  expect(await text()).not.toContain('secret');
});

it('a stream member refetches an unsynced file at startup, even if its size is correct', async () => {
  const [other, { machine, files, sources, append }] = [await bareMember(), await bareMember()];
  await Promise.all([other.append(0), append(0)]);
  const chunks = await Array.fromAsync(machine.snapshot());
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
