import { randomUUID } from 'node:crypto';
import { DatabaseSync } from 'node:sqlite';
import { afterAll, beforeAll, describe, it, vi, type ExpectStatic } from 'vitest';
import { sleep } from '../../../../src/core/waiting/index.ts';
import { systemClock } from '../../../../src/entries/core.ts';
import { sqliteDatabase } from '../../../../src/entries/sql.ts';
import type {
  ConsumeOptions,
  Delivery,
  DeliveryIn,
  Stream,
  StreamRecord,
  Streams,
} from '../../../../src/entries/stream.ts';
import { kafkaStreams } from '../../../../src/entries/stream/kafka.ts';
import { isInstalled } from '../../../support/servers/installed.ts';
import { buildKafkaMock, realKafka, type KafkaMock } from '../../../support/servers/kafka.ts';
import { until } from '../../../support/until.ts';

// The mock delays each new group by three seconds, and each rebalance by most of a session timeout.
vi.setConfig({ maxConcurrency: 9 });

interface World<Cluster = KafkaMock> {
  readonly mock: Cluster;
  /** A stream with two partitions. On the mock they are on brokers 1 and 2, and broker 3 coordinates its group `g`. */
  readonly orders: Stream;
  readonly errors: unknown[];
  readonly expect: ExpectStatic;
  /** Opens another `Streams` instance, to simulate a second process. */
  readonly open: () => Streams;
}

let program: Awaited<ReturnType<typeof buildKafkaMock>>;

function test(name: string, run: (world: World) => Promise<void>): void {
  it.concurrent(name, async ({ expect }) => {
    const mock = await program.start();
    const [opened, errors]: [Streams[], unknown[]] = [[], []];
    const open = (): Streams => {
      opened.push(kafkaStreams({ kafka: mock.client(), onError: (error) => void errors.push(error), log: () => {} }));
      return opened.at(-1)!;
    };
    try {
      await mock.topic('orders', [1, 2]);
      await mock.coordinate('orders.g', 3);
      await run({ mock, errors, expect, open, orders: open().stream('orders') });
    } finally {
      await Promise.all(opened.map((streams) => streams.close()));
      await mock.stop();
    }
  });
}

/** A test that injects no fault, and so runs on the cluster of `KAFKA_BROKERS` if that is set. */
function testAnywhere(name: string, run: (world: World<Pick<KafkaMock, 'client'>>) => Promise<void>): void {
  const cluster = realKafka;
  if (cluster === undefined) return test(name, run);
  it.concurrent(name, async ({ expect }) => {
    const errors: unknown[] = [];
    const options = { onError: (error: unknown) => void errors.push(error), log: () => {} };
    const opened: Streams[] = [];
    const open = (): Streams => opened[opened.push(kafkaStreams({ kafka: cluster.client(), ...options })) - 1]!;
    try {
      const orders = open().stream(`orders-${randomUUID()}`, { partitions: 2 });
      await run({ mock: cluster, errors, expect, open, orders });
    } finally {
      await Promise.all(opened.map((streams) => streams.close()));
    }
  });
}

/** The key `a` is in partition 0, and `d` in partition 1. */
const recordsOf = (...all: readonly number[]) => all.map((data) => ({ key: data % 2 === 0 ? 'a' : 'd', data }));
const ttlMs = 6000;

async function all(records: AsyncIterable<StreamRecord>): Promise<StreamRecord[]> {
  const read = [];
  for await (const record of records) read.push(record);
  return read;
}

function consume(stream: Stream, options: ConsumeOptions = {}) {
  const seen: unknown[] = [];
  return Object.assign(
    stream.consume('g', ({ data }) => seen.push(data), { ttlMs, ...options }),
    { seen },
  );
}

if (isInstalled('kafka'))
  describe('streams on a mock Kafka broker', () => {
    beforeAll(async () => void (program = await buildKafkaMock()));
    afterAll(() => program.remove());

    test('keeps per-key order through broker errors, a leader change and a broker outage', async (world) => {
      const { mock, orders, expect } = world;
      const consumer = consume(orders);
      const faults = [
        () => mock.fail(1, 'Produce', 'NOT_ENOUGH_REPLICAS'),
        () => mock.fail(2, 'Produce', 'DISCONNECT'),
        () => mock.lead('orders', 0, 2),
        () => mock.fail(2, 'Fetch', 'DISCONNECT'),
        () => Promise.all([mock.lead('orders', 0, 1), mock.lead('orders', 1, 1), mock.setUp(2, false)]),
      ];
      for (const [at, fault] of faults.entries()) {
        await fault();
        await Promise.all(recordsOf(4 * at, 4 * at + 1, 4 * at + 2, 4 * at + 3).map((one) => orders.append(one)));
        if (at === 1) await consumer.group.untilCaughtUp();
      }
      await consumer.group.untilCaughtUp();
      const seen = [...new Set(consumer.seen as number[])];
      for (const rest of [0, 1])
        expect(seen.filter((n) => n % 2 === rest)).toEqual(Array.from({ length: 10 }, (_, at) => 2 * at + rest));
    });

    test("reads a partition while another partition's leader is down", async ({ mock, orders, open, expect }) => {
      await orders.append(recordsOf(0, 1, 2));
      await mock.setUp(2, false);
      expect(await all(open().stream('orders').read({ partition: 0 }))).toMatchObject([{ data: 0 }, { data: 2 }]);
    });

    test('maps broker rejections to specific error codes', async ({ mock, orders, open, expect }) => {
      await mock.fail(1, 'Produce', 'MESSAGE_TOO_LARGE');
      await expect(orders.append(recordsOf(0))).rejects.toMatchObject({ code: 'too-large', outcome: 'failed' });
      await mock.fail(1, 'Produce', 'TOPIC_AUTHORIZATION_FAILED');
      await expect(orders.append(recordsOf(0))).rejects.toMatchObject({ code: 'unauthorized' });
      const other = open().stream('orders', { partitions: 3 });
      await expect(other.append(recordsOf(0))).rejects.toMatchObject({ code: 'layout-differs' });
      await expect(orders.delete()).rejects.toMatchObject({ code: 'not-supported' });
      expect(await all(orders.read())).toEqual([]);
    });

    for (const compression of ['gzip', 'snappy', 'lz4', 'zstd'] as const)
      testAnywhere(`reads records that were appended with ${compression}`, async ({ mock, orders, expect }) => {
        const records = ['a', 'b'].map((letter) => ({ key: 'a', data: letter.repeat(100_000) }));
        await orders.status();
        await using compressing = kafkaStreams({ kafka: mock.client(), compression });
        await compressing.stream(orders.name).append(records);
        expect(await all(orders.read())).toMatchObject(records);
      });

    testAnywhere('follows a topic that a third-party producer also writes to', async ({ mock, orders, expect }) => {
      const producer = mock.client().producer({ createPartitioner: () => () => 0 });
      const reading = orders.read({ follow: true });
      await orders.append({ key: 'a', id: 'mine', data: { n: 1 }, headers: { type: 'placed' } });
      expect((await reading.next()).value).toMatchObject({ id: 'mine', data: { n: 1 }, headers: { type: 'placed' } });
      await producer.connect();
      await producer.send({ topic: orders.name, messages: [{ key: Buffer.from([0xff]), value: null }] });
      await producer.disconnect();
      expect((await reading.next()).value).toMatchObject({ offset: 1, key: 'base64:/w==', data: null });
      await reading.return?.();
    });

    testAnywhere('stays in the group while a handler runs longer than the session timeout', async (world) => {
      const { mock, orders, errors, expect } = world;
      const signals: AbortSignal[] = [];
      const handle = (_: unknown, { signal }: Delivery) => (signals.push(signal), sleep(systemClock, 1.5 * ttlMs));
      await orders.append(recordsOf(0));
      await orders.consume('g', handle, { ttlMs }).group.untilCaughtUp();
      expect([signals.map(({ aborted }) => aborted), errors]).toEqual([[false], []]);
      const admin = mock.client().admin();
      await admin.connect();
      const [topic] = await admin.fetchOffsets({ groupId: `${orders.name}.g`, topics: [orders.name] });
      await admin.disconnect();
      expect(topic!.partitions[0]).toMatchObject({ offset: '1' });
    });

    test('reports and restarts a crashed consumer', async ({ mock, orders, errors, expect }) => {
      const consumer = consume(orders);
      await consumer.group.untilCaughtUp();
      await mock.fail(3, 'Heartbeat', 'GROUP_AUTHORIZATION_FAILED');
      await until(async () => errors.length > 0);
      await orders.append(recordsOf(0));
      await consumer.group.untilCaughtUp();
      expect([errors[0], consumer.seen]).toMatchObject([{ code: 'unauthorized' }, [0]]);
    });

    test('redelivers with a higher token after a commit fails with ILLEGAL_GENERATION', async ({
      mock,
      orders,
      expect,
    }) => {
      const deliveries: Delivery[] = [];
      await orders.consume('g', (_, delivery) => deliveries.push(delivery), { ttlMs }).group.untilCaughtUp();
      await mock.fail(3, 'OffsetCommit', 'ILLEGAL_GENERATION');
      await orders.append(recordsOf(0));
      await orders.group('g').untilCaughtUp();
      expect(deliveries[0]!.signal.reason).toMatchObject({ code: 'not-held' });
      expect(deliveries[1]!.token).toBeGreaterThan(deliveries[0]!.token);
    });

    test('stops a group whose unread records were trimmed, until a seek', async ({ orders, errors, expect }) => {
      const consumer = consume(orders);
      await consumer.group.untilCaughtUp();
      await consumer.group.pause();
      // Exceeds the mock's retention plus the consumer's prefetch.
      for (let count = 0; count < 24; count++) await orders.append({ key: 'a', data: 'x'.repeat(400_000) });
      await consumer.group.resume();
      await until(async () => errors.length > 0);
      expect(errors[0]).toMatchObject({ code: 'trimmed' });
      const offset = consumer.seen.splice(0).length;
      expect((await consumer.group.status()).partitions[0]).toMatchObject({ offset, isTrimmed: true });
      await consumer.group.seek('end');
      await orders.append(recordsOf(0));
      await consumer.group.untilCaughtUp();
      expect(consumer.seen).toEqual([0]);
    });

    testAnywhere('stores, replays and drops dead letters', async ({ orders, expect }) => {
      const failing = new Set([0, 1, 2]);
      const handle = ({ data }: StreamRecord): void => {
        if (failing.has(data as number)) throw new Error('no');
      };
      await orders.append(recordsOf(0, 1, 2, 3));
      const consumer = orders.consume('g', handle, { ttlMs, maxAttempts: 1 });
      await consumer.group.untilCaughtUp();
      expect((await consumer.group.deadLetters()).map(({ data }) => data).sort()).toEqual([0, 1, 2]);
      failing.delete(0);
      failing.delete(1);
      expect(await consumer.replayDead()).toBe(3);
      expect(await consumer.group.dropDead()).toBe(1);
      expect(await consumer.group.status()).toMatchObject({ lag: 0, dead: 0 });
    });

    testAnywhere(
      'handles each record exactly once with `database`, while partitions move',
      async ({ orders, open, expect }) => {
        const database = sqliteDatabase(new DatabaseSync(':memory:'));
        await database.transaction((query) => query('CREATE TABLE seen (n integer)'));
        const handle = ({ data }: StreamRecord, { query }: DeliveryIn) => query('INSERT INTO seen VALUES (?)', [data]);
        const first = orders.consume('g', handle, { database, ttlMs });
        await first.group.untilCaughtUp();
        const second = open().stream(orders.name).consume('g', handle, { database, ttlMs });
        let count = 0;
        await until(async () => (await orders.append(recordsOf(count++)), second.status().handled > 0));
        await first.group.untilCaughtUp();
        await expect(first.group.seek('start')).rejects.toMatchObject({ code: 'conflict' });
        await Promise.all([first.close(), second.close()]);
        const rows = await database.transaction((query) => query('SELECT n FROM seen ORDER BY n'));
        expect(rows.map(({ n }) => Number(n))).toEqual([...Array(count).keys()]);
      },
    );
  });
