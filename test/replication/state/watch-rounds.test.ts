import { expect, it } from 'vitest';
import { openTestCluster } from '../../../src/entries/state/testing.js';
import { HeldRounds, SentRounds } from '../../../src/replication/state/watches/rounds.js';
import { follow, state } from './watch-setup.js';

it('a watch whose answer was lost gets it within two probes', async () => {
  await using cluster = await openTestCluster(state, { members: 1 });
  const seen = await follow(cluster, cluster.client().watch('sum'));
  cluster.disturb({ loss: 1 });
  await cluster.member('a').state.add();
  await cluster.advance(20);
  cluster.disturb({ loss: 0 });
  expect(seen).toEqual([0]);
  await cluster.advance(3100);
  expect(seen).toEqual([0, 1]);
});

it('only a round of which the member lacks a request is sent again', async () => {
  const sent = new SentRounds();
  const held = new HeldRounds();
  const signals: AbortSignal[] = [];
  const waiting = new Promise(() => {});
  const send = (client: string): void =>
    void sent.during((round, lost) => {
      signals.push(lost);
      return held.during(client, round, waiting);
    });
  for (const clients of ['xx', 'xy']) {
    for (const client of clients) send(client);
    await sent.during((round) => held.during('x', round, Promise.resolve()));
    sent.next(null);
  }
  const rounds = held.of('x');
  send('x');
  sent.next({ rounds });
  expect(signals.map(({ aborted }) => aborted)).toEqual([false, false, true, true, false]);
});
