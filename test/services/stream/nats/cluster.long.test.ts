import { once } from 'node:events';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { retryTemporary } from '../../../../src/core/waiting/index.ts';
import { connectNats } from '../../../../src/entries/coordination/nats.ts';
import { systemClock } from '../../../../src/entries/core.ts';
import type { Stream } from '../../../../src/entries/stream.ts';
import { connectNatsStreams } from '../../../../src/entries/stream/nats.ts';
import { streamEngineCases } from '../../../../src/entries/testing.ts';
import { numberedIds } from '../../../../src/tools/testing/conformance/stream/fixture.ts';
import { overlay } from '../../../support/engine-world.ts';
import { isInstalled } from '../../../support/servers/installed.ts';
import { startNatsCluster } from '../../../support/servers/nats.ts';
import { until } from '../../../support/until.ts';
import { runCases } from '../../../tools/testing/conformance/run-cases.ts';
import { connectRawClient, nameOf, open, urlOf } from './setup.ts';

describe.runIf(isInstalled('nats'))('streams on a NATS cluster', () => {
  let cluster: Awaited<ReturnType<typeof startNatsCluster>>;
  const options = () => ({ servers: cluster.servers.map(urlOf), replicas: 3, onError: () => {} });
  beforeAll(async () => {
    cluster = await startNatsCluster();
    await until(async () => (await (await connectNatsStreams(options())).close(), true));
  }, 120_000);
  afterAll(() => cluster.stop());

  const place = () => ({
    async open() {
      const { engine } = await connectNatsStreams(options());
      // A stream that another engine is creating has no leader yet, and the conformance suite does not retry.
      const rules = { backoffMs: 50, maxBackoffMs: 500, clock: systemClock };
      return overlay(engine, { open: (definition) => retryTemporary(rules, () => engine.open(definition)) });
    },
  });
  const cases = streamEngineCases({ place });
  runCases(
    cases.filter(({ name }) => /race|two writers|known id|erased key|made again|behind the trim|at once/.test(name)),
  );

  it("deduplicates a key's ids, and lets no racing append survive an erasure", async () => {
    const connect = async () => (await open(options())).stream('erasing', { versioned: true });
    const [one, two] = [await connect(), await connect()];
    const records = ['a', 'b'].map((id) => ({ id, key: 'kept', data: 1 }));
    await one.append(records, { expected: 0 });
    expect(await two.append(records[1]!, { expected: 1 })).toMatchObject({ added: 0, version: 2 });
    for (const key of numberedIds(5)) {
      await one.append({ key, data: 1 });
      await Promise.allSettled([one.append({ key, data: 2 }), two.erase(key)]);
      await expect(one.append({ key, data: 3 })).rejects.toMatchObject({ code: 'erased' });
    }
    expect((await Array.fromAsync(two.read())).map(({ id }) => id)).toEqual(['a', 'b']);
  });

  it('the group store accepts only one of several writes racing for a revision', async () => {
    await using store = await connectNats({ ...options(), bucket: 'quorate_streams' });
    for (const key of numberedIds(3)) {
      const ifRevision = await store.put(key, '');
      const results = await Promise.allSettled(numberedIds(3).map((value) => store.put(key, value, { ifRevision })));
      expect(results.filter(({ status }) => status === 'fulfilled')).toHaveLength(1);
    }
  });

  it('does not lose, duplicate or reorder records when the leader is killed', async () => {
    const patient = { ...options(), timeoutMs: 90_000 };
    const processes = [await open(patient), await open(patient)];
    const [plain, versioned] = [false, true].map((versioned) =>
      processes.map((streams) => streams.stream<string>(`killed-${versioned}`, { versioned })),
    ) as [Stream<string>[], Stream<string>[]];
    const { connection, manager } = await connectRawClient(options().servers);
    for (const [stream] of [plain, versioned]) {
      const name = nameOf(await stream!.status());
      await until(async () => {
        const leader = (await manager.streams.info(name)).cluster?.leader;
        if (leader && leader !== '0') await connection.request(`$JS.API.STREAM.LEADER.STEPDOWN.${name}`);
        return leader === '0';
      });
    }
    const victim = cluster.servers[0]!.process;
    const work = async (streams: readonly Stream<string>[], isVersioned: boolean): Promise<void> => {
      const write = async (key: string, at: number): Promise<void> => {
        for (let n = 0; n < 60; n += 3) {
          const records = [n, n + 1, n + 2].map((each) => ({ key, data: `${key}${each}` }));
          await streams[at % 2]!.append(records, isVersioned ? { expected: n } : {});
        }
      };
      const seen: string[] = [];
      const follow = async (): Promise<void> => {
        for await (const { data } of streams[0]!.read({ follow: true })) {
          if (seen.push(data) === 12) victim.kill('SIGKILL');
          if (seen.length === 240) return;
        }
      };
      await Promise.all([follow(), ...[...'abcd'].map(write)]);
      for (const key of 'abcd') expect(seen.filter((data) => data.startsWith(key))).toEqual(numberedIds(60, key));
      expect((await Array.fromAsync(streams[1]!.read())).map(({ data }) => data)).toEqual(seen);
    };
    await Promise.all([once(victim, 'exit'), work(plain, false), work(versioned, true)]);
  });
});
