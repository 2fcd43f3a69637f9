// Our own clients and mocks accept more than real brokers and proxies do. These tests check exactly what is sent.
import { expect, it } from 'vitest';
import { defineService, implement, method, RequestError, rpcServer, type } from 'quorate/rpc';
import { httpHandler } from 'quorate/rpc/http';
import { VirtualClock } from 'quorate/testing';
import { MAX_PAGE_BYTES } from '../../src/services/stream/engine.js';
import { EARLIEST, LATEST, Leaders } from '../../src/services/stream/kafka/leaders.js';
import { drive } from '../services/jobs/drive.js';
import { FakeKafka } from '../services/stream/kafka/fake-kafka.js';

function kafkaReader() {
  const clock = new VirtualClock();
  const { cluster, topics } = new FakeKafka(clock);
  const messages = ['0', '1', '2'].map((offset) => ({ offset, timestamp: '0', key: null, value: null }));
  topics.set(
    't',
    [0, 1, 2].map(() => ({ start: 0, end: 3, messages })),
  );
  return { clock, cluster, leaders: new Leaders(cluster, clock) };
}

it('a Kafka fetch request has no duplicate partitions, and uses a size limit and read-committed mode', async () => {
  const { clock, cluster, leaders } = kafkaReader();
  await drive(clock, Promise.all([0, 1, 2, 1].map((from) => leaders.fetch('t', 2, from, undefined))));
  expect(cluster.fetches).toMatchObject(
    ['0', '1', '2'].map((fetchOffset) => ({
      isolationLevel: 1,
      topics: [{ topic: 't', partitions: [{ partition: 2, fetchOffset, maxBytes: MAX_PAGE_BYTES }] }],
    })),
  );
});

it('Kafka `listOffsets` requests use the read-uncommitted isolation level, like the admin client', async () => {
  const { cluster, leaders } = kafkaReader();
  const broker = await cluster.findBroker({ nodeId: '1' });
  const sent: unknown[] = [];
  cluster.findBroker = async () => ({
    ...broker,
    listOffsets: (request) => (sent.push(request), broker.listOffsets(request)),
  });
  for (const time of [EARLIEST, LATEST]) await leaders.offsetAt('t', 2, time, undefined);
  expect(sent).toEqual(
    [-2, -1].map((timestamp) => ({
      isolationLevel: 0,
      topics: [{ topic: 't', partitions: [{ partition: 2, timestamp }] }],
    })),
  );
});

const output = type<string>();
const shop = implement(
  defineService('shop', {
    name: method({ output }),
    busy: method({ output }),
    news: method({ output, stream: 'server' }),
  }),
  {
    name: () => 'é😀',
    busy: () => Promise.reject(new RequestError('rate-limited', 'later', { retryAfterMs: 1200 })),
    async *news() {
      yield 'sale';
    },
  },
);

it.each([
  ['its length in bytes', 'POST', 'name', { 'content-length': '8', 'content-type': 'application/json' }],
  ['Retry-After in whole seconds, rounded up', 'POST', 'busy', { 'retry-after': '2' }],
  ['the allowed methods', 'DELETE', 'name', { allow: 'POST, PUT' }],
  [
    'that proxies must not buffer a stream',
    'POST',
    'news',
    { 'x-accel-buffering': 'no', 'cache-control': 'no-transform' },
  ],
])('an RPC response over HTTP states %s', async (_, verb, name, headers) => {
  await using server = rpcServer({ services: [shop] });
  const response = await httpHandler(server)(new Request(`http://localhost/shop/${name}`, { method: verb }));
  await response.text();
  expect(Object.fromEntries(response.headers)).toMatchObject(headers);
});
