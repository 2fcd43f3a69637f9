import { describe, expect, it, vi } from 'vitest';
import type { SegmentFiles } from '../../../../src/services/stream/embedded/files.ts';
import { REPAIR_INTERVAL_MS } from '../../../../src/services/stream/embedded/repairs.ts';
import type { StreamDefinition } from '../../../../src/services/stream/engine.ts';
import { manifestsIn } from '../../../../src/storage/record-files.ts';
import { unavailable } from '../../jobs/world.ts';
import { bareMember } from './bare-member.ts';
import { ids, openClusterStream } from './files-fixtures.ts';

const FILE = '1-0-0.records';
const HEAD = 5;
const BODY = 60;

async function flipBit(files: SegmentFiles, name: string, at: number): Promise<void> {
  await files.write(name, at, Uint8Array.of((await files.read(name, at, 1))[0]! ^ 1));
}

/** Starts a member with nine equal-sized records at times 0, 10, 20 and so on. Its peers initially have no copy. */
async function memberWithRecords(definition: Partial<StreamDefinition> = {}) {
  const member = await bareMember(definition);
  const { machine, files, sources, stamp, engine, info } = member;
  for (; stamp.time < 90; stamp.time += 10) await member.append(0, 'k', `"${'secret'.repeat(5)}"`);
  await Array.fromAsync(machine.snapshot());
  machine.start();
  const good = await files.read(FILE, 0, Infinity);
  const size = good.length / 9;
  const offer = (copy: Uint8Array) =>
    sources.ask.mockImplementation(async (_, { position, length }) => copy.slice(position, position + length));
  offer(new Uint8Array(0));
  const damage = (offset: number, at: number) => flipBit(files, FILE, offset * size + at);
  const page = async (from: number) => (await engine.read(info, 0, from)).records.map(({ offset }) => offset);
  return { ...member, good, size, offer, damage, page };
}

describe('file damage with no intact copy on any member', () => {
  it.each([HEAD, BODY])(
    'fails reads only of records damaged at byte %d, and names the next good offset',
    async (at) => {
      const { damage, page, report } = await memberWithRecords();
      for (const offset of [2, 3, 6, 8]) await damage(offset, at);
      expect([await page(0), await page(4), await page(5), await page(7)]).toEqual([[0, 1], [4, 5], [5], [7]]);
      for (const [from, next] of Object.entries({ 2: 4, 3: 4, 6: 7, 8: 9 })) {
        const message = expect.stringMatching(`member a.*${FILE}.*offset ${next}$`) as string;
        await expect(page(Number(from))).rejects.toMatchObject({ code: 'journal-corrupt', message });
      }
      expect(report).toHaveBeenCalledOnce();
    },
  );

  it('fails a search by time whose result may lie in the damaged range', async () => {
    const { damage, engine, info } = await memberWithRecords();
    await damage(3, HEAD);
    await expect(engine.offsetAt(info, 0, 25)).rejects.toMatchObject({ code: 'journal-corrupt' });
    expect(await engine.offsetAt(info, 0, 45)).toBe(5);
  });

  it('reports the loss once, and lists it as a problem until it is trimmed', async () => {
    const { damage, engine, info, machine, clock, report, size } = await memberWithRecords();
    const { bytes } = (await engine.bounds(info))[0]!;
    await damage(3, HEAD);
    await clock.run(4 * REPAIR_INTERVAL_MS);
    expect(report.mock.calls).toMatchObject([[{ code: 'journal-corrupt' }], [{ code: 'journal-missing-file' }]]);
    expect(machine.repairs.problems('a')[0]!.message).toContain(`${size} bytes of the stream "s"`);
    await engine.trim(info, 0, 4);
    await clock.run(2 * REPAIR_INTERVAL_MS);
    expect(machine.repairs.problems('a')).toEqual([]);
    expect((await engine.bounds(info))[0]).toMatchObject({ start: 4, bytes: (bytes! / 9) * 5 });
  });

  it('blocks trimming only until the damaged record is older than `maxAgeMs`', async () => {
    const { damage, engine, info, stamp } = await memberWithRecords({ maxAgeMs: 100 });
    await damage(3, HEAD);
    for (const [time, start] of [
      [125, 0],
      [145, 5],
    ] as const) {
      stamp.time = time;
      await engine.sweep(info);
      expect((await engine.bounds(info))[0]).toMatchObject({ start });
    }
  });

  it('rejects reads with `unavailable` while a peer does not respond', async () => {
    const { damage, service, info, sources } = await memberWithRecords();
    await damage(0, BODY);
    sources.ask.mockRejectedValueOnce(unavailable());
    await expect(service.answer({ $stream: 'read', ...info, partition: 0, from: 0 }, undefined)).rejects.toMatchObject({
      code: 'unavailable',
    });
  });

  it('does not report data loss while a peer that may have a copy is unavailable', async () => {
    const { damage, sources, clock, report, offer } = await memberWithRecords();
    await damage(0, BODY);
    sources.ask.mockRejectedValue(unavailable());
    await clock.run(4 * REPAIR_INTERVAL_MS);
    expect(report.mock.calls).toMatchObject([[{ code: 'journal-corrupt' }]]);
    offer(new Uint8Array(0));
    await clock.run(2 * REPAIR_INTERVAL_MS);
    expect(report.mock.lastCall).toMatchObject([{ code: 'journal-missing-file' }]);
  });

  it('shows the damage in the cluster status even if only a follower has found it', async () => {
    await using fixture = await openClusterStream(['a', 'b', 'c']);
    const { world, add } = fixture;
    await world.lead('a');
    await add(0, 20);
    await world.clock.run(500);
    for (const id of world.ids) await world.snapshot(id);
    await world.crash('c');
    const [name] = await world.volume('a').segments();
    for (const id of world.ids) await world.volume(id).files.remove(name!);
    const { member } = await world.start('c');
    await world.clock.run(REPAIR_INTERVAL_MS / 2);
    expect((await world.run(member.clusterStatus())).problems).toMatchObject([{ reason: 'journal-corrupt' }]);
  });

  it.each([[['a']], [['a', 'b', 'c']]])('still lets members %j start, append and add a new member', async (members) => {
    await using fixture = await openClusterStream(members);
    const { world, engine, stream, add, read } = fixture;
    await add(0, 20);
    await world.clock.run(500);
    for (const id of members) await world.snapshot(id);
    for (const id of members) await world.crash(id);
    const [name] = (await world.volume('a').segments()).filter((one) => one.endsWith('-0.records'));
    for (const id of members) await world.volume(id).files.remove(name!);
    for (const id of members) await world.start(id);
    await add(20, 22);
    const { member } = await world.start('d', { members: undefined as never });
    await world.run(world.running.get('a')!.member.changeMembers({ type: 'add', member: { id: 'd', address: null } }));
    await world.lead('d');
    expect(member.node.status().problems).toMatchObject([{ member: 'd', reason: 'journal-corrupt', isRunning: true }]);
    await world.run(engine.trim(stream, 0, 10));
    expect(await read()).toEqual(ids(10, 22));
  });
});

describe('repairing a segment file', () => {
  it('fetches only the damaged records, while the read waits', async () => {
    const { damage, offer, good, page, sources, size } = await memberWithRecords();
    for (const offset of [0, 4, 8]) await damage(offset, HEAD);
    offer(good);
    expect(await page(0)).toHaveLength(9);
    expect(sources.ask.mock.calls.map(([, { position, length }]) => [position, length])).toEqual(
      [0, 4, 8].map((offset) => [offset * size, size]),
    );
  });

  it('rebuilds an intact file from two damaged copies', async () => {
    const { files, good, page, sources, size } = await memberWithRecords();
    await files.remove(FILE);
    sources.ask.mockImplementation(async (member, { position, length }) => {
      const at = (member === 'b' ? 5 : 2) * size;
      return good
        .slice()
        .fill(0, at, at + size + 9)
        .slice(position, position + length);
    });
    await page(0);
    expect(await files.read(FILE, 0, Infinity)).toEqual(good);
  });

  it('treats an EIO read error as repairable damage', async () => {
    const { files, offer, good, page } = await memberWithRecords();
    offer(good);
    vi.spyOn(files, 'read').mockRejectedValueOnce({ code: 'EIO' }).mockRejectedValueOnce({ code: 'EIO' });
    expect(await page(0)).toHaveLength(9);
  });

  it('finishes an erasure that the damage interrupted', async () => {
    const { damage, offer, good, engine, info, files, machine } = await memberWithRecords({ versioned: true });
    await damage(4, HEAD);
    await engine.erase(info, 0, 'k');
    offer(good);
    await machine.repairs.round();
    expect(Buffer.from(await files.read(FILE, 0, Infinity)).includes('secret')).toBe(false);
  });

  it('finishes that erasure even if the repair of another file fails', async () => {
    const member = await memberWithRecords({ versioned: true, partitions: 2 });
    const { damage, offer, good, engine, info, files, machine } = member;
    const other = '1-1-0.records';
    await member.append(1, 'other', '1');
    await Array.fromAsync(machine.snapshot());
    await damage(4, HEAD);
    await engine.erase(info, 0, 'k');
    const read = files.read.bind(files);
    vi.spyOn(files, 'read').mockImplementation((name, ...range) =>
      name === other ? Promise.reject(new Error('too many open files')) : read(name, ...range),
    );
    machine.repairs.add([{ name: other, from: 0, to: (await read(other, 0, Infinity)).length }]);
    await machine.repairs.round().catch(() => undefined);
    offer(good);
    await expect(machine.repairs.round()).rejects.toThrow('too many open files');
    expect(Buffer.from(await read(FILE, 0, Infinity)).includes('secret')).toBe(false);
  });

  it('repairs records and the manifest in a periodic scan, without any read', async () => {
    const { damage, offer, good, files, clock } = await memberWithRecords();
    const manifests = manifestsIn([...(await files.list()).keys()]);
    expect(manifests).toEqual(['synced-10.records']);
    const contents = () => Promise.all([FILE, ...manifests].map((name) => files.read(name, 0, Infinity)));
    const before = await contents();
    offer(good);
    for (const harm of [() => damage(8, BODY), () => files.remove(FILE), () => flipBit(files, manifests[0]!, 9)]) {
      await harm();
      await clock.run(REPAIR_INTERVAL_MS + 100);
      expect(await contents()).toEqual(before);
    }
  });
});

it.each(['during', 'after'])('damage that is found %s a repair of the same file is repaired too', async (when) => {
  const { damage, machine, sources, files, good, size, offer, clock } = await memberWithRecords();
  const find = async (offset: number): Promise<void> => {
    await damage(offset, BODY);
    machine.repairs.add([{ name: FILE, from: offset * size, to: (offset + 1) * size }]);
  };
  offer(good);
  sources.ask.mockImplementationOnce(async (_, { position, length }) => {
    if (when === 'during') await find(6);
    return good.slice(position, position + length);
  });
  await find(2);
  await clock.run(10);
  if (when === 'after') await find(6);
  await machine.repairs.round();
  expect(await files.read(FILE, 0, Infinity)).toEqual(good);
});
