import { describe, expect, it } from 'vitest';
import { defineState, queue } from '../../../src/entries/state.ts';
import { openTestCluster } from '../../../src/entries/state/testing.ts';
import { loggingCalls, logs } from './cluster.ts';

const editor = defineState(
  { titles: queue<number>() },
  {
    save: ({ titles }, title: number, _padding = '') => void titles.push(title),
  },
  { all: ({ titles }) => [...titles] },
);

const TITLES = Array.from({ length: 150 }, (_, title) => title);

describe.each([
  ['Raft', 'updates', editor],
  ['Raft', 'calls', loggingCalls(editor)],
  ['Zab', 'updates', editor],
  ['Multi-Paxos', 'updates', editor],
  ['Multi-Paxos', 'calls', loggingCalls(editor)],
])('on %s with a log of %s, concurrent commands all succeed in order', (protocol, _, state) => {
  it.each([
    ['client', 'crash'],
    ['client', 'stop'],
    ['follower', 'crash'],
    ['follower', 'stop'],
  ] as const)("from a %s, through the leader's %s", async (caller, fault) => {
    await using cluster = await openTestCluster(state, { ...logs[protocol], onError() {} });
    const leader = await cluster.leader();
    const source = caller === 'client' ? cluster : cluster.member(cluster.ids.find((id) => id !== leader)!);
    const calls: Promise<unknown>[] = [];
    for (const title of TITLES) {
      // A large command travels outside the batches.
      calls.push(source.state.save(title, title % 7 === 0 ? 'x'.repeat(5000) : ''));
      if (title === 50) calls.push(cluster[fault](leader));
      if (title % 3 === 0) await cluster.advance(title < 100 ? 1 : 100);
    }
    await Promise.all(calls);
    expect(await source.state.all()).toEqual(TITLES);
  });
});

it('commands keep their order while the session opens, whether or not they have a signal', async () => {
  await using cluster = await openTestCluster(editor, { members: 1 });
  const abortable = cluster.with({ signal: new AbortController().signal });
  await Promise.all([abortable.save(0), cluster.state.save(1), abortable.save(2), cluster.state.save(3)]);
  expect(await cluster.state.all()).toEqual([0, 1, 2, 3]);
});
