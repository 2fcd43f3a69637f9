import { describe, expect, it } from 'vitest';
import { sleep } from '../../../../src/core/waiting/index.ts';
import { RECLAIM_MS } from '../../../../src/services/stream/embedded/service.ts';
import { budget } from '../../../support/budget.ts';
import { ids, openClusterStream } from './files-fixtures.ts';
import { append, record } from './world.ts';

describe('segment files on a single member', () => {
  it.each([0, 1, 2, 3, 4, 5, 6])('loses no records after a power failure at step %d of a snapshot', async (step) => {
    await using fixture = await openClusterStream(['a']);
    const { world, add, read } = fixture;
    await add(0, 8);
    await world.snapshot('a');
    await add(8, 20);
    const reached = Promise.withResolvers<void>();
    let calls = 0;
    world.volume('a').before = () => (calls++ === step ? (reached.resolve(), world.volume('a').halt()) : undefined);
    world.running
      .get('a')!
      .member.node.snapshot()
      .then(
        () => reached.resolve(),
        () => {},
      );
    await world.run(reached.promise);
    await world.crash('a', () => (step % 2 === 0 ? 0 : 0.5));
    await world.start('a');
    expect(await read()).toEqual(ids(0, 20));
    expect(await add(19, 21)).toMatchObject({ added: 1, next: 21 });
  });

  it('truncates data beyond the snapshot at startup, without reading any records', async () => {
    await using fixture = await openClusterStream(['a']);
    const { world, add } = fixture;
    await add(0, 18);
    await world.snapshot('a');
    await world.crash('a');
    const volume = world.volume('a');
    const before = await volume.contents();
    await volume.files.write((await volume.segments()).at(-1)!, 1000, Uint8Array.of(1));
    await volume.files.write('1-0-0.records', 0, Uint8Array.of(1));
    const read: string[] = [];
    volume.before = (call, name) => call === 'read' && read.push(name);
    await world.start('a');
    expect(read).toEqual(['synced.records']);
    expect(await volume.contents()).toEqual(before);
  });

  it('takes a snapshot before deleting trimmed files', async () => {
    await using fixture = await openClusterStream(['a']);
    const { world, engine, stream, add, read } = fixture;
    await add(0, 20);
    await world.snapshot('a');
    const all = await world.volume('a').segments();
    await world.run(engine.trim(stream, 0, 17));
    await world.crash('a');
    await world.start('a');
    expect(await read()).toEqual(ids(17, 20));
    expect(await world.volume('a').segments()).toEqual(all);
    await world.run(sleep(world.clock, RECLAIM_MS + 500));
    expect(await world.volume('a').segments()).toHaveLength(2);
    await world.run(engine.delete(stream));
    await world.run(sleep(world.clock, RECLAIM_MS + 500));
    expect(await world.volume('a').segments()).toEqual([]);
  });

  it('keeps a file that is trimmed while a snapshot that references it is being stored', async () => {
    await using fixture = await openClusterStream(['a']);
    const { world, engine, stream, add, read } = fixture;
    await add(0, 20);
    const held = Promise.withResolvers<void>();
    world.volume('a').before = (call) => call === 'sync' && held.promise;
    const snapshot = world.running.get('a')!.member.node.snapshot();
    await world.run(engine.trim(stream, 0, 17));
    held.resolve();
    await world.run(snapshot);
    await world.run(sleep(world.clock, 100));
    await world.crash('a');
    await world.start('a');
    expect(await read()).toEqual(ids(17, 20));
  });

  it('rejects reads with `journal-corrupt`, whichever byte of a record is damaged', async () => {
    await using fixture = await openClusterStream(['a'], { versioned: true });
    const { world, stream, add } = fixture;
    await add(0, 1);
    await world.snapshot('a');
    const { engine } = world.running.get('a')!;
    const [name] = await world.volume('a').segments();
    const { files } = world.volume('a');
    const error = { code: 'journal-corrupt', message: expect.stringContaining(name!) as string };
    for (const [at, byte] of (await files.read(name!, 0, Infinity)).entries()) {
      await files.write(name!, at, Uint8Array.of(byte ^ 1));
      await expect(world.run(engine.read(stream, 0, 0))).rejects.toMatchObject(error);
      const ofKey = engine.readKey(stream, { partition: 0, key: 'k', afterVersion: 0 });
      await expect(world.run(ofKey)).rejects.toMatchObject(error);
      await files.write(name!, at, Uint8Array.of(byte));
    }
    await files.truncate(name!, 60);
    await expect(world.run(engine.read(stream, 0, 0))).rejects.toMatchObject(error);
  });

  it('refuses to start when all its segment files are missing', async () => {
    await using fixture = await openClusterStream(['a']);
    const { world, add } = fixture;
    await add(0, 20);
    await world.snapshot('a');
    await world.crash('a');
    const [name] = await world.volume('a').segments();
    const { files } = world.volume('a');
    for (const each of (await files.list()).keys()) await files.remove(each);
    const message = expect.stringContaining(name!) as string;
    await expect(world.start('a')).rejects.toMatchObject({ code: 'journal-missing-file', message });
  });

  it('stops when the disk is full, and has every record after a restart with free space', async () => {
    await using fixture = await openClusterStream(['a']);
    const { world, engine, stream, add, read } = fixture;
    await add(0, 5);
    world.volume('a').before = () => Promise.reject(Object.assign(new Error('no space left'), { code: 'ENOSPC' }));
    await expect(world.snapshot('a')).rejects.toMatchObject({ code: 'journal-full' });
    const waiting = append(engine, stream, [record('r5')]);
    await world.run(sleep(world.clock, 100));
    expect(world.running.get('a')!.member.status().failed?.message).toMatch(/make room on the disk/);
    await world.crash('a');
    await world.start('a');
    await world.run(waiting);
    expect(await read()).toEqual(ids(0, 6));
  });

  it("erases a key's bytes from disk, even after a crash before the sync", async () => {
    await using fixture = await openClusterStream(['a'], { versioned: true });
    const { world, engine, stream, add, read } = fixture;
    await add(0, 9, 'secret');
    await add(9, 10);
    await world.snapshot('a');
    await world.run(engine.erase(stream, 0, 'secret'));
    expect(await world.volume('a').has('secret')).toBe(false);
    await world.crash('a', () => 0.5);
    await world.start('a');
    expect(await read()).toEqual(['r9']);
    expect(await world.volume('a').has('secret')).toBe(false);
  });
});

describe('a stream cluster with several members', () => {
  /** Opens a cluster in which c was down while the others appended, erased a key and took a snapshot. */
  async function withLaggingMember() {
    const fixture = await openClusterStream(['a', 'b', 'c'], { versioned: true });
    const { world, engine, stream, add } = fixture;
    await add(0, 7, 'secret');
    await world.clock.run(500);
    await world.snapshot('c');
    await world.crash('c');
    await add(7, 30);
    await world.run(engine.erase(stream, 0, 'secret'));
    await world.clock.run(500);
    for (const id of ['a', 'b']) await world.snapshot(id);
    return fixture;
  }

  it.each(budget([5], [1, 3, 5, 8, 12, Infinity]))(
    'a lagging member catches up despite a power failure after %d writes',
    async (most) => {
      await using fixture = await withLaggingMember();
      const { world, read } = fixture;
      const volume = world.volume('c');
      await world.start('c');
      let writes = 0;
      volume.before = (call) => call === 'write' && writes++ === most && volume.halt();
      await world.clock.run(3000);
      expect(writes).toBeGreaterThan(Math.min(most, 12));
      await world.crash('c', () => 0.5);
      await world.start('c');
      expect(await read(await world.lead('c'))).toEqual(ids(7, 30));
      expect(await volume.has('secret')).toBe(false);
      expect(await volume.contents()).toEqual(await world.volume('a').contents());
    },
  );

  it('a joining member becomes a voter only after it has fetched all files', async () => {
    await using fixture = await openClusterStream(['a']);
    const { world, add, read } = fixture;
    await add(0, 40);
    await world.snapshot('a');
    const { member } = world.running.get('a')!;
    await world.start('new', { members: undefined as never });
    await world.run(sleep(world.clock, 100));
    const held = Promise.withResolvers<void>();
    world.volume('new').before = (call) => call === 'write' && held.promise;
    const joining = member.node.changeMembers({ type: 'add', member: { id: 'new', address: null } });
    await world.clock.run(25_000);
    await add(40, 50);
    await world.snapshot('a');
    expect(member.status().members).toEqual(['a']);
    held.resolve();
    await world.run(joining);
    expect(await read(await world.lead('new'))).toEqual(ids(0, 50));
  });

  it('a lagging member does not copy damaged bytes from a peer', async () => {
    await using fixture = await withLaggingMember();
    const { world, read } = fixture;
    const names = (await world.volume('a').segments()).filter((name) => name.split('-')[2]!.length > 11);
    await world.volume('a').files.write(names[0]!, 70, Uint8Array.of(255));
    await world.volume('b').files.write(names[1]!, 70, Uint8Array.of(255));
    await world.start('c');
    expect(await read(await world.lead('c'))).toEqual(ids(7, 30));
  });

  it('a partitioned leader does not return stale bounds', async () => {
    await using fixture = await openClusterStream(['a', 'b', 'c']);
    const { world, stream } = fixture;
    const former = await world.lead('a');
    for (const id of ['b', 'c']) world.network.disconnect('a', id);
    const bounds = former.bounds(stream);
    await world.run(append(world.running.get('b')!.engine, stream, [record('new')]));
    for (const id of ['b', 'c']) world.network.connect('a', id);
    expect(await world.run(bounds)).toMatchObject([{ end: 1 }]);
  });
});
