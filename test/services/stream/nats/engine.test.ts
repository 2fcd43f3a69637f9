import { describe, expect, it, onTestFinished } from 'vitest';
import { memoryStore } from '../../../../src/entries/coordination.js';
import { streamEngineCases, VirtualClock } from '../../../../src/entries/testing.js';
import { NatsStreamEngine } from '../../../../src/services/stream/nats/engine.js';
import { idsOf, numbered, StreamBench } from '../../../../src/tools/testing/conformance/stream/bench.js';
import { runCases } from '../../../tools/testing/conformance/run-cases.js';
import { drive } from '../../jobs/drive.js';
import { away } from '../../jobs/world.js';
import { FakeJetStream } from './fake-jetstream.js';

const clock = new VirtualClock(0, 1.8e12);

function place(replicas: number) {
  const fake = new FakeJetStream(clock);
  const store = memoryStore({ clock });
  return {
    fake,
    open: () => new NatsStreamEngine({ server: fake.connect(), store, prefix: 'p', replicas, warn() {} }),
  };
}

describe('streams on a fake of JetStream', () => {
  const cases = streamEngineCases({ place: () => place(1), clock });
  runCases(cases.map(({ name, run }) => ({ name, run: () => drive(clock, run(), 20) })));
});

describe.each([1, 3])('with %i replicas', (replicas) => {
  function setUp() {
    const { fake, open } = place(replicas);
    const bench = new StreamBench(open(), open(), 's', { clock, patienceMs: 0, partitions: 3 });
    onTestFinished(() => bench.engine.close());
    return { fake, bench, configs: () => Array.from(fake.streams.values(), ({ config }) => config) };
  }

  it('each partition has the replicas, the window for ids, and each new limit of age', async () => {
    const { bench, configs } = setUp();
    for (const [maxAgeMs, nanos] of [
      [7_000_001, 7_000_001e6],
      [5, 120e9],
      [null, 0],
    ] as const) {
      await bench.open({ maxAgeMs });
      expect(configs()).toMatchObject(
        Array(3).fill({ num_replicas: replicas, duplicate_window: 120e9, allow_direct: false, max_age: nanos }),
      );
    }
  });

  it('no record passes a lost one of its key', async () => {
    const { fake, bench } = setUp();
    const stream = await bench.open();
    fake.beforePublish = (id) => {
      if (id === 'b') throw away('failed');
    };
    await expect(bench.append(stream, [...'abcd'])).rejects.toMatchObject({ outcome: 'unknown' });
    fake.beforePublish = () => {};
    await bench.append(stream, [...'abcd']);
    await bench.has(stream, [...'abcd']);
  });

  it('two writers count a key without gaps, and know its ids and records far back', async () => {
    const { bench } = setUp();
    const stream = await bench.open({ versioned: true });
    const headers = { 'Nats-Rollup': 'all', empty: '' };
    for (const round of numbered(10))
      await Promise.all([
        bench.append(stream, [`${round}a`, { id: `${round}b`, headers }]),
        bench.append(stream, [{ id: `${round}c`, headers }], {}, bench.other),
      ]);
    const all = await bench.all(stream);
    expect(all.map(({ version }) => `r${version! - 1}`)).toEqual(numbered(30));
    expect(all.filter(({ id }) => !id.endsWith('a')).map((record) => record.headers)).toEqual(Array(20).fill(headers));
    for (const { id, version, offset } of all.slice(0, 4)) {
      expect(await bench.append(stream, [id], { expected: 0 })).toMatchObject({ added: 0, version });
      const { records } = await bench.other.readKey(stream, { partition: 0, key: 'k', afterVersion: version! });
      expect([records, await bench.all(stream, 0, offset + 1)].map(idsOf)).toEqual(
        Array(2).fill(idsOf(all.slice(version!))),
      );
    }
  });

  it('a stream with a lost partition, or a key with a lost message, is damaged', async () => {
    const { fake, bench, configs } = setUp();
    const stream = await bench.open({ versioned: true });
    for (const id of 'abc') await bench.append(stream, [id]);
    fake.streams.get(configs()[0]!.name)!.messages.splice(1, 1);
    await expect(bench.other.readKey(stream, { partition: 0, key: 'k', afterVersion: 0 })).rejects.toMatchObject({
      code: 'state-damaged',
    });
    fake.streams.delete(configs()[2]!.name);
    await expect(bench.open()).rejects.toMatchObject({ code: 'state-damaged' });
  });
});
