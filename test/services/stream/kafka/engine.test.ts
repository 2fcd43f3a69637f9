import { describe, expect } from 'vitest';
import { ClosedError } from '../../../../src/entries/core.ts';
import type { Stream, StreamRecord } from '../../../../src/entries/stream.ts';
import { infoOf } from '../samples.ts';
import { protocolError } from './fake-kafka.ts';
import { test } from './engine-fixtures.ts';

async function dataOf(records: AsyncIterable<StreamRecord>): Promise<unknown[]> {
  const all = [];
  for await (const { data } of records) all.push(data);
  return all;
}

function consume(stream: Stream, options = {}) {
  const seen: unknown[] = [];
  return Object.assign(
    stream.consume('g', ({ data }) => seen.push(data), options),
    { seen },
  );
}

const withCode = (code: string, words = /./): unknown =>
  expect.objectContaining({ code, message: expect.stringMatching(words) as unknown });

const missingCall = () => Object.assign(new Error('too old'), { name: 'KafkaJSServerDoesNotSupportApiKey' });

describe('Kafka topics', () => {
  test('creates a topic with the requested partitions and unlimited retention', async ({ streams, kafka }) => {
    await streams.stream('a', { partitions: 3 }).status();
    const configEntries = [{ name: 'retention.ms', value: '-1' }];
    expect(kafka.callsOf('createTopics')).toEqual([{ topics: [{ topic: 'a', numPartitions: 3, configEntries }] }]);
  });

  test('does not create a topic on `find`', async ({ streams, kafka }) => {
    expect(await streams.engine.find!('a')).toBeUndefined();
    expect(kafka.callsOf('createTopics')).toEqual([]);
  });

  test('names the missing permission when topic creation is denied', async (world) => {
    const errors = [protocolError('TOPIC_AUTHORIZATION_FAILED')];
    world.failOnce('createTopics', Object.assign(new Error('Topic creation errors'), { errors }));
    await expect(world.append(1)).rejects.toEqual(withCode('unauthorized', /TOPIC_AUTH/));
  });

  test('retries topic creation during a controller election', async (world) => {
    world.failOnce('createTopics', Object.assign(new Error('no broker'), { name: 'KafkaJSBrokerNotFound' }));
    await world.append(1);
    expect(world.kafka.callsOf('createTopics')).toHaveLength(2);
  });

  test('accepts a topic with at most 256 partitions', async ({ streams, kafka }) => {
    kafka.add('a', 256);
    kafka.add('b', 257);
    expect((await streams.stream('a').status()).partitions).toBe(256);
    await expect(streams.stream('b').status()).rejects.toEqual(withCode('layout-differs'));
  });

  test('rejects with `layout-differs` after a topic gains partitions', async (world) => {
    await world.append(1);
    consume(world.orders);
    await world.wait();
    world.kafka.add('orders', 1);
    await world.rebalance();
    await world.wait(100);
    expect(world.errors).toEqual([withCode('layout-differs')]);
    await world.wait(5000);
    await expect(world.append(2)).rejects.toEqual(withCode('layout-differs'));
    await expect(dataOf(world.orders.read())).rejects.toEqual(withCode('layout-differs'));
    expect(await dataOf(world.streams.stream('orders', { partitions: 2 }).read())).toEqual([1]);
  });

  test('reads from a timestamp, and rejects a position that was trimmed', async (world) => {
    const { position } = await world.append(1);
    await world.wait();
    const from = new Date(world.clock.wall());
    await world.append(2, 3);
    expect(await dataOf(world.orders.read({ from }))).toEqual([2, 3]);
    await world.orders.trim('end');
    await expect(dataOf(world.orders.read({ from: position }))).rejects.toEqual(withCode('trimmed'));
  });

  test('deletes a topic with its groups, after which other processes get `stream-deleted`', async (world) => {
    const other = world.open().stream('orders');
    await other.append({ data: 1 });
    const consumer = consume(other);
    await consumer.group.untilCaughtUp();
    await expect(world.orders.delete()).rejects.toEqual(withCode('conflict'));
    await consumer.close();
    await world.orders.delete();
    expect([world.kafka.topics.size, world.kafka.offsets.size]).toEqual([0, 0]);
    await expect(other.append({ data: 2 })).rejects.toEqual(withCode('stream-deleted'));
  });

  test('lists topics sorted by name, without internal topics', async ({ streams, kafka }) => {
    for (const name of ['b', '__consumer_offsets', 'c'.repeat(249), '_a']) kafka.add(name, 1);
    expect((await streams.engine.list()).map(({ name }) => name)).toEqual(['_a', 'b', 'c'.repeat(249)]);
  });

  test('uses all partitions of a topic that is named like a dead-letter topic', async (world) => {
    world.kafka.add('fleet.node.dead', 3);
    const dead = world.streams.stream('fleet.node.dead');
    await dead.append({ key: 'c', data: 0 });
    world.kafka.store(
      'fleet.node.dead',
      [0, 1, 2].map((partition) => ({ partition, key: null, value: '1', headers: {} })),
    );
    const consumer = consume(dead);
    await consumer.group.untilCaughtUp();
    expect([consumer.seen.length, (await dead.status()).partitions, world.errors]).toEqual([4, 3, []]);
  });

  test('accepts a position without the partitions that never had a record', async ({ kafka, streams }) => {
    const add = (partition: number) => kafka.store('a.g.dead', [{ partition, key: null, value: '1', headers: {} }]);
    kafka.add('a.g.dead', 3);
    [0, 0].forEach(add);
    const dead = streams.stream('a.g.dead');
    const from = `${(await dead.status()).id}:0.1`;
    expect(await dataOf(dead.read({ from }))).toEqual([1]);
    add(2);
    await expect(dataOf(dead.read({ from }))).rejects.toThrow('covers only partition 0');
  });

  test('rejects a versioned stream with `not-supported`', async ({ streams }) => {
    await expect(streams.engine.open({ ...infoOf(), versioned: true })).rejects.toEqual(withCode('not-supported'));
  });

  test('refuses a new stream if the broker lacks CreateTopics', async (world) => {
    world.failOnce('createTopics', missingCall());
    await expect(world.streams.engine.open(infoOf())).rejects.toEqual(withCode('not-supported', /admin tools/));
  });

  test('deletes a topic only once, and rejects later calls with `stream-deleted`', async ({
    streams: { engine },
    kafka,
  }) => {
    const info = await engine.open(infoOf());
    await engine.delete(info);
    await expect(engine.bounds(info)).rejects.toEqual(withCode('stream-deleted'));
    await engine.delete(info);
    expect(kafka.callsOf('deleteTopics')).toHaveLength(1);
  });
});

describe('appending to Kafka', () => {
  test('waits for a timed-out send to finish, so that it cannot land after later appends', async (world) => {
    world.kafka.instead.set('produce', (send) => world.wait(15_000).then(send));
    await world.append(1);
    await world.append(2);
    await world.wait(15_000);
    expect(await dataOf(world.orders.read())).toEqual([1, 2]);
  });

  test('resends an append if the response omits its partition', async (world) => {
    world.kafka.instead.set('produce', async () => ({ topics: [{ partitions: [{ partition: 0, baseOffset: '0' }] }] }));
    const stream = world.streams.stream('two', { partitions: 2 });
    await stream.append([...'abcd'].map((key) => ({ key, data: key })));
    expect(await dataOf(stream.read({ partition: 1 }))).toEqual(['d']);
  });

  test('batches appends into one request, up to the size limit per partition', async (world) => {
    await Promise.all([world.append(1), world.append(2)]);
    await world.append('a'.repeat(400_000), 'b'.repeat(400_000));
    const sent = world.kafka.callsOf('produce') as { topicData: [{ partitions: [{ messages: unknown[] }] }] }[];
    expect(sent.map(({ topicData }) => topicData[0].partitions[0].messages.length)).toEqual([2, 1, 1]);
  });
});

describe('reading from Kafka', () => {
  test('skips transaction markers and compacted offsets, including at the end', async (world) => {
    await world.append(1, 2, 3);
    const partition = world.kafka.partitionsOf('orders')[0]!;
    partition.messages.shift();
    const consumer = consume(world.orders);
    await consumer.group.untilCaughtUp();
    partition.end += 3;
    await consumer.group.untilCaughtUp();
    expect([consumer.seen, await dataOf(world.orders.read()), world.errors]).toEqual([[2, 3], [2, 3], []]);
  });

  for (const [what, start] of [['some', 2] as const, ['all', 3] as const])
    test(`rejects with trimmed when retention removes ${what} records just before the fetch`, async (world) => {
      await world.append(1, 2, 3);
      const reading = dataOf(world.orders.read());
      world.kafka.instead.set('fetch', async (fetch) => {
        world.kafka.partitionsOf('orders')[0]!.start = start;
        return fetch();
      });
      await expect(reading).rejects.toEqual(withCode('trimmed'));
    });

  test('rejects with `foreign-position` when the broker has lost records', async (world) => {
    const { first } = await world.member();
    const reading = first.read!(3, first.signal);
    await world.wait();
    world.kafka.partitionsOf('orders')[0]!.end = 1;
    await expect(reading).rejects.toEqual(withCode('foreign-position'));
  });

  test('returns an empty page immediately at the end of a partition', async ({ streams: { engine } }) => {
    expect(await engine.read(await engine.open(infoOf()), 1, 0)).toEqual({ records: [], next: 0, end: 0 });
  });

  test('returns no stale records after a topic is deleted and recreated', async (world) => {
    for (const data of [1, 2]) {
      await world.append(data);
      expect(await dataOf(world.orders.read())).toEqual([data]);
      await world.orders.delete();
    }
  });
});

describe('a Kafka group member', () => {
  test('can commit during a rebalance, and resumes if it keeps the partition', async (world) => {
    const { runs, first } = await world.member();
    await world.rebalance();
    expect([first.releasing.aborted, first.signal.aborted]).toEqual([true, false]);
    await first.commit(2);
    first.finish();
    await world.wait();
    expect([runs[1]!.offset, runs[1]!.token, world.errors]).toEqual([2, first.token, []]);
  });

  test('commits nothing for a partition that has moved', async (world) => {
    world.kafka.add('orders', 2);
    const { runs } = await world.member();
    await world.otherMember();
    await expect(runs[1]!.commit(1)).rejects.toEqual(withCode('not-held'));
    expect(world.kafka.callsOf('offsetCommit')).toEqual([]);
  });

  test('rejects a commit with `not-held` if another member has owned the partition in the meantime', async (world) => {
    const { runs, first } = await world.member();
    const metadata = JSON.stringify({ quorate: 1, token: 2e15, seek: null });
    world.kafka.offsets.set('orders.g', new Map([[0, { offset: '3', metadata }]]));
    await world.rebalance();
    first.finish();
    await world.wait(2000);
    await expect(first.commit(1)).rejects.toEqual(withCode('not-held', /in the meantime/));
    expect(runs[1]).toMatchObject({ offset: 3, token: BigInt(2e15 + 1) });
  });

  test('loses its partitions when heartbeats stop, and regains them with a higher token', async (world) => {
    const { runs, first } = await world.member();
    world.kafka.coordinator.frozen.add(1);
    await world.wait(6000);
    expect(first.signal.reason).toEqual(withCode('not-held'));
    world.kafka.coordinator.moveTo(2);
    await world.wait(15_000);
    expect(runs[1]!.token).toBeGreaterThan(first.token);
  });

  test('does not treat the group as new when an offset response omits the partition', async (world) => {
    world.kafka.offsets.set('orders.g', new Map([[0, { offset: '2', metadata: 'of another program' }]]));
    world.kafka.instead.set('offsetFetch', async () => ({ responses: [{ partitions: [] }] }));
    expect((await world.member()).first.offset).toBe(2);
  });

  test('joins with `ttlMs` as its session timeout, and adds `drainMs` for a rebalance', async (world) => {
    await world.member();
    expect(world.kafka.callsOf('joinGroup')).toMatchObject([{ sessionTimeout: 6000, rebalanceTimeout: 6100 }]);
  });

  test('loses only the partitions that have moved', async (world) => {
    world.kafka.add('orders', 3);
    const { runs } = await world.member();
    const first = [...runs];
    for (const run of first) run.releasing.addEventListener('abort', () => run.finish());
    await world.otherMember();
    expect([first.map(({ signal }) => signal.aborted), world.errors]).toEqual([[false, true, false], []]);
  });

  test('joins again after its session has failed', async (world) => {
    const { runs } = await world.member();
    world.failOnce('heartbeat', protocolError('GROUP_AUTHORIZATION_FAILED'));
    await world.wait(2000);
    expect(runs.map(({ signal }) => signal.aborted)).toEqual([true, false]);
    expect(world.errors).toEqual([withCode('unauthorized')]);
  });

  test('counts its session from when a heartbeat was sent, not from its late answer', async (world) => {
    const { first } = await world.member();
    const answered = Promise.withResolvers<void>();
    world.kafka.instead.set('heartbeat', (send) => world.wait(1500).then(send).finally(answered.resolve));
    await answered.promise;
    world.kafka.coordinator.frozen.add(1);
    await world.wait(4400);
    first.requireValid();
    await world.wait(200);
    expect(() => first.requireValid()).toThrow('not confirmed the session');
  });

  test('restarts a partition after a permanent error', async (world) => {
    world.failOnce('offsetFetch', new ClosedError('the connection'));
    const { runs } = await world.member();
    await world.wait();
    expect([runs.length, world.errors]).toEqual([1, [withCode('closed')]]);
  });
});

describe('a Kafka consumer group', () => {
  test("adopts an existing group's id and offsets through `groupIds`", async (world) => {
    await world.append(1, 2, 3);
    for (const id of ['old service', 'orders.h'])
      world.kafka.offsets.set(id, new Map([[0, { offset: '2', metadata: null }]]));
    const orders = world.open({ groupIds: { 'orders.g': 'old service', 'orders.h': 'unused' } }).stream('orders');
    const { group, seen } = consume(orders);
    await group.untilCaughtUp();
    expect([seen, await orders.groups(), world.kafka.offsets.has('orders.g')]).toEqual([[3], ['g'], false]);
  });

  test('rejects malformed or duplicate `groupIds`', async (world) => {
    for (const groupIds of [{ g: 'x' }, { 'a.g': '' }, { 'a.g': 'x', 'b.g': 'x' }, new Map([['a.g', 'x']])])
      expect(() => world.open({ groupIds })).toThrow('groupIds');
  });

  test('supports dead letters for a topic with a maximum-length name', async ({ streams, kafka }) => {
    expect(() => streams.stream('a'.repeat(250))).toThrow('1 to 249');
    for (const last of 'ab') {
      const stream = streams.stream(last.padStart(249, 'a'));
      await stream.append({ data: 1 });
      const { group } = stream.consume('g'.repeat(48), () => Promise.reject(new Error('bad')), { maxAttempts: 1 });
      await group.untilCaughtUp();
      expect((await group.status()).dead).toBe(1);
    }
    expect(Math.max(...Array.from(kafka.topics.keys(), ({ length }) => length))).toBe(249);
  });

  test('temporarily removes a member whose partitions all fail, unless it is the only member', async (world) => {
    const member = {
      id: 'sick',
      ttlMs: 6000,
      drainMs: 0,
      report() {},
      run: () => Promise.reject(new Error('no disk')),
    };
    const { engine } = world.streams;
    await engine.groups.join(await engine.open(infoOf(1)), 'g', member);
    const members = () => world.kafka.membersOf('orders.g');
    await world.wait(10_000);
    expect(members()).toHaveLength(1);
    const healthy = consume(world.open().stream('orders'));
    await world.wait(10_000);
    await healthy.close();
    expect(members()).toHaveLength(0);
    await world.wait(6100);
    expect(members()).toHaveLength(1);
  });

  test('is independent of a group with the same name on another stream', async (world) => {
    const other = world.streams.stream('orders.eu');
    await world.append(1);
    await other.append([{ data: 2 }, { data: 3 }]);
    const consumers = [consume(world.orders), consume(other)];
    for (const { group } of consumers) await group.untilCaughtUp();
    expect(consumers.map(({ seen }) => seen)).toEqual([[1], [2, 3]]);
    expect(await world.open().stream('orders').groups()).toEqual(['g']);
  });

  test('lists members in other processes, but cannot pause or seek them', async (world) => {
    await world.append(1);
    const consumer = consume(world.orders, { id: 'first' });
    await consumer.group.untilCaughtUp();
    const group = world.open().stream('orders').group('g');
    expect(await group.status()).toMatchObject({ members: ['first'], partitions: [{ owner: 'first', offset: 1 }] });
    await expect(group.pause()).rejects.toEqual(withCode('not-supported', /in each process/));
    await expect(group.seek('start')).rejects.toEqual(withCode('conflict', /close those consumers/));
    await consumer.close();
    await group.seek('start');
    expect(await group.status()).toMatchObject({ members: [], partitions: [{ owner: null, offset: 0 }] });
  });

  test('rejects with `not-supported` if a pause reaches only some members', async (world) => {
    const [{ group }] = [consume(world.orders), consume(world.open().stream('orders'))];
    await world.wait();
    await expect(group.pause()).rejects.toEqual(withCode('not-supported', /1 others/));
    expect((await group.status()).isPaused).toBe(true);
    await group.resume();
  });

  test('can be paused immediately after `consume`', async (world) => {
    const consumer = consume(world.orders);
    await consumer.group.pause();
    await world.append(1);
    await world.wait();
    expect(consumer.seen).toEqual([]);
  });

  test('stays paused for all local members until the last one leaves', async (world) => {
    const consumers = [...'abc'].map((id) => consume(world.orders, { id }));
    const group = world.orders.group('g');
    await world.wait(200);
    await group.pause();
    await world.append(1);
    await world.wait(300);
    await consumers[0]!.close();
    expect(consumers.flatMap(({ seen }) => seen)).toEqual([]);
    expect(await group.status()).toMatchObject({ isPaused: true, members: ['b', 'c'] });
    for (const consumer of consumers) await consumer.close();
    expect(await group.status()).toMatchObject({ isPaused: false, members: [] });
  });

  test('seeks through a local member once the rebalance has finished', async (world) => {
    const { runs, first } = await world.member();
    await world.rebalance();
    const seeking = world.streams.engine.groups.seek(infoOf(1), 'g', new Map([[0, 2]]), { id: 'once' });
    await world.wait(50);
    expect(world.kafka.callsOf('offsetCommit')).toEqual([]);
    first.finish();
    await seeking;
    runs.at(-1)!.finish();
    await world.wait(100);
    expect(runs.at(-1)).toMatchObject({ offset: 2, seek: { id: 'once', offset: 2 } });
  });

  test('rejects a seek unless this process owns all partitions', async (world) => {
    world.kafka.add('orders', 3);
    await world.member();
    await world.otherMember();
    await expect(world.orders.group('g').seek('end')).rejects.toEqual(withCode('conflict'));
    expect(world.kafka.callsOf('offsetCommit')).toEqual([]);
  });

  for (const [call, type, code] of [
    ['offsetCommit', 'UNKNOWN_MEMBER_ID', 'unavailable'],
    ['joinGroup', 'GROUP_AUTHORIZATION_FAILED', 'unauthorized'],
  ] as const)
    test(`fails a seek on ${type}, and leaves no temporary member behind`, async (world) => {
      await world.orders.status();
      world.failOnce(call, protocolError(type));
      await expect(world.streams.engine.groups.seek(infoOf(1), 'g', new Map([[0, 0]]))).rejects.toEqual(withCode(code));
      expect(world.kafka.membersOf('orders.g')).toEqual([]);
    });

  test('is not removed while any process has a member', async (world) => {
    await world.member();
    for (const { engine } of [world.streams, world.open()])
      await expect(engine.groups.remove(infoOf(1), 'g')).rejects.toEqual(withCode('conflict'));
    expect(world.kafka.callsOf('deleteGroups')).toHaveLength(1);
  });

  test('lists a remote member that has not committed yet', async (world) => {
    await world.member();
    expect((await world.open().engine.groups.get(infoOf(1), 'g')).members).toEqual(['member-1']);
  });

  test('does not list a joining member twice before it knows its member id', async (world) => {
    world.kafka.instead.set('joinGroup', (join) => join().finally(() => world.wait(2000)));
    await world.member();
    expect((await world.orders.group('g').status()).members).toEqual(['me']);
  });

  test('falls back to local state if the broker cannot list or describe groups', async (world) => {
    await world.member();
    for (const call of ['listGroups', 'describeGroups']) world.failOnce(call, missingCall());
    expect(await world.orders.groups()).toEqual(['g']);
    expect(await world.orders.group('g').status()).toMatchObject({ members: ['me'], partitions: [{ owner: 'me' }] });
  });
});
