import { describe, expect, it } from 'vitest';
import { sleep } from '../../../../src/core/waiting/index.ts';
import type { StreamInfo } from '../../../../src/entries/stream.ts';
import { RECLAIM_MS } from '../../../../src/services/stream/embedded/service.ts';
import { ids, openClusterStream, SMALL } from './files-fixtures.ts';
import { append, definition, readAll, record, World } from './world.ts';

describe('segment files on a single member', () => {
  it('restores the records, versions, ids and sizes of every partition from a snapshot', async () => {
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

  it('reads 1,000 adjacent records of a key in fewer than 20 disk reads', async () => {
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
});

describe('a three-member stream cluster', () => {
  it('restores a deleted segment file from a peer when only two members are running', async () => {
    await using fixture = await openClusterStream(['a', 'b', 'c']);
    const { world, add, read } = fixture;
    await add(0, 20);
    await world.clock.run(500);
    await world.snapshot('c');
    for (const id of world.ids) await world.crash(id);
    await world.volume('c').files.remove((await world.volume('c').segments())[1]!);
    for (const id of ['c', 'b']) await world.start(id);
    expect(await read(await world.lead('c'))).toEqual(ids(0, 20));
  });

  it('recovers without a missing file that the other members have trimmed', async () => {
    await using fixture = await openClusterStream(['a', 'b', 'c']);
    const { world, engine, stream, add, read } = fixture;
    await add(0, 20);
    await world.clock.run(500);
    await world.snapshot('c');
    await world.crash('c');
    await world.volume('c').files.remove((await world.volume('c').segments())[0]!);
    await world.run(engine.trim(stream, 0, 15));
    await world.run(sleep(world.clock, RECLAIM_MS + 500));
    await world.start('c');
    expect(await read(await world.lead('c'))).toEqual(ids(15, 20));
  });

  it('notifies a watching client of appends after the leader has crashed', async () => {
    await using fixture = await openClusterStream(['a', 'b', 'c']);
    const { world, engine, stream, add } = fixture;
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
  it('fails over to another member when a read finds the disk full', async () => {
    await using fixture = await openClusterStream(['a', 'b', 'c']);
    const { world, add, read } = fixture;
    await world.lead('a');
    await add(0, 5);
    world.volume('a').before = () => Promise.reject(Object.assign(new Error('no space left'), { code: 'ENOSPC' }));
    expect(await read()).toEqual(ids(0, 5));
    expect(world.running.get('a')!.member.status().failed?.message).toMatch(/make room on the disk/);
  });

  it("relays a follower's copy of a damaged file to a joining member", async () => {
    await using fixture = await openClusterStream(['a', 'b', 'c']);
    const { world, add, read } = fixture;
    await world.lead('a');
    await add(0, 20);
    await world.snapshot('a');
    await world.volume('a').files.write((await world.volume('a').segments())[0]!, 100, new Uint8Array(50));
    await world.start('d', { members: undefined as never });
    await world.run(world.running.get('a')!.member.changeMembers({ type: 'add', member: { id: 'd', address: null } }));
    await world.lead('d');
    expect(await read()).toEqual(ids(0, 20));
  });
});
