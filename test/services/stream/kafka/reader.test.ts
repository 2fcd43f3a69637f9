import { expect, it, onTestFinished } from 'vitest';
import { VirtualClock } from '../../../../src/entries/testing.ts';
import { Reader } from '../../../../src/services/stream/kafka/reader.ts';
import { Topics } from '../../../../src/services/stream/kafka/topics.ts';
import { drive } from '../../jobs/drive.ts';
import { range } from '../../jobs/world.ts';
import { infoOf } from '../samples.ts';
import { FakeKafka, protocolError } from './fake-kafka.ts';

/** Three partitions, each with `count` records. */
function open(count = 3, bytes = 1) {
  const clock = new VirtualClock();
  const kafka = new FakeKafka(clock);
  const value = Buffer.alloc(bytes, '1');
  const messages = range(count).map((at) => ({ offset: `${at}`, timestamp: '0', key: null, value }));
  const partitions = range(3).map(() => ({ start: 0, end: count, messages }));
  kafka.topics.set('orders', partitions);
  const reader = new Reader(new Topics(kafka, clock), infoOf());
  onTestFinished(() => reader.close());
  const read = (from: number, partition = 0) => drive(clock, reader.read(partition, from), 100);
  return { clock, kafka, partitions, reader, read, consumer: () => [...kafka.consumers][0]! };
}

it('a Kafka reader limits a page to 1,000 records, and continues with the next page', async () => {
  const { clock, read } = open(1002);
  expect(await read(0)).toMatchObject({ next: 500, end: 1002 });
  await clock.run(300);
  expect(await read(0)).toMatchObject({ records: { length: 1000 }, next: 1000 });
  expect(await read(1000)).toMatchObject({ records: [{ offset: 1000 }, { offset: 1001 }], next: 1002 });
});

it('a Kafka reader limits a page by size, and pauses the partition until its records are read', async () => {
  const { kafka, read } = open(4, 530_000);
  const lastOrder = () => kafka.calls.filter(([name]) => name === 'pause' || name === 'resume').at(-1);
  expect((await read(0)).next).toBe(2);
  expect(lastOrder()).toEqual(['pause', [{ topic: 'orders', partitions: [0] }]]);
  await read(2);
  expect(lastOrder()).toEqual(['resume', [{ topic: 'orders', partitions: [0] }]]);
});

it('a Kafka reader drops already buffered records from a redelivered batch', async () => {
  const { partitions, read, consumer } = open();
  partitions[0]!.end = 2;
  await read(0);
  partitions[0]!.end = 3;
  consumer().deliver(0, 0);
  expect((await read(0)).records.map(({ offset }) => offset)).toEqual([0, 1, 2]);
});

it('a Kafka reader seeks to a later requested offset, and seeks again if a stale batch arrives', async () => {
  const { kafka, read, consumer } = open(600);
  await read(0);
  await read(598);
  consumer().deliver(0, 0);
  expect(kafka.callsOf('seek')).toMatchObject([{ offset: '0' }, { offset: '598' }, { offset: '600' }]);
});

it('a Kafka reader seeks and resumes every active partition after a rejoin', async () => {
  const { kafka, reader, read, consumer } = open();
  for (const partition of range(3)) await read(0, partition);
  reader.forget(1);
  consumer().deliver(1, 0);
  kafka.calls.length = 0;
  consumer().assign(range(3));
  expect(kafka.callsOf('seek')).toMatchObject([0, 2].map((partition) => ({ partition, offset: '3' })));
  expect(kafka.callsOf('resume')).toMatchObject([[{ partitions: [0] }], [{ partitions: [2] }]]);
});

it.each(['subscribe', 'seek'])('a Kafka reader fails a read if %s fails, and replaces the consumer', async (call) => {
  const { kafka, read } = open();
  kafka.instead.set(call, () => {
    throw protocolError('GROUP_AUTHORIZATION_FAILED');
  });
  await expect(read(0)).rejects.toMatchObject({ code: 'unauthorized' });
  expect((await read(0)).records).toHaveLength(3);
  expect(kafka.callsOf('disconnect')).toHaveLength(1);
});

it('a Kafka reader closed during startup rejects reads and never runs its consumer', async () => {
  const { kafka, reader, read } = open();
  reader.start();
  await reader.close();
  await expect(read(0)).rejects.toMatchObject({ code: 'closed' });
  expect([kafka.callsOf('run'), kafka.connections]).toEqual([[], 0]);
});

it.each(['before', 'after'])(
  'a Kafka reader rejects with `trimmed` if records are removed just %s the broker answers its range check',
  async (when) => {
    const { kafka, partitions, read, consumer } = open(9);
    const trim = (): void => {
      consumer().deliver(0, 0); // the first batch after a seek may be stale, so the reader ignores a gap in it
      Object.assign(partitions[0]!, { start: 5, end: 9 });
      consumer().deliver(0, 2);
    };
    await read(0, 1);
    partitions[0]!.end = 2;
    kafka.instead.set('fetchTopicOffsets', async (call) => {
      if (when === 'before') trim();
      const offsets = await call();
      if (when === 'after') trim();
      return offsets;
    });
    await expect(read(0)).rejects.toMatchObject({ code: 'trimmed' });
  },
);
