import type { ConnectionOptions } from 'node:tls';
import kafkajs from 'kafkajs';
import { expect, vi } from 'vitest';
import { VirtualClock } from 'quorate/testing';
import { checkServerOptions } from '../../../src/engines/client/settings.ts';
import { Bucket } from '../../../src/services/coordination/nats/bucket.ts';
import { dial } from '../../../src/services/coordination/nats/dial.ts';
import { MAX_PAGE_BYTES } from '../../../src/services/stream/engine.ts';
import { Brokers } from '../../../src/services/stream/kafka/brokers.ts';
import { internalsOf } from '../../../src/services/stream/kafka/client-internals.ts';
import { addCodecs } from '../../../src/services/stream/kafka/codecs.ts';
import { EARLIEST, LATEST, Leaders } from '../../../src/services/stream/kafka/leaders.ts';
import { Server } from '../../../src/services/stream/nats/server.ts';
import { drive } from '../../services/jobs/drive.ts';
import { FakeKafka } from '../../services/stream/kafka/fake-kafka.ts';
import type { Rows } from '../parts.ts';

function kafkaReader() {
  const clock = new VirtualClock();
  const kafka = new FakeKafka(clock);
  const messages = ['0', '1', '2'].map((offset) => ({ offset, timestamp: '0', key: null, value: null }));
  kafka.topics.set(
    't',
    [0, 1, 2].map(() => ({ start: 0, end: 3, messages })),
  );
  return { clock, kafka, leaders: new Leaders(new Brokers(internalsOf(kafka).factory, clock), clock) };
}

/** A link to NATS that runs each action on a mock of JetStream. */
const linkTo = (jetStream: object) => ({
  run: (_signal: unknown, _outcome: unknown, action: (jetStream: object) => unknown) => action(jetStream),
});

export default {
  'stream/kafka': {
    async 'a Kafka fetch request has no duplicate partitions, and uses a size limit and read-committed mode'() {
      const { clock, kafka, leaders } = kafkaReader();
      await addCodecs(); // loads a module, which virtual time does not wait for
      await drive(clock, Promise.all([0, 1, 2, 1].map((from) => leaders.fetch('t', 2, from, undefined))));
      expect(kafka.callsOf('fetch')).toMatchObject(
        ['0', '1', '2'].map((fetchOffset) => ({
          isolationLevel: 1,
          topics: [{ topic: 't', partitions: [{ partition: 2, fetchOffset, maxBytes: MAX_PAGE_BYTES }] }],
        })),
      );
    },

    async 'Kafka `listOffsets` requests use the read-uncommitted isolation level, like the admin client'() {
      const { kafka, leaders } = kafkaReader();
      for (const time of [EARLIEST, LATEST]) await leaders.offsetAt('t', 2, time, undefined);
      expect(kafka.callsOf('listOffsets')).toEqual(
        [-2, -1].map((timestamp) => ({
          isolationLevel: 0,
          topics: [{ topic: 't', partitions: [{ partition: 2, timestamp }] }],
        })),
      );
    },

    async 'a metadata request never lets a Kafka broker create a missing topic'() {
      const { factory } = internalsOf(new kafkajs.Kafka({ brokers: ['127.0.0.1:9092'] }));
      const options = { connectionPool: await factory.connectionPoolBuilder.build(), logger: factory.rootLogger };
      expect(factory.brokerPool.createBroker(options)).toMatchObject({ allowAutoTopicCreation: false });
    },
  },

  'stream/nats': {
    async 'a NATS page read states its durations in nanoseconds'() {
      const [clock, publish] = [new VirtualClock(), vi.fn<(subject: string, request: string) => void>()];
      const add = vi.fn(async (_stream: string, _config: { inactive_threshold: number }) => ({
        name: 'c',
        num_pending: 9,
      }));
      const link = linkTo({
        connection: { subscribe: () => ({ unsubscribe() {} }), publish },
        manager: { consumers: { add, async delete() {} }, getOptions: () => ({}) },
      });
      const server = new Server({ link, createInbox: () => 'inbox' } as never, { clock, callTimeoutMs: 5000 } as never);
      await drive(clock, server.pull(undefined, 's', { from: 1, count: 3 }), 500);
      const { expires } = JSON.parse(publish.mock.lastCall![1]) as { expires: number };
      expect([expires, add.mock.lastCall![1].inactive_threshold]).toEqual([1e9, 4e9]);
    },
  },

  'coordination/nats': {
    async 'the certificate of a NATS server at an IPv6 address is checked against the address without brackets'() {
      const connect = vi.fn(async (_options: { tls: ConnectionOptions }) => ({}));
      await dial({ connect } as never, ['nats://[fd00::1]:4222'], {}, checkServerOptions({ tls: true }));
      const check = connect.mock.lastCall![0].tls.checkServerIdentity!;
      const isAccepted = (ip: string) => !check('localhost', { subjectaltname: `IP Address:${ip}` } as never);
      expect(['FD00:0:0:0:0:0:0:1', 'FD00:0:0:0:0:0:0:2'].map(isAccepted)).toEqual([true, false]);
    },

    async 'a new NATS bucket refuses writes when it is full, is read only on its leader, and has `max_age` in nanoseconds'() {
      const add = vi.fn(async (config: object) => ({ config: { retention: 'limits', ...config }, state: {} }));
      const info = () => Promise.reject(Object.assign(new Error('stream not found'), { code: 10_059 }));
      const link = linkTo({ manager: { streams: { info, add } } });
      await new Bucket(link as never, { name: 'b', replicas: () => 3, maxAgeMs: 2000 }).open(
        new AbortController().signal,
      );
      expect(add.mock.calls).toMatchObject([[{ discard: 'new', allow_direct: false, max_age: 2e9, num_replicas: 3 }]]);
    },
  },
} satisfies Rows;
