import { expect, it, vi } from 'vitest';
import { counter, defineState } from '../../../src/entries/state.ts';
import { openTestCluster } from '../../../src/entries/state/testing.ts';
import { VirtualClock } from '../../../src/entries/testing.ts';
import { WatchForwarder } from '../../../src/replication/state/watches/forwarder.ts';
import { READ } from '../../../src/replication/state/watches/protocol.ts';
import { HeldRounds, SentRounds } from '../../../src/replication/state/watches/rounds.ts';
import { collectResults, state } from './watch-setup.ts';

it('a watch recovers a lost response within two probe intervals', async () => {
  await using cluster = await openTestCluster(state, { members: 1 });
  const seen = await collectResults(cluster, cluster.client().watch('sum'));
  cluster.disturb({ loss: 1 });
  await cluster.member('a').state.add();
  await cluster.advance(20);
  cluster.disturb({ loss: 0 });
  expect(seen).toEqual([0]);
  await cluster.advance(3100);
  expect(seen).toEqual([0, 1]);
});

it('a forwarded watch recovers a lost response within two probe intervals', async () => {
  let runs = 0;
  const losingFirstChange = (sum: number): number => {
    if (sum === 2 && runs++ === 0) cluster.disturb({ loss: 1 });
    return sum;
  };
  const release = (version: number) =>
    defineState(
      { sum: counter() },
      { add: ({ sum }) => sum.add() },
      { sum: ({ sum }) => losingFirstChange(sum.value) },
      { version, migrate() {} },
    );
  await using cluster = await openTestCluster(release(2));
  await cluster.state.add();
  await cluster.stop('c');
  await cluster.restart('c', release(3));
  await using watch = cluster.member('c').replica.watch('sum');
  await cluster.run(watch.next());
  const next = watch.next();
  await cluster.advance(5000);
  const added = cluster.member(await cluster.leader()).replica.state.add();
  while (runs === 0) await cluster.advance(20);
  cluster.disturb({ loss: 0 });
  await cluster.run(added);
  const seen = await Promise.race([next, cluster.advance(3100)]);
  expect(seen).toEqual({ done: false, value: 2 });
});

it.each([
  ['holds them', async () => ({ rounds: { 0: 3 } }), 'left', 3],
  ['runs quorate 0.2', async () => null, 'left', 3],
  ['is silent', () => new Promise(() => {}), 'unavailable', 2],
  ['refuses the probe', () => Promise.reject(new Error('no')), 'unavailable', 2],
])('watches forwarded to a member that %s are probed until they end', async (_, probed, code, probes) => {
  const clock = new VirtualClock();
  const probe = vi.fn(probed);
  const forwarder = new WatchForwarder(clock, (request, { signal }) =>
    request === READ ? probe() : new Promise((_, reject) => (signal!.onabort = () => reject(signal!.reason))),
  );
  const over = new AbortController();
  const ends = Promise.allSettled(
    [1, 2, 3].map((call) => forwarder.forward({ $watch: Uint8Array.of(call), digest: '' }, over.signal)),
  );
  for (let step = 0; step < 6; step++) {
    clock.advance(1500);
    if (step === 2) over.abort({ code: 'left' });
    await new Promise(setImmediate);
  }
  expect(await ends).toMatchObject(Array(3).fill({ reason: { code } }));
  expect(probe).toHaveBeenCalledTimes(probes);
});

it('a group of watch requests is resent only if the member is missing one of the requests', async () => {
  const sent = new SentRounds();
  const held = new HeldRounds();
  const signals: AbortSignal[] = [];
  const waiting = new Promise(() => {});
  const send = (client: string): void =>
    void sent.track((round, lost) => {
      signals.push(lost);
      return held.track(client, round, waiting);
    });
  for (const clients of ['xx', 'xy']) {
    for (const client of clients) send(client);
    await sent.track((round) => held.track('x', round, Promise.resolve()));
    sent.next(null);
  }
  const rounds = held.countsOf('x');
  send('x');
  sent.next({ rounds });
  expect(signals.map(({ aborted }) => aborted)).toEqual([false, false, true, true, false]);
});
