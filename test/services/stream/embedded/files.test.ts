import { describe, expect, it } from 'vitest';
import { deferred, pause } from '../../../../src/base/waiting/index.js';
import type { StreamEngine, StreamInfo } from '../../../../src/entries/stream.js';
import { RECLAIM_MS } from '../../../../src/services/stream/embedded/service.js';
import { budget } from '../../../budget.js';
import { append, definition, readAll, record, World } from './world.js';

const SMALL = { segmentBytes: 300, trailingEntries: 0, maxTrailingEntries: 0 };
const ids = (from: number, to: number) => Array.from({ length: to - from }, (_, n) => `r${from + n}`);

async function opened(members: string[], more: Partial<StreamInfo> = {}) {
  const world = await World.open(members, SMALL);
  const { engine } = world.client();
  const stream = await world.run(engine.open(definition('s', more)));
  const add = (from: number, to: number, key = 'k') =>
    world.run(
      append(
        engine,
        stream,
        ids(from, to).map((id) => record(id, key)),
      ),
    );
  const read = async (of: StreamEngine = engine) => (await world.run(readAll(of, stream))).map(({ id }) => id);
  return { world, engine, stream, add, read, [Symbol.asyncDispose]: () => world[Symbol.asyncDispose]() };
}

describe('a lone member', () => {
  it.each([0, 1, 2, 3, 4, 5, 6])('has all after a loss of power at step %d of a snapshot', async (step) => {
    await using scene = await opened(['a']);
    const { world, add, read } = scene;
    await add(0, 8);
    await world.snapshot('a');
    await add(8, 20);
    const reached = deferred();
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

  it('has the records, versions, ids and sizes of each stream and partition from its snapshot', async () => {
    await using world = await World.open(['a'], SMALL);
    const { engine } = world.client();
    const places: [StreamInfo, number][] = [];
    for (const name of ['x', 'plain', 'y']) {
      const stream = await world.run(
        engine.open(definition(name, { partitions: 3, versioned: name !== 'plain', maxBytes: 1e6 })),
      );
      for (const partition of [0, 1, 2]) places.push([stream, partition]);
    }
    const inEach = <Value>(call: (stream: StreamInfo, partition: number, at: number) => Promise<Value>) =>
      world.run(Promise.all(places.map((place, at) => call(...place, at))));
    const fill = (more: number) =>
      inEach((stream, partition, at) =>
        append(
          engine,
          stream,
          ids(0, at + more).map((id, n) => record(id, n === 0 ? 'gone' : 'k')),
          partition,
        ),
      );
    const contents = () =>
      inEach((stream, partition) =>
        Promise.all([readAll(engine, stream, partition), engine.bounds(stream), engine.list()]),
      );
    await fill(2);
    await inEach((stream, partition) =>
      stream.versioned ? engine.erase(stream, partition, 'gone') : engine.trim(stream, partition, partition),
    );
    const before = await contents();
    await world.snapshot('a');
    await world.crash('a', () => 0);
    await world.start('a');
    expect(await contents()).toEqual(before);
    expect(await fill(3)).toEqual(
      places.map(([{ versioned }], at) => ({ added: 1, next: at + 3, version: versioned ? at + 2 : null })),
    );
  });

  it('reads no records at a start, and cuts off what is beyond its snapshot', async () => {
    await using scene = await opened(['a']);
    const { world, add } = scene;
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

  it('reads the records of a key that lie close together in few calls', async () => {
    await using world = await World.open(['a']);
    const { engine } = world.client();
    const stream = await world.run(engine.open(definition('s', { versioned: true })));
    await world.run(
      append(
        engine,
        stream,
        ids(0, 1000).map((id) => record(id, 'k')),
      ),
    );
    await world.snapshot('a');
    let reads = 0;
    world.volume('a').before = (call) => void (call === 'read' && reads++);
    const { records } = await world.run(engine.readKey(stream, { partition: 0, key: 'k', afterVersion: 0 }));
    expect(records.map(({ id }) => id)).toEqual(ids(0, 1000));
    expect(reads).toBeLessThan(20);
  });

  it('deletes trimmed files only after a snapshot, which it takes for that', async () => {
    await using scene = await opened(['a']);
    const { world, engine, stream, add, read } = scene;
    await add(0, 20);
    await world.snapshot('a');
    const all = await world.volume('a').segments();
    await world.run(engine.trim(stream, 0, 17));
    await world.crash('a');
    await world.start('a');
    expect(await read()).toEqual(ids(17, 20));
    expect(await world.volume('a').segments()).toEqual(all);
    await world.run(pause(world.clock, RECLAIM_MS + 500));
    expect(await world.volume('a').segments()).toHaveLength(2);
    await world.run(engine.delete(stream));
    await world.run(pause(world.clock, RECLAIM_MS + 500));
    expect(await world.volume('a').segments()).toEqual([]);
  });

  it('keeps a file that is trimmed while a snapshot with it is being stored', async () => {
    await using scene = await opened(['a']);
    const { world, engine, stream, add, read } = scene;
    await add(0, 20);
    const held = deferred();
    world.volume('a').before = (call) => call === 'sync' && held.promise;
    const snapshot = world.running.get('a')!.member.node.snapshot();
    await world.run(engine.trim(stream, 0, 17));
    held.resolve();
    await world.run(snapshot);
    await world.run(pause(world.clock, 100));
    await world.crash('a');
    await world.start('a');
    expect(await read()).toEqual(ids(17, 20));
  });

  it('never gives a wrong record, whichever byte is damaged', async () => {
    await using scene = await opened(['a'], { versioned: true });
    const { world, stream, add } = scene;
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

  it('says that a file is missing, and does not start', async () => {
    await using scene = await opened(['a']);
    const { world, add } = scene;
    await add(0, 20);
    await world.snapshot('a');
    await world.crash('a');
    const [name] = await world.volume('a').segments();
    await world.volume('a').files.remove(name!);
    const message = expect.stringContaining(name!) as string;
    await expect(world.start('a')).rejects.toMatchObject({ code: 'journal-missing-file', message });
  });

  it('stops when its disk is full, and has all once there is room', async () => {
    await using scene = await opened(['a']);
    const { world, engine, stream, add, read } = scene;
    await add(0, 5);
    world.volume('a').before = () => Promise.reject(Object.assign(new Error('no space left'), { code: 'ENOSPC' }));
    await expect(world.snapshot('a')).rejects.toMatchObject({ code: 'journal-full' });
    const waiting = append(engine, stream, [record('r5')]);
    await world.run(pause(world.clock, 100));
    expect(world.running.get('a')!.member.status().failed?.message).toMatch(/make room on the disk/);
    await world.crash('a');
    await world.start('a');
    await world.run(waiting);
    expect(await read()).toEqual(ids(0, 6));
  });

  it('erases the bytes of a key, also if it crashes before they are synced', async () => {
    await using scene = await opened(['a'], { versioned: true });
    const { world, engine, stream, add, read } = scene;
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

describe('one of three members', () => {
  /** The member c was away while the others wrote, erased and took a snapshot. */
  async function behind() {
    const scene = await opened(['a', 'b', 'c'], { versioned: true });
    const { world, engine, stream, add } = scene;
    await add(0, 7, 'secret');
    await world.clock.run(500);
    await world.snapshot('c');
    await world.crash('c');
    await add(7, 30);
    await world.run(engine.erase(stream, 0, 'secret'));
    await world.clock.run(500);
    for (const id of ['a', 'b']) await world.snapshot(id);
    return scene;
  }

  it.each(budget([5], [1, 3, 5, 8, 12, Infinity]))(
    'fetches what it lacks, with a loss of power after %d writes',
    async (most) => {
      await using scene = await behind();
      const { world, read } = scene;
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

  it('joins while others append, and votes only once it has the files, however long that takes', async () => {
    await using scene = await opened(['a']);
    const { world, add, read } = scene;
    await add(0, 40);
    await world.snapshot('a');
    const { member } = world.running.get('a')!;
    await world.start('new', { members: undefined as never });
    await world.run(pause(world.clock, 100));
    const held = deferred();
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

  it('takes no damaged bytes from another', async () => {
    await using scene = await behind();
    const { world, read } = scene;
    const names = (await world.volume('a').segments()).filter((name) => name.split('-')[2]!.length > 11);
    await world.volume('a').files.write(names[0]!, 70, Uint8Array.of(255));
    await world.volume('b').files.write(names[1]!, 70, Uint8Array.of(255));
    await world.start('c');
    expect(await read(await world.lead('c'))).toEqual(ids(7, 30));
  });

  it('fetches a file that was deleted, from a member that needs its vote first', async () => {
    await using scene = await opened(['a', 'b', 'c']);
    const { world, add, read } = scene;
    await add(0, 20);
    await world.clock.run(500);
    await world.snapshot('c');
    for (const id of world.ids) await world.crash(id);
    await world.volume('c').files.remove((await world.volume('c').segments())[1]!);
    for (const id of ['c', 'b']) await world.start(id);
    expect(await read(await world.lead('c'))).toEqual(ids(0, 20));
  });

  it('does without a file that the others have trimmed', async () => {
    await using scene = await opened(['a', 'b', 'c']);
    const { world, engine, stream, add, read } = scene;
    await add(0, 20);
    await world.clock.run(500);
    await world.snapshot('c');
    await world.crash('c');
    await world.volume('c').files.remove((await world.volume('c').segments())[0]!);
    await world.run(engine.trim(stream, 0, 15));
    await world.run(pause(world.clock, RECLAIM_MS + 500));
    await world.start('c');
    expect(await read(await world.lead('c'))).toEqual(ids(15, 20));
  });

  it('gives no outdated end as a leader that is cut off', async () => {
    await using scene = await opened(['a', 'b', 'c']);
    const { world, stream } = scene;
    const former = await world.lead('a');
    for (const id of ['b', 'c']) world.network.disconnect('a', id);
    const bounds = former.bounds(stream);
    await world.run(append(world.running.get('b')!.engine, stream, [record('new')]));
    for (const id of ['b', 'c']) world.network.connect('a', id);
    expect(await world.run(bounds)).toMatchObject([{ end: 1 }]);
  });

  it('wakes a client after the leader has crashed', async () => {
    await using scene = await opened(['a', 'b', 'c']);
    const { world, engine, stream, add } = scene;
    const woken: unknown[] = [];
    await world.lead('a');
    engine.watch(stream, (partition) => woken.push(partition));
    await world.clock.run(500);
    await world.crash('a');
    woken.length = 0;
    await add(0, 1);
    await world.clock.run(1000);
    expect(woken).toEqual([0]);
  });
});

describe('a leader whose disk fails', () => {
  it('makes way when a read notices that it is full, and another member answers', async () => {
    await using scene = await opened(['a', 'b', 'c']);
    const { world, add, read } = scene;
    await world.lead('a');
    await add(0, 5);
    world.volume('a').before = () => Promise.reject(Object.assign(new Error('no space left'), { code: 'ENOSPC' }));
    expect(await read()).toEqual(ids(0, 5));
    expect(world.running.get('a')!.member.status().failed?.message).toMatch(/make room on the disk/);
  });

  it("gives a new member, which knows no other yet, a follower's copy of a damaged file", async () => {
    await using scene = await opened(['a', 'b', 'c']);
    const { world, add, read } = scene;
    await world.lead('a');
    await add(0, 20);
    await world.snapshot('a');
    await world.volume('a').files.write((await world.volume('a').segments())[0]!, 100, new Uint8Array(50));
    await world.start('d', { members: undefined as never });
    await world.run(world.running.get('a')!.member.changeMembers({ type: 'add', member: { id: 'd', address: null } }));
    await world.lead('d');
    expect(await read()).toEqual(ids(0, 20));
  });

  it('says which member has the damaged file, to the reader and to its operator', async () => {
    await using scene = await opened(['a', 'b', 'c']);
    const { world, add, read } = scene;
    await world.lead('b');
    await add(0, 5);
    await world.snapshot('b');
    await world.volume('b').files.truncate((await world.volume('b').segments())[0]!, 10);
    const error = { code: 'journal-corrupt', message: expect.stringContaining('on the member b') as string };
    await expect(read()).rejects.toMatchObject(error);
    expect(world.errors).toContainEqual(expect.objectContaining(error));
  });
});
