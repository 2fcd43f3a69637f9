import { expect, it } from 'vitest';
import { defineState, queue } from '../../../src/entries/state.ts';
import { openTestCluster } from '../../../src/entries/state/testing.ts';
import { defineBuiltInState } from '../../../src/replication/state/define.ts';

const collections = { notes: queue<string>() };
const first = defineState(collections, { release: () => 1, removed: ({ notes }) => void notes.push('removed') });
const second = defineState(
  collections,
  { release: () => 2, added: ({ notes }) => void notes.push('added') },
  { all: ({ notes }) => [...notes] },
);

/** Starts a cluster in which one follower runs the second release. */
async function startRollout(from = first, to = second) {
  const cluster = await openTestCluster(from, { members: 3, seed: 1 });
  await cluster.state.release();
  const leader = await cluster.leader();
  const follower = cluster.ids.find((id) => id !== leader)!;
  await cluster.stop(follower);
  const upgraded = await cluster.restart(follower, to);
  return { cluster, leader: cluster.member(leader), upgraded };
}

it('the first upgraded member can call a command that the leader lacks, which then runs commands again', async () => {
  const { cluster, upgraded } = await startRollout();
  await using _ = cluster;
  await Promise.all([upgraded.state.added(), upgraded.state.added()]);
  expect(await upgraded.state.all()).toEqual(['added', 'added']);
  await cluster.advance(6000);
  expect(await cluster.state.release()).toBe(1);
});

it('a command that only the leader has succeeds while a follower runs the commands', async () => {
  const { cluster, leader, upgraded } = await startRollout();
  await using _ = cluster;
  for (const caller of [leader, cluster]) {
    await upgraded.state.added();
    await caller.state.removed();
  }
  expect(await upgraded.state.all()).toEqual(['added', 'removed', 'added', 'removed']);
});

it('a built-in state refuses a command that the leader lacks, so that its caller can fall back', async () => {
  const { cluster, upgraded } = await startRollout(
    defineBuiltInState(collections, first.commands),
    defineBuiltInState(collections, second.commands, second.queries),
  );
  await using _ = cluster;
  await expect(upgraded.state.added()).rejects.toMatchObject({ code: 'unknown-function', outcome: 'failed' });
  expect(await upgraded.state.release()).toBe(1);
});
