import * as api from '@opentelemetry/api';
import { describe, expect, it } from 'vitest';
import { consumerMetrics, Metrics, shardMetrics, streamMetrics, type Collector } from '../../../src/entries/metrics.ts';
import { StreamsFixture } from '../streams.ts';
import { Traces } from './real-opentelemetry.ts';

function linesOf<Source>(collector: Collector<Source>): string[] {
  const metrics = new Metrics();
  metrics.add(collector);
  return metrics.render().body.match(/^quorate_(?!metrics).*/gm)!;
}

describe('streamMetrics', () => {
  it('exports streams and groups from one `list` call, without querying the engine on a scrape', async () => {
    const scene = new StreamsFixture();
    await scene.addDeadLetters('orders', 'mail', [1]);
    await scene.append('orders', [2, 3]);
    await scene.streams.stream('orders').group('late').pause();
    scene.lists = 0;
    const collector = streamMetrics(scene.streams, { clock: scene.clock });
    await scene.clock.run(500);
    const ofGroups = { offset: [0, 1], lag: [3, 2], dead: [0, 1], members: [0, 0], paused: [1, 0], trimmed: [0, 0] };
    expect(linesOf(collector)).toEqual([
      'quorate_streams_up 1',
      'quorate_streams_counts_age_seconds 0.5',
      expect.stringMatching(/^quorate_stream_bytes\{stream="orders"\} \d{3}$/),
      'quorate_stream_records{stream="orders"} 3',
      'quorate_stream_end{stream="orders"} 3',
      ...Object.entries(ofGroups).flatMap(([name, values]) =>
        ['late', 'mail'].map(
          (group, at) => `quorate_stream_group_${name}{stream="orders",group="${group}"} ${values[at]}`,
        ),
      ),
    ]);
    expect(scene.lists).toBe(1);
  });

  it('omits the counts while the engine hangs, and does not recreate a deleted stream', async () => {
    const [scene, errors] = [new StreamsFixture(), [] as unknown[]];
    const { engine } = scene.streams;
    await scene.append('orders', [1]);
    const [working, bounds] = [scene.before, engine.bounds.bind(engine)];
    scene.before = () => new Promise(() => {});
    const collector = streamMetrics(scene.streams, { clock: scene.clock, onError: (error) => errors.push(error) });
    await scene.clock.run(20_001);
    expect([linesOf(collector), errors.length]).toEqual([['quorate_streams_up 0'], 1]);
    scene.before = working;
    engine.bounds = async (info) => (await engine.delete(info), bounds(info));
    await scene.clock.run(10_000);
    expect([collector.read()?.streams, await scene.streams.streams(), errors.length]).toEqual([[], [], 1]);
  });
});

it("consumerMetrics reports a consumer's counts and how long it has been stalled", async () => {
  const scene = new StreamsFixture();
  const handler = ({ data }: { data: unknown }): unknown =>
    data === 'bad' ? Promise.reject(new Error('no')) : data === 'good' || new Promise(() => {});
  const consumer = scene.streams.stream('orders').consume('mail', handler, { maxAttempts: 2, backoffMs: 1 });
  await scene.append('orders', ['good', 'bad']);
  await scene.clock.run(2000);
  await scene.append('orders', ['endless']);
  await scene.clock.run(7000);
  expect(linesOf(consumerMetrics(consumer))).toEqual([
    'quorate_consumer_running 1',
    ...['handled', 'retried', 'dead'].map((outcome) => `quorate_consumer_attempts_total{outcome="${outcome}"} 1`),
    'quorate_consumer_partitions 1',
    expect.stringMatching(/^quorate_consumer_stalled_seconds 7/),
    'quorate_consumer_problems 0',
  ]);
});

it('shardMetrics counts shards and members', () => {
  const a = { id: 'a', address: null };
  const lines = linesOf(shardMetrics({ status: () => ({ members: [a], owners: [a, null, a], owned: [0, 2] }) }));
  expect(lines).toEqual(['quorate_shards_owned 2', 'quorate_shards_free 1', 'quorate_shards_members 1']);
});

describe('stream spans', () => {
  it('traces a record from `append` to each attempt, including a dead-letter replay', async () => {
    const [scene, traces] = [new StreamsFixture(), new Traces()];
    const orders = scene.streams.stream('orders');
    let isFixed = false;
    const handler = () => (isFixed ? traces.within('smtp', async () => {}) : Promise.reject(new Error('no address')));
    const consumer = orders.consume('mail', handler, { maxAttempts: 1 });
    await scene.within(
      2000,
      traces.within('checkout', () => orders.append({ id: 'a', data: 1 })),
    );
    isFixed = true;
    await scene.within(
      2000,
      traces.within('operator', () => consumer.replayDead()),
    );
    expect(traces.paths('smtp')).toEqual(['checkout > send orders > process orders > smtp']);
    const about = { 'messaging.destination.name': 'orders', 'messaging.message.id': 'a' };
    const location = { 'messaging.consumer.group.name': 'mail', 'messaging.destination.partition.id': '0' };
    const attributes = { ...about, ...location, 'messaging.operation.type': 'process', 'quorate.stream.offset': 0 };
    expect(traces.spans.filter(({ name }) => name.includes('orders')).sort((a, b) => a.kind - b.kind)).toMatchObject([
      { kind: api.SpanKind.PRODUCER, attributes: { ...about, 'messaging.operation.type': 'send' } },
      { kind: api.SpanKind.CONSUMER, attributes, status: { code: api.SpanStatusCode.ERROR, message: 'no address' } },
      { kind: api.SpanKind.CONSUMER, attributes, status: { code: api.SpanStatusCode.UNSET } },
    ]);
  });

  it('keeps the traces of batched appends separate, and starts a new trace for a bad header', async () => {
    const [scene, traces] = [new StreamsFixture(), new Traces()];
    const orders = scene.streams.stream('orders');
    await traces.within('start', async () => orders.consume('mail', () => {}));
    const appends = [...'ab'].map((root) => traces.within(root, () => orders.append({ data: root })));
    await scene.within(2000, Promise.all([...appends, orders.append({ data: 1, headers: { traceparent: 'x' } })]));
    const paths = ['a > send orders > process orders', 'b > send orders > process orders', 'process orders'];
    expect(traces.paths('process orders').sort()).toEqual(paths);
  });
});

it('streamMetrics reports a group that is stuck on a record', async () => {
  const scene = new StreamsFixture();
  await scene.append('orders', [1]);
  scene.streams.stream('orders').consume('mail', () => Promise.reject(new Error('no')));
  const collector = streamMetrics(scene.streams, { clock: scene.clock });
  await scene.clock.run(100_000);
  expect(linesOf(collector)).toContain('quorate_stream_group_stuck{stream="orders",group="mail"} 1');
});
