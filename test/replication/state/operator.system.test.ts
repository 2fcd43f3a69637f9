import { describe, expect, it } from 'vitest';
import { defineState, map, openClient, openReplicaOn } from '../../../src/entries/state.ts';
import { MultiPaxosNode } from '../../../src/entries/paxos.ts';
import { MemoryJournal } from '../../../src/entries/storage/memory.ts';
import { MemoryNetwork } from '../../../src/entries/transport/memory.ts';
import { ids, StateCluster } from './cluster.ts';

const state = defineState({ values: map<string, number>() }, {});
const d = { id: 'd', address: null };

async function setup() {
  const cluster = await StateCluster.start(state);
  const leader = cluster.leader!.transport.id;
  const [follower, other] = ids.filter((id) => id !== leader) as [string, string];
  const client = cluster.client(state, { members: [follower] });
  const voters = async () => {
    const { members } = await cluster.settled(client.clusterStatus());
    return members.flatMap(({ id, voter }) => (voter ? id : [])).sort();
  };
  const refusal = (call: Promise<unknown>) => cluster.settled(call.catch((error: unknown) => error));
  return { cluster, client, leader, follower, other, voters, refusal };
}

describe('cluster administration from a client', () => {
  it('gets the status from the leader, though it knows only a follower', async () => {
    const { cluster, client, leader } = await setup();
    expect(await cluster.settled(client.clusterStatus())).toMatchObject({ leader, problems: [] });
  });

  it('adds a voter', async () => {
    const { cluster, client, voters } = await setup();
    await cluster.open('d', state, { members: undefined });
    await cluster.settled(client.changeMembers({ type: 'add', member: d }));
    expect(await voters()).toEqual(['a', 'b', 'c', 'd']);
  });

  it('removes the leader itself', async () => {
    const { cluster, client, leader, follower, other, voters } = await setup();
    await cluster.settled(client.changeMembers({ type: 'remove', member: leader }));
    expect(await voters()).toEqual([follower, other]);
  });

  it('removes a leader that has just died', async () => {
    const { cluster, client, leader, follower, other, voters } = await setup();
    await voters();
    await cluster.crash(leader);
    await cluster.settled(client.changeMembers({ type: 'remove', member: leader }));
    expect(await voters()).toEqual([follower, other]);
  });

  it('rejects a removal that would leave no live majority', async () => {
    const { cluster, client, follower, other, refusal } = await setup();
    await cluster.crash(other);
    const error = await refusal(client.changeMembers({ type: 'remove', member: follower }));
    expect(error).toMatchObject({ code: 'no-live-majority', outcome: 'failed' });
  });

  it('skips the live majority check with `force`', async () => {
    const { cluster, client, follower, other, refusal } = await setup();
    await cluster.crash(other);
    const error = await refusal(client.changeMembers({ type: 'remove', member: follower }, { force: true }));
    expect(error).toMatchObject({ outcome: 'unknown' });
  });

  it("reports the leader's timeout, without retrying, if a new voter does not respond", async () => {
    const { client, refusal } = await setup();
    const error = await refusal(client.changeMembers({ type: 'add', member: d }));
    expect(error).toMatchObject({ code: 'timeout', message: expect.stringContaining('it stays a learner') });
  });

  it('transfers leadership to the given member', async () => {
    const { cluster, client, other } = await setup();
    expect(await cluster.settled(client.transferLeadership(other))).toBe(other);
    expect(cluster.leader!.transport.id).toBe(other);
  });

  it('transfers leadership to another member if no target is given', async () => {
    const { cluster, client, follower, other } = await setup();
    expect([follower, other]).toContain(await cluster.settled(client.transferLeadership()));
  });

  it('does not transfer leadership twice if the request is retried at the new leader', async () => {
    const { cluster, leader, follower } = await setup();
    const again = cluster.leader!.ask({ $cluster: 'transfer', from: follower, to: null });
    expect(await cluster.settled(again)).toBe(leader);
  });

  it('times out with a `failed` outcome if there is no majority', async () => {
    const { cluster, client, leader, other, refusal } = await setup();
    for (const id of [leader, other]) await cluster.crash(id);
    const error = await refusal(client.changeMembers({ type: 'remove', member: other }));
    expect(error).toMatchObject({ code: 'timeout', outcome: 'failed', message: expect.stringContaining('no leader') });
  });

  it('is denied on a client-only transport', async () => {
    const { cluster, leader, refusal } = await setup();
    const network = new MemoryNetwork({ clock: cluster.clock });
    cluster.leader!.serve(network.transport(leader));
    const page = openClient({ transport: network.transport('page'), members: [leader], state, clock: cluster.clock });
    const error = await refusal(page.changeMembers({ type: 'remove', member: leader }));
    expect(error).toMatchObject({ code: 'permission-denied' });
  });

  it.each([
    [{ $cluster: 'change' }, 'invalid-option'],
    [{ $cluster: 'change', change: { type: 'remove', member: 'a' }, force: 'yes' }, 'invalid-option'],
    [{ $cluster: 'transfer', to: 7 }, 'invalid-option'],
    [{ $cluster: 'backup', step: { type: 'begin' } }, 'not-supported'],
    [{ $cluster: 'melt' }, 'malformed'],
  ])('rejects the request %j', async (request, code) => {
    const { client, refusal } = await setup();
    expect(await refusal(client.ask(request))).toMatchObject({ code });
  });
});

describe('cluster administration from a member', () => {
  it.each(['leader', 'follower'] as const)('removes another member when called on a %s', async (role) => {
    const scene = await setup();
    const member = scene.cluster.replicas.get(scene[role])!;
    await scene.cluster.settled(member.changeMembers({ type: 'remove', member: scene.other }));
    expect(await scene.voters()).not.toContain(scene.other);
  });

  it('rejects a leadership transfer on Multi-Paxos with `not-supported`', async () => {
    const cluster = new StateCluster();
    const parts = { transport: cluster.network.transport('a'), journal: new MemoryJournal(), clock: cluster.clock };
    const member = await cluster.settled(
      openReplicaOn({ ...parts, state }, (given) => MultiPaxosNode.open({ ...given, members: { a: null } })),
    );
    const error = await cluster.settled(member.transferLeadership().catch((error: unknown) => error));
    expect(error).toMatchObject({ code: 'not-supported' });
  });
});
