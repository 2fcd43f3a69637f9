import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { Reporter } from '../../../../src/core/report.ts';
import { memoryStore } from '../../../../src/entries/coordination.ts';
import { QuorateError } from '../../../../src/entries/core.ts';
import { streamEngineCases, VirtualClock } from '../../../../src/entries/testing.ts';
import { connectNatsStreams } from '../../../../src/services/stream/nats/connect.ts';
import { NatsStreamEngine } from '../../../../src/services/stream/nats/engine.ts';
import {
  dataOfSize,
  idsOf,
  numberedIds,
  createRecords,
  StreamFixture,
} from '../../../../src/tools/testing/conformance/stream/fixture.ts';
import { runCases } from '../../../tools/testing/conformance/run-cases.ts';
import { drive } from '../../jobs/drive.ts';
import { unavailable } from '../../jobs/world.ts';
import { infoOf, recordOf } from '../samples.ts';
import { FakeJetStream } from './fake-jetstream.ts';
import { jetStreamError, beforeNext, openFakeEngine } from './fixtures.ts';

const clock = new VirtualClock(0, 1.8e12);

function createBackend(replicas: number) {
  const fake = new FakeJetStream(clock);
  const store = memoryStore({ clock });
  return {
    fake,
    open: () =>
      new NatsStreamEngine({
        server: fake.connect(),
        store,
        prefix: 'p',
        replicas,
        warner: new Reporter({ log() {} }),
      }),
  };
}

describe('streams on a fake JetStream', () => {
  const cases = streamEngineCases({ place: () => createBackend(1), clock });
  runCases(cases.map(({ name, run }) => ({ name, run: () => drive(clock, run(), 20) })));
});

it("the NATS engine reads one partition's bounds without querying the other partitions", async () => {
  const { fake, open } = createBackend(1);
  const engine = open();
  onTestFinished(() => engine.close());
  const info = await engine.open(infoOf());
  await engine.append(info, [{ partition: 2, expected: null, records: ['a', 'b', 'c'].map((id) => recordOf(id)) }]);
  fake.streams.delete([...fake.streams.keys()].find((name) => name.endsWith('~0'))!);
  expect(await engine.boundsOf(info, 2)).toEqual({ start: 0, end: 3 });
});

describe.each([1, 3])('with %i replicas', (replicas) => {
  function setUp() {
    const { fake, open } = createBackend(replicas);
    const fixture = new StreamFixture(open(), open(), 's', { clock, timeoutMs: 0, partitions: 3 });
    onTestFinished(() => fixture.engine.close());
    return { fake, bench: fixture, configs: () => Array.from(fake.streams.values(), ({ config }) => config) };
  }

  it('configures every partition with the replica count, duplicate window and latest max_age', async () => {
    const { bench: fixture, configs } = setUp();
    for (const [maxAgeMs, nanos] of [
      [7_000_001, 7_000_001e6],
      [5, 120e9],
      [null, 0],
    ] as const) {
      await fixture.open({ maxAgeMs });
      expect(configs()).toMatchObject(
        Array(3).fill({ num_replicas: replicas, duplicate_window: 120e9, allow_direct: false, max_age: nanos }),
      );
    }
  });

  it('never stores a record ahead of a failed earlier record of the same key', async () => {
    const { fake, bench: fixture } = setUp();
    const stream = await fixture.open();
    fake.beforePublish = (id) => {
      if (id === 'b') throw unavailable('failed');
    };
    await expect(fixture.append(stream, [...'abcd'])).rejects.toMatchObject({ outcome: 'unknown' });
    fake.beforePublish = () => {};
    await fixture.append(stream, [...'abcd']);
    await fixture.assertIds(stream, [...'abcd']);
  });

  it('gives two writers gapless versions of a key, and still deduplicates its old ids', async () => {
    const { bench: fixture } = setUp();
    const stream = await fixture.open({ versioned: true });
    const headers = { 'Nats-Rollup': 'all', empty: '' };
    for (const round of numberedIds(10))
      await Promise.all([
        fixture.append(stream, [`${round}a`, { id: `${round}b`, headers }]),
        fixture.append(stream, [{ id: `${round}c`, headers }], {}, fixture.other),
      ]);
    const all = await fixture.readAll(stream);
    expect(all.map(({ version }) => `r${version! - 1}`)).toEqual(numberedIds(30));
    expect(all.filter(({ id }) => !id.endsWith('a')).map((record) => record.headers)).toEqual(Array(20).fill(headers));
    for (const { id, version, offset } of all.slice(0, 4)) {
      expect(await fixture.append(stream, [id], { expected: 0 })).toMatchObject({ added: 0, version });
      const { records } = await fixture.other.readKey(stream, { partition: 0, key: 'k', afterVersion: version! });
      expect([records, await fixture.readAll(stream, 0, offset + 1)].map(idsOf)).toEqual(
        Array(2).fill(idsOf(all.slice(version!))),
      );
    }
  });

  it("reports `state-damaged` when a partition or one of a key's messages is missing", async () => {
    const { fake, bench: fixture, configs } = setUp();
    const stream = await fixture.open({ versioned: true });
    for (const id of 'abc') await fixture.append(stream, [id]);
    fake.streams.get(configs()[0]!.name)!.messages.splice(1, 1);
    await expect(fixture.other.readKey(stream, { partition: 0, key: 'k', afterVersion: 0 })).rejects.toMatchObject({
      code: 'state-damaged',
    });
    fake.streams.delete(configs()[2]!.name);
    await expect(fixture.open()).rejects.toMatchObject({ code: 'state-damaged' });
  });
});

describe('appending to NATS', () => {
  it.each([false, true])('rejects the whole append if one message is too large (versioned: %s)', async (versioned) => {
    const { bench: fixture, server, stream } = await openFakeEngine({ versioned });
    Object.assign(server, { maxPayloadBytes: 2000 });
    await fixture.assertRefused('too-large', stream, ['a', { id: 'b', key: 'other', data: dataOfSize(2000) }]);
    await fixture.assertIds(stream, []);
  });

  it.each([jetStreamError(10_023), new QuorateError('store-full', 'full')])(
    'rejects with `stream-full` after %s',
    async (error) => {
      const { bench: fixture, client, stream } = await openFakeEngine();
      vi.spyOn(client, 'publish').mockRejectedValueOnce(error);
      await expect(fixture.tryAppend(stream, ['a'])).rejects.toMatchObject({ code: 'stream-full', outcome: 'unknown' });
    },
  );

  it('detects a deleted stream from a NoResponders error', async () => {
    const { bench: fixture, client, fake, stream } = await openFakeEngine();
    fake.streams.clear();
    vi.spyOn(client, 'publish').mockRejectedValueOnce(Object.assign(new Error('503'), { name: 'NoResponders' }));
    await expect(fixture.tryAppend(stream, ['a'])).rejects.toMatchObject({ code: 'stream-deleted' });
  });

  it('rejects with the abort reason when its signal aborts', async () => {
    const { engine, client, stream } = await openFakeEngine();
    const caller = new AbortController();
    const reason = unavailable('failed');
    beforeNext(client, 'publish', () => {
      caller.abort(reason);
      throw reason;
    });
    await expect(
      engine.append(stream, [{ partition: 0, expected: null, records: createRecords(['a']) }], caller),
    ).rejects.toBe(reason);
  });

  it.each([
    [1, ['', 'a', '', 'c']],
    [3, ['', '', '', '']],
  ])('with %i replica(s), sets the Nats-Expected-Last-Msg-Id headers to %j', async (replicas, links) => {
    const { bench: fixture, stream, first } = await openFakeEngine({}, replicas);
    await fixture.append(stream, ['a', 'b'.repeat(41), 'c', 'd']);
    expect(first.messages.map(({ header }) => header.get('Nats-Expected-Last-Msg-Id'))).toEqual(links);
  });
});

it.each([
  [false, 1],
  [true, 1000],
])('with `versioned: %s`, each message spans %i offset(s)', async (versioned, stride) => {
  const { engine, stream } = await openFakeEngine({ versioned });
  expect(engine.strideOf(stream)).toBe(stride);
});

it("the NATS engine wakes only a stream's own watchers, and all watchers after a reconnect", async () => {
  const { engine, stream, clock } = await openFakeEngine();
  const woken = new Set<string>();
  const wokenBy = async (action: () => unknown) => {
    await clock.run(1);
    woken.clear();
    await action();
    await clock.run(1);
    return [...woken].sort();
  };
  engine.watch({ ...stream, id: 'other' }, (partition) => woken.add(`other ${partition}`));
  for (const name of 'ab') engine.watch(stream, (partition) => woken.add(`${name} ${partition}`));
  const appends = [0, 2].map((partition) => ({ partition, expected: null, records: createRecords(['r']) }));
  expect(await wokenBy(() => engine.append(stream, appends))).toEqual(['a 0', 'a 2', 'b 0', 'b 2']);
  expect(await wokenBy(() => engine.wakeAll())).toEqual(['a null', 'b null', 'other null']);
  expect(await wokenBy(() => engine.delete(stream))).toEqual(['a null', 'b null']);
});

it.each(['', 'a.b', '*', 'p'.repeat(33)])('the NATS engine refuses the prefix %j', async (prefix) => {
  await expect(connectNatsStreams({ servers: [], prefix: prefix as string })).rejects.toThrow('prefix is');
});
