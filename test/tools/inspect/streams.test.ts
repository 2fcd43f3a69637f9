import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { memoryStore } from '../../../src/entries/coordination.ts';
import {
  inspect,
  type Inspection,
  type InspectOptions,
  type PartsOrEngines,
  type StreamsView,
} from '../../../src/entries/inspect.ts';
import { openEntities, openShards } from '../../../src/entries/shards.ts';
import { MemoryNetwork } from '../../../src/entries/transport/memory.ts';
import { drive } from '../../services/jobs/drive.ts';
import { StreamsFixture } from '../streams.ts';
import { ask, command, TOKEN } from './ask.ts';

class InspectedStreams extends StreamsFixture {
  open(parts: PartsOrEngines = { part: this.streams }, options: InspectOptions = {}): Inspection {
    const inspection = inspect(parts, { token: false, payloads: 'dead', clock: this.clock, ...options });
    onTestFinished(() => inspection.close());
    return inspection;
  }

  async readStatus(inspection = this.open()): Promise<{ readonly status: StreamsView; readonly verdict?: object }> {
    return (await this.within(450, ask(inspection, '/status'))).json.parts.part as never;
  }
}

describe('inspecting Streams', () => {
  it('shows streams, groups, lag and dead letters, and summarizes the problems', async () => {
    const scene = new InspectedStreams();
    expect(await scene.readStatus()).toMatchObject({
      kind: 'streams',
      status: { streams: [] },
      verdict: { level: 'well' },
    });
    const orders = scene.streams.stream('orders');
    await orders.group('late').seek('start');
    await (await scene.addDeadLetters('orders', 'mail', [{ to: 'ann' }])).pause();
    await scene.append('orders', [2, 3]);
    await scene.streams.engine.trim(await orders.status(), 0, 1);
    const { status, verdict } = await scene.readStatus();
    expect(status.streams).toMatchObject([{ name: 'orders', records: 2, bounds: [{ start: 1, end: 3 }] }]);
    const letter = { data: '{"to":"ann"}', offset: 0, attempts: 1, error: 'no such address' };
    expect(status.groups).toMatchObject([
      { group: 'late', lag: 3, isTrimmed: true, deadLetters: [] },
      { group: 'mail', lag: 2, dead: 1, isPaused: true, isTrimmed: false, deadLetters: [letter] },
    ]);
    const sentences = [
      'The group late of orders has lost records to retention.',
      'The group mail of orders has dead letters.',
      'The group mail of orders is paused.',
      'The group late of orders is behind and has no consumer.',
    ];
    expect(verdict).toEqual({ level: 'warning', verdict: sentences.join(' ') });
  });

  it('caps the number of streams, groups, partitions and dead letters, and truncates their data', async () => {
    const scene = new InspectedStreams();
    await scene.streams.stream('z', { partitions: 11 }).status();
    await scene.addDeadLetters('z', 'mail', Array<string>(11).fill('x'.repeat(3000)));
    for (let at = 0; at < 50; at++) await scene.streams.stream(`s${at}`).group('g').pause();
    const { streams, groups, moreStreams, moreGroups } = (await scene.readStatus()).status;
    expect([streams.length, moreStreams, groups.length, moreGroups]).toEqual([50, 1, 50, 1]);
    const { dead, partitions, deadLetters } = groups[0]!;
    expect([dead, partitions.length, deadLetters.length, deadLetters[0]!.data.length]).toEqual([11, 10, 10, 2001]);
  });

  it('still serves the status but fails readiness while the engine hangs', async () => {
    const scene = new InspectedStreams();
    const inspection = scene.open();
    scene.before = () => new Promise(() => {});
    expect((await scene.readStatus(inspection)).status.problem).toBe('it has not answered yet');
    expect((await scene.within(10_000, ask(inspection, '/readyz'))).status).toBe(503);
    expect(await scene.readStatus(inspection)).toMatchObject({ verdict: { level: 'down' } });
  });

  it('`pause`, `resume` and `seek` control an existing consumer group, and require the token', async () => {
    const scene = new InspectedStreams();
    const [inspection, group] = [
      scene.open({ part: scene.streams }, { token: TOKEN }),
      await scene.addDeadLetters('orders', 'mail', [1, 2]),
    ];
    const give = async (name: string, args: object = {}, headers?: object): Promise<number> =>
      (await command(inspection, `part/${name}`, { stream: 'orders', group: 'mail', ...args }, headers)).status;
    expect(await give('pause', {}, { authorization: '' })).toBe(401);
    expect([await give('pause'), await give('seek', { to: 'start' })]).toEqual([200, 200]);
    expect(await group.status()).toMatchObject({ isPaused: true, lag: 2 });
    expect([await give('resume'), await give('seek', { to: '2099-01-01T00:00Z' })]).toEqual([200, 200]);
    expect(await group.status()).toMatchObject({ isPaused: false, lag: 0 });
    const wrong = [give('pause', { stream: 'order' }), give('pause', { group: 'mial' }), give('seek', { to: '5' })];
    expect(await Promise.all(wrong)).toEqual([409, 409, 409]);
    expect((await scene.streams.streams()).map(({ name }) => name)).toEqual(['orders', 'orders.mail.dead']);
    expect(await scene.streams.stream('orders').groups()).toEqual(['mail']);
  });
});

it('an inspected consumer supports `replay-dead`, and shows a warning after a one-minute stall', async () => {
  const scene = new InspectedStreams();
  await scene.addDeadLetters('orders', 'mail', [1]);
  const part = scene.streams.stream('orders').consume('mail', ({ data }) => data === 1 || new Promise(() => {}));
  const inspection = scene.open({ part });
  const replay = command(scene.open({ part }, { token: TOKEN }), 'part/replay-dead');
  while ((await part.group.status()).dead > 0) await scene.clock.run(100);
  expect((await scene.within(2000, replay)).text).toMatch(/"replayed": ?1/);
  await scene.append('orders', [2]);
  await scene.clock.run(59_000);
  expect((await scene.readStatus(inspection)).verdict ?? null).toBeNull();
  await scene.clock.run(1000);
  const verdict = 'The consumer of orders in the group mail is stalled in partition 0.';
  expect(await scene.readStatus(inspection)).toMatchObject({ kind: 'consumer', verdict: { verdict } });
});

it("the shard status lists each member's shards, and warns about unowned shards", async () => {
  const scene = new InspectedStreams();
  const store = memoryStore({ clock: scene.clock });
  const part = await openShards(store, { name: 'rooms', count: 4, owns: false });
  await scene.clock.run(1000);
  expect(await scene.readStatus(scene.open({ part }))).toMatchObject({
    verdict: { verdict: '4 shards have no owner.' },
  });
  const owner = await openShards(store, { name: 'rooms', count: 4, id: 'a' });
  await scene.clock.run(5000);
  const status = { count: 4, free: 0, members: [{ id: 'a', shards: 4 }] };
  expect(await scene.readStatus(scene.open({ part }))).toMatchObject({ kind: 'shards', status });
  await scene.within(1000, Promise.all([part.close(), owner.close()]));
  await store.close();
});

it('the status of entities has their counts and shards, and warns about unowned shards', async () => {
  const scene = new InspectedStreams();
  const [store, network] = [memoryStore({ clock: scene.clock }), new MemoryNetwork({ clock: scene.clock })];
  const layout = { name: 'rooms', count: 4 };
  const gateway = await openEntities(store, { ...layout, transport: network.transport('web') });
  await scene.clock.run(1000);
  expect(await scene.readStatus(scene.open({ part: gateway }))).toMatchObject({
    verdict: { verdict: '4 shards have no owner.' },
  });
  const part = await openEntities(store, { ...layout, transport: network.transport('a'), open: () => ({ say() {} }) });
  await scene.within(5000, part.get('lobby').say());
  const status = { open: 1, calls: 1, shards: { count: 4, free: 0, members: [{ id: 'a', shards: 4 }] } };
  expect(await scene.readStatus(scene.open({ part }))).toMatchObject({ kind: 'entities', status });
  await scene.within(1000, Promise.all([part.close(), gateway.close()]));
  await store.close();
});

it('sorts groups by lag, and does not warn about lagging groups that have a consumer', async () => {
  const scene = new InspectedStreams();
  for (const [name, records] of Object.entries({ a: [1, 2], b: [1, 2, 3], c: [1] })) {
    await scene.streams.stream(name).group('g').seek('start');
    await scene.append(name, records);
    scene.streams.stream(name).consume('g', () => new Promise(() => {}));
  }
  await scene.clock.run(1000);
  const { status, verdict } = await scene.readStatus();
  expect([status.groups.map(({ lag }) => lag), verdict]).toMatchObject([[3, 2, 1], { level: 'well' }]);
});

it('warns when a consumer reports problems', async () => {
  const scene = new InspectedStreams();
  const part = { status: () => ({ problems: [{}], partitions: [] }), replayDead() {} };
  expect((await scene.readStatus(scene.open({ part }))).verdict).toMatchObject({ level: 'warning' });
});

it('splits the limit of 50 dead letters evenly between groups', async () => {
  const scene = new InspectedStreams();
  for (const name of 'abcdef') await scene.addDeadLetters(name, 'mail', Array<number>(9).fill(1));
  expect((await scene.readStatus()).status.groups.map(({ deadLetters }) => deadLetters.length)).toEqual(
    Array(6).fill(8),
  );
});

it('lists partitions that lost records first, then the rest by descending lag', async () => {
  const scene = new InspectedStreams();
  await scene.streams.stream('orders', { partitions: 3 }).group('mail').seek('start');
  vi.spyOn(scene.streams.engine, 'bounds').mockResolvedValue([
    { start: 0, end: 5, bytes: 0 },
    { start: 0, end: 7, bytes: 0 },
    { start: 1, end: 2, bytes: 0 },
  ]);
  expect((await scene.readStatus()).status.groups[0]!.partitions.map(({ partition }) => partition)).toEqual([2, 1, 0]);
});

it('warns of a stuck group, and repairs it with `skip` and `replay-dead`, which require the token', async () => {
  const [scene, handler] = [new InspectedStreams(), vi.fn().mockRejectedValue(new Error('no tariff'))];
  await scene.append('orders', [1]);
  scene.streams.stream('orders').consume('mail', handler);
  await scene.clock.run(70_000);
  const status = { groups: [{ stuck: [{ error: 'no tariff' }] }] };
  expect(await scene.readStatus()).toMatchObject({ status, verdict: { level: 'warning' } });
  const inspection = scene.open({ part: scene.streams }, { token: TOKEN });
  handler.mockResolvedValue(null);
  for (const [name, args] of Object.entries({ skip: { partition: 0, offset: 0 }, 'replay-dead': {} })) {
    const give = (headers?: object) =>
      command(inspection, `part/${name}`, { stream: 'orders', group: 'mail', ...args }, headers);
    expect((await give({ authorization: '' })).status).toBe(401);
    expect((await drive(scene.clock, give(), 20)).status).toBe(200);
  }
  expect(await scene.readStatus()).toMatchObject({ verdict: { level: 'well' } });
});
