// The engines of streams, and the calls that inspect streams.
import { DatabaseSync } from 'node:sqlite';
import { expect, it, onTestFinished, vi } from 'vitest';
import { QuorateError } from 'quorate/core';
import { sqliteDatabase } from 'quorate/sql';
import { memoryStreams, Streams, type StreamEngine } from 'quorate/stream';
import { VirtualClock } from 'quorate/testing';
import { PositionTable, rowName } from '../../../src/services/stream/groups/position-table.ts';
import { Topics } from '../../../src/services/stream/kafka/topics.ts';
import { Partition } from '../../../src/services/stream/nats/partition.ts';
import { countStreams, readRecordAt } from '../../../src/services/stream/operate.ts';
import { deadLetterStreamName } from '../../../src/services/stream/groups/group.ts';
import { bareMember } from '../../services/stream/embedded/bare-member.ts';
import { infoOf } from '../../services/stream/samples.ts';
import { VirtualTime } from '../../support/virtual-time.ts';
import { describeReader, failure, Source, upTo } from './rules.ts';

const { signal } = new AbortController();
const DEAD_LETTERS = deadLetterStreamName('events', 'mail');

/** Returns the row of a call that reads the records of the stream `name`, while one method of the engine fails. */
function whileFailing(method: 'find' | 'bounds' | 'read', name: string, call: (streams: Streams) => Promise<unknown>) {
  function open() {
    const time = new VirtualTime();
    const writer = memoryStreams({ clock: time.clock });
    onTestFinished(() => time.settled(writer.close()));
    const source = new Source<Error>();
    const engine = writer.engine as Required<StreamEngine>;
    const original = engine[method].bind(engine) as (...args: unknown[]) => Promise<never>;
    let isReading = false;
    vi.spyOn(engine, method).mockImplementation(async (stream: string | { name: string }, ...rest: unknown[]) => {
      if (isReading && (typeof stream === 'string' ? stream : stream.name) === name) source.read();
      return original(stream, ...rest);
    });
    let count = 0;
    return source.giveTo(async () => {
      isReading = false;
      if (name === DEAD_LETTERS) await time.settled(writer.stream('events').group('mail').pause());
      const stream = writer.stream(name, { partitions: 1 });
      if (method !== 'find') await time.settled(stream.status());
      while (typeof source.answer === 'number' && count < source.answer)
        await time.settled(stream.append({ data: ++count }));
      isReading = true;
      return time.settled(call(new Streams(engine))); // a new client, which has not opened the stream
    });
  }
  return { bad: { 'a denied read': new QuorateError('unauthorized', 'denied') }, error: /^unauthorized/, open };
}

describeReader(
  '`Stream.read`, which looks for its stream first,',
  whileFailing('find', 'events', async (streams) => {
    let count = 0;
    for await (const batch of streams.stream('events').readBatches()) count += batch.length;
    return count;
  }),
);

describeReader(
  'the count of records that the inspection shows',
  whileFailing('bounds', 'events', async ({ engine }) => (await countStreams(engine, signal))[0]?.records ?? 0),
);

describeReader(
  'the count of dead letters that the inspection shows',
  whileFailing('bounds', DEAD_LETTERS, async ({ engine }) => {
    const [events] = await countStreams(engine, signal, 'events');
    return events!.groups[0]!.dead;
  }),
);

it('the inspection does not take a record for a missing record if its read is denied', async () => {
  const { bad, open } = whileFailing('read', 'events', (streams) => readRecordAt(streams.stream('events'), 0, 1));
  const give = open();
  expect([await give(0), await give(2)]).toMatchObject([null, { data: 2 }]);
  await expect(give(bad['a denied read'])).rejects.toMatchObject({ code: 'unauthorized' });
  expect(await give(3)).toMatchObject({ data: 2 });
});

describeReader("the lookup of a Kafka topic's partitions", {
  bad: {
    'a denied lookup': failure('denied', { type: 'TOPIC_AUTHORIZATION_FAILED' }),
    'a cluster without a leader': failure('no leader', { type: 'LEADER_NOT_AVAILABLE' }),
  },
  error: /^(unauthorized|unavailable)/,
  open() {
    const source = new Source<Error>();
    const topics = new Topics({} as never, new VirtualClock());
    vi.spyOn(topics.brokers, 'metadata').mockImplementation(async () => {
      if (source.read() === 0) throw failure('no topic', { type: 'UNKNOWN_TOPIC_OR_PARTITION' });
      const partitionMetadata = upTo(source.read()).map((partitionId) => ({ partitionId, leader: 1 }));
      return { brokers: [], topicMetadata: [{ partitionMetadata }] };
    });
    return source.giveTo(async () => (await topics.find('orders'))?.partitions ?? 0);
  },
});

describeReader('the check that a partition was deleted from NATS', {
  bad: { 'a failed listing': new QuorateError('unavailable', 'no leader'), 'a listing with the partition': 'listed' },
  error: /no leader|stream not found/,
  open() {
    const source = new Source<Error | string>();
    const names = () => ({ next: async () => (source.read() === 'listed' ? [partition.name] : []) });
    const run = async (_signal: unknown, _outcome: string, action: (jetStream: object) => unknown) =>
      action({ manager: { streams: { names } } });
    const partition = new Partition({ run } as never, 'p', infoOf(), 1);
    const request = async (): Promise<number> => {
      if (typeof source.answer === 'number' && source.answer > 0) return source.answer;
      throw failure('stream not found', { code: 10_059 }); // also the answer for a stream without a leader
    };
    return source.giveTo(() =>
      partition
        .run(undefined, 'failed', request)
        .catch((error: QuorateError) => (error.code === 'stream-deleted' ? 0 : Promise.reject(error))),
    );
  },
});

describeReader('the positions of a group in SQL', {
  bad: { 'an unreadable table': "CREATE VIEW positions AS SELECT 1 AS name, 1 AS place WHERE json('{')" },
  error: /malformed JSON/,
  open() {
    const sqlite = new DatabaseSync(':memory:');
    onTestFinished(() => void sqlite.close());
    const table = new PositionTable(sqliteDatabase(sqlite), 'positions');
    return async (answer) => {
      const row = `SELECT '${rowName(infoOf(), 'mail', 0)}' AS name, ${answer} AS place`;
      sqlite.exec('DROP VIEW IF EXISTS positions');
      if (answer !== 0) sqlite.exec(typeof answer === 'number' ? `CREATE VIEW positions AS ${row}` : answer);
      return (await table.read(infoOf(), 'mail')).get(0) ?? 0;
    };
  },
});

describeReader("the lookup of a Kafka topic's cleanup policy, which an ACL may hide,", {
  bad: { 'a lost connection': failure('closed', { name: 'KafkaJSConnectionClosedError' }) },
  error: /^unavailable/,
  open() {
    const source = new Source<Error>();
    const describeConfigs = async () => {
      if (source.read() === 0) throw failure('denied', { type: 'TOPIC_AUTHORIZATION_FAILED' });
      return { resources: [{ configEntries: [{ configValue: 'compact' }] }] };
    };
    const admin = { async connect() {}, async disconnect() {}, describeConfigs };
    const time = new VirtualTime();
    const topics = new Topics({ createAdmin: () => admin } as never, time.clock, undefined, {
      warn() {},
      warnOnce() {},
    });
    return source.giveTo(async () => ((await time.settled(topics.isCompacted('orders'))) ? source.answer : 0));
  },
});

it('an embedded stream does not take a file that it cannot open for a damaged file', async () => {
  const { engine, info, files, append, report } = await bareMember();
  await append(0);
  const error = failure('EMFILE');
  for (let round = 0; round < 2; round++) {
    vi.spyOn(files, 'read').mockRejectedValueOnce(error);
    await expect(engine.read(info, 0, 0)).rejects.toMatchObject({ code: 'journal-read', cause: error });
    expect((await engine.read(info, 0, 0)).records).toHaveLength(1);
  }
  expect(report).not.toHaveBeenCalled();
});
