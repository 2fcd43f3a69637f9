import { expect, it, onTestFinished, vi } from 'vitest';
import { counter, defineState, openClient, openReplica, type ReplicaOptions } from '../../../src/entries/state.ts';
import { MemoryJournal, MemoryStore } from '../../../src/entries/storage/memory.ts';
import { MemoryNetwork } from '../../../src/entries/transport/memory.ts';
import { VirtualTime } from '../../support/virtual-time.ts';

const state = defineState({ votes: counter() }, { vote: ({ votes }) => votes.add(1) });

type Limits = Pick<ReplicaOptions, 'maxSessions' | 'sessionTimeoutMs'>;

async function start(limitsById: Record<string, Limits>) {
  const time = new VirtualTime();
  const { clock } = time;
  const network = new MemoryNetwork({ clock, latencyMs: 1 });
  const ids = Object.keys(limitsById);
  const members = Object.fromEntries(ids.map((id) => [id, null]));
  const stores = new Map(ids.map((id) => [id, new MemoryStore()]));
  const warned = vi.fn();
  const open = async (id: string) => {
    const log = (level: string, message: string): void => void (level === 'warn' && warned(id, message));
    const parts = {
      transport: network.transport(id),
      journal: new MemoryJournal({ store: stores.get(id)! }),
      members,
      state,
      clock,
      seed: 1,
    };
    const replica = await openReplica({ ...parts, log, ...limitsById[id] });
    onTestFinished(() => time.settled(replica.close()));
    return replica;
  };
  const replicas = await Promise.all(ids.map(open));
  await clock.run(5000);
  /** Votes from a new client that never closes its session. */
  const visit = (id: string) =>
    time.settled(openClient({ transport: network.transport(id), members: ids, state, clock }).state.vote());
  return { time, replicas, warned, visit, open };
}

it('a state refuses clients beyond `maxSessions`, until idle sessions reach `sessionTimeoutMs`', async () => {
  const { time, visit } = await start({ a: { maxSessions: 3, sessionTimeoutMs: 20_000 } });
  expect([await visit('x'), await visit('y')]).toEqual([1, 2]);
  await time.clock.run(15_000);
  await expect(visit('early')).rejects.toMatchObject({ code: 'too-many-sessions', outcome: 'failed' });
  await time.clock.run(10_000);
  expect(await visit('late')).toBe(3);
});

it('a member gets a session although visitors have filled the table', async () => {
  const limits = { maxSessions: 5 };
  const { time, replicas, visit, open } = await start({ a: limits, b: limits, c: limits });
  for (const replica of replicas) await time.settled(replica.close().then(() => replica.transport.close()));
  const [a, b] = await Promise.all([open('a'), open('b')]);
  await time.clock.run(5000);
  for (let page = 0; a.status().sessions.sessions < 5; page++) await visit(`page-${page}`);
  await expect(visit('late')).rejects.toMatchObject({ code: 'too-many-sessions' });
  const c = await open('c');
  const votes = await time.settled(c.state.vote());
  expect(await time.settled(Promise.all([a.state.vote(), b.state.vote()]))).toContain(votes + 2);
  expect(a.status().sessions.sessions).toBe(5);
});

it.each([
  [{}, { maxSessions: 4096, sessionTimeoutMs: 600_000 }],
  [{ maxSessions: 50_000 }, { maxSessions: 50_000, sessionTimeoutMs: 600_000 }],
])('members with the options %j have the limits %j, and do not warn', async (options, limits) => {
  const { time, replicas, warned } = await start({ a: options, b: options, c: options });
  await time.clock.run(15_000);
  for (const replica of replicas) expect(replica.status().sessions.limits).toMatchObject(limits);
  expect(warned).not.toHaveBeenCalled();
});

it("members with different options all apply the leader's limits, and the followers warn once", async () => {
  const options: Record<string, Limits> = { a: { maxSessions: 10 }, b: { maxSessions: 20 }, c: { maxSessions: 30 } };
  const { time, replicas, warned } = await start(options);
  await time.clock.run(30_000);
  const leader = replicas[0]!.status().leader!;
  const followers = Object.keys(options).filter((id) => id !== leader);
  for (const replica of replicas)
    expect(replica.status().sessions).toMatchObject({ sessions: 3, limits: options[leader] });
  const message = expect.stringContaining(`the leader has set maxSessions ${options[leader]!.maxSessions}`) as string;
  expect(warned.mock.calls.toSorted()).toEqual(followers.map((id) => [id, message]));

  await time.settled(replicas[0]!.transferLeadership(followers[0]));
  await time.clock.run(1000);
  for (const replica of replicas) expect(replica.status().sessions.limits).toMatchObject(options[followers[0]!]!);
});

it.each([{ maxSessions: 0 }, { maxSessions: 2 ** 20 + 1 }, { sessionTimeoutMs: 999 }])(
  '`openReplica` refuses %j',
  async (limits) => await expect(start({ a: limits })).rejects.toMatchObject({ code: 'invalid-option' }),
);
