import { describe, expect } from 'vitest';
import { sleep } from '../../../../src/core/waiting/index.ts';
import type { Assignment, GroupMember } from '../../../../src/entries/stream.ts';
import { range } from '../../jobs/world.ts';
import { test } from './engine-fixtures.ts';
import { protocolError } from './fake-kafka.ts';

type World = Parameters<Parameters<typeof test>[1]>[0];

/** Joins a member of another process. Its runs end when they are released, unless they are `slow`. */
async function join(world: World, { slow = false, ...options }: Partial<GroupMember> & { slow?: boolean } = {}) {
  const streams = world.open();
  const runs: (Assignment & { finish(): void })[] = [];
  const run = (assignment: Assignment): Promise<void> => {
    const { promise, resolve } = Promise.withResolvers<void>();
    runs.push({ ...assignment, finish: resolve });
    (slow ? assignment.signal : assignment.releasing).addEventListener('abort', () => resolve());
    return promise;
  };
  const report = (error: unknown): void => void world.errors.push(error);
  const member = { id: 'me', ttlMs: 6000, drainMs: 20_000, report, run, ...options };
  const membership = await streams.engine.groups.join(await streams.stream('orders').status(), 'g', member);
  await world.wait(100);
  const working = () => runs.filter(({ releasing }) => !releasing.aborted);
  return { runs, working, held: () => working().map(({ partition }) => partition), close: () => membership.close() };
}

function setUp({ kafka }: World, partitions = 2) {
  kafka.add('orders', partitions);
  return kafka.coordinator;
}

describe('a rebalance of a Kafka group', () => {
  test('moves a partition once its run has ended and committed, even if that outlasts `ttlMs`', async (world) => {
    setUp(world);
    const first = await join(world, { slow: true });
    const second = await join(world);
    await world.wait(15_000);
    expect([second.runs, first.held(), first.runs.map(({ signal }) => signal.aborted)]).toEqual([
      [],
      [],
      [false, false],
    ]);
    await first.runs[1]!.commit(7);
    for (const run of first.runs) run.finish();
    await world.wait(100);
    expect([first.held(), second.working(), world.errors]).toMatchObject([[0], [{ partition: 1, offset: 7 }], []]);
    expect(second.runs[0]!.token).toBeGreaterThan(first.runs[1]!.token);
  });

  test('aborts a run that outlasts `drainMs`, and keeps its member', async (world) => {
    setUp(world);
    const first = await join(world, { slow: true, drainMs: 3000 });
    const second = await join(world);
    await world.wait(4100);
    expect(first.runs[0]!.signal.reason).toMatchObject({ code: 'not-held' });
    expect([first.held(), second.held(), world.kafka.membersOf('orders.g')]).toEqual([
      [0],
      [1],
      ['member-1', 'member-2'],
    ]);
  });

  test('does not wait for a commit that the broker accepts only after the rebalance', async (world) => {
    setUp(world).refusesCommitsInRebalance = true;
    const first = await join(world, { slow: true });
    const second = await join(world);
    await world.wait();
    await first.runs[0]!.commit(7);
    await world.wait(100);
    expect([second.held(), world.kafka.offsets.get('orders.g')!.get(0)!.offset]).toEqual([[1], '7']);
  });

  test('continues at the new coordinator if the former one freezes during the join', async (world) => {
    const coordinator = setUp(world);
    const first = await join(world, { slow: true });
    const second = await join(world, { drainMs: Infinity });
    await world.wait();
    coordinator.frozen.add(1);
    coordinator.moveTo(2);
    for (const run of first.runs) run.finish();
    await world.wait(12_000);
    expect([first.held(), second.held()]).toEqual([[0], [1]]);
  });

  test('needs no timeout if a member closes while it waits to join', async (world) => {
    setUp(world);
    const first = await join(world, { slow: true });
    const closing = (await join(world)).close();
    await world.wait();
    for (const run of first.runs) run.finish();
    await closing;
    expect(world.kafka.membersOf('orders.g')).toEqual(['member-1']);
  });

  test('turns no slow record into a dead letter, however often it happens', async (world) => {
    setUp(world, 6);
    await world.orders.append(range(12).map((data) => ({ key: `${data}`, data })));
    for (let count = 0; count < 8; count++) {
      await world.wait(2500);
      const options = { maxAttempts: 3, drainMs: 500 };
      const orders = world.open().stream('orders');
      orders.consume('g', (_, { signal }) => sleep(world.clock, 60_000, signal), options);
    }
    await world.wait(2500);
    expect((await world.orders.group('g').status()).dead).toBe(0);
    expect(world.errors).not.toContainEqual(expect.objectContaining({ code: 'not-held' }));
  });
});

describe('the session of a Kafka group member', () => {
  test('commits all its partitions in one request', async (world) => {
    setUp(world, 48);
    const { runs } = await join(world);
    await Promise.all(runs.map((run) => run.commit(1)));
    expect(world.kafka.callsOf('offsetCommit')).toMatchObject([{ topics: [{ partitions: { length: 48 } }] }]);
  });

  test('keeps its partitions while the coordinator moves and loads the group', async (world) => {
    const coordinator = setUp(world);
    const { runs, held } = await join(world);
    coordinator.moveTo(2);
    coordinator.isLoading = true;
    const committing = runs[0]!.commit(1);
    await world.wait(3000);
    coordinator.isLoading = false;
    await committing;
    expect([held(), runs.length, coordinator.groupOf('orders.g').generation]).toEqual([[0, 1], 2, 1]);
  });

  test('keeps its partitions while commits wait for a slow replica', async (world) => {
    const coordinator = setUp(world);
    const { runs } = await join(world);
    coordinator.commitDelayMs = 7000;
    await runs[0]!.commit(1);
    expect(runs.map(({ signal }) => signal.aborted)).toEqual([false, false]);
  });

  test('finds the new coordinator although the only broker in its settings is frozen', async (world) => {
    const coordinator = setUp(world);
    coordinator.seeds = [1];
    const { runs } = await join(world);
    coordinator.frozen.add(1);
    coordinator.moveTo(3);
    await runs[0]!.commit(1);
    await world.wait(10_000);
    expect(runs.map(({ signal }) => signal.aborted)).toEqual([false, false]);
  });

  test('aborts its runs after `ttlMs` without a coordinator, and resumes only after a join', async (world) => {
    const coordinator = setUp(world);
    const { runs, held } = await join(world);
    coordinator.frozen.add(1);
    await world.wait(5950);
    expect(runs[0]!.signal.reason).toMatchObject({ code: 'not-held' });
    coordinator.moveTo(2);
    coordinator.isLoading = true;
    await world.wait(8000);
    expect(held()).toEqual([]);
    coordinator.isLoading = false;
    await world.wait(3000);
    expect(held()).toEqual([0, 1]);
  });

  test('aborts its runs when it was expelled, and joins under a new id', async (world) => {
    const coordinator = setUp(world);
    const { runs, held } = await join(world);
    coordinator.expel('member-1');
    await world.wait(1100);
    expect([runs[0]!.signal.aborted, held(), world.kafka.membersOf('orders.g')]).toEqual([true, [0, 1], ['member-2']]);
  });

  test('reports a refusal at once, and tries again', async (world) => {
    setUp(world);
    world.failOnce('joinGroup', protocolError('GROUP_AUTHORIZATION_FAILED'));
    const { held } = await join(world);
    await world.wait();
    expect([held(), world.errors]).toMatchObject([[0, 1], [{ code: 'unauthorized' }]]);
  });

  test('rejects a commit with `stream-deleted` after the topic was deleted', async (world) => {
    setUp(world);
    const { runs } = await join(world);
    world.kafka.topics.delete('orders');
    await expect(runs[0]!.commit(1)).rejects.toMatchObject({ code: 'stream-deleted' });
  });

  test('leaves at the new coordinator if it has just moved', async (world) => {
    const coordinator = setUp(world);
    const member = await join(world);
    coordinator.moveTo(2);
    await member.close();
    expect(world.kafka.membersOf('orders.g')).toEqual([]);
  });

  for (const [author, expected] of [
    ['member-1', { at: 3 }],
    ['a member that has gone', { at: 3, crashes: 3, strikes: { 3: 1 } }],
  ] as const)
    test(`inherits crash counts only from an owner that has gone: a commit by ${author}`, async (world) => {
      setUp(world);
      await join(world);
      const note = JSON.stringify({ at: 3, crashes: 3, strikes: { 3: 1 } });
      const metadata = JSON.stringify({ quorate: 1, token: 1, seek: null, note, member: author });
      world.kafka.offsets.set('orders.g', new Map([[1, { offset: '3', metadata }]]));
      const { runs } = await join(world);
      await world.wait(1100);
      expect(JSON.parse(runs[0]!.note!)).toEqual(expected);
    });
});
