import { expect, it, onTestFinished, vi } from 'vitest';
import { openRequests } from '../../../src/entries/host.ts';
import { plainCommand, sessionLimits, sessionRules } from '../../../src/entries/host/sessions.ts';
import { counter, defineState, openClient, openReplica, type ReplicaOptions } from '../../../src/entries/state.ts';
import { MemoryJournal, MemoryStore } from '../../../src/entries/storage/memory.ts';
import { MemoryNetwork } from '../../../src/entries/transport/memory.ts';
import { encodeSessionCommand } from '../../../src/host/sessions/session-command.ts';
import { encodeBatch } from '../../../src/replication/state/batch.ts';
import { encodeCall } from '../../../src/replication/state/command.ts';
import { announcement } from '../../../src/replication/state/programs.ts';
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
  const client = (id: string) => openClient({ transport: network.transport(id), members: ids, state, clock });
  /** Votes from a new client that never closes its session. */
  const visit = (id: string) => time.settled(client(id).state.vote());
  return { time, replicas, warned, client, visit };
}

it('a new client takes the place of the longest idle session, whose client then opens another', async () => {
  const { time, replicas, client, visit } = await start({ a: { maxSessions: 3 } });
  const first = client('first');
  await time.settled(first.state.vote());
  for (let page = 0; page < 5; page++) await visit(`page-${page}`);
  expect(await time.settled(Promise.all([first.state.vote(), replicas[0]!.state.vote()]))).toContain(8);
  expect(replicas[0]!.status().sessions.sessions).toBe(3);
});

it('a new client waits while all sessions are in use', async () => {
  const { time, replicas, client } = await start({ a: { maxSessions: 2 } });
  const regular = client('regular');
  await time.settled(regular.state.vote());
  await time.clock.run(1);
  const voted = vi.fn();
  const newcomer = client('newcomer').state.vote().then(voted);
  for (let round = 0; round < 30; round++) {
    await time.settled(Promise.all([regular.state.vote(), replicas[0]!.state.vote()]));
    await time.clock.run(100);
  }
  expect(voted).not.toHaveBeenCalled();
  await time.settled(newcomer);
});

it('a burst of more clients than `maxSessions` has each command applied once', async () => {
  const limits = { maxSessions: 20 };
  const { time, client } = await start({ a: limits, b: limits, c: limits });
  const pages = Array.from({ length: 100 }, (_, page) => page + 1);
  const votes = await time.settled(Promise.all(pages.map((page) => client(`page-${page}`).state.vote())));
  expect(votes.toSorted((a, b) => a - b)).toEqual(pages);
});

it.each([
  ['session limits', sessionLimits({ maxResultBytes: 1 })],
  ['session rules', sessionRules()],
  ['an announcement', plainCommand(encodeCall(announcement('a', [])))],
  ['a batch with session limits', encodeBatch([sessionLimits({}), sessionLimits({})])],
  [
    'session limits behind an allowed command',
    encodeBatch([encodeSessionCommand({ type: 'open', stampMs: 0, id: 'page' }), sessionLimits({})]),
  ],
  [
    'an announcement in a session',
    encodeSessionCommand({
      type: 'command',
      stampMs: 0,
      session: 1,
      sequence: 1,
      lowest: 1,
      payload: encodeCall(announcement('a', [])),
    }),
  ],
])('a client on an extra transport cannot send %s', async (_, command) => {
  const { time, replicas } = await start({ a: {} });
  const web = new MemoryNetwork({ clock: time.clock });
  replicas[0]!.serve(web.transport('a'));
  const page = openRequests(web.transport('page').channel('raft/calls'), { clock: time.clock });
  expect(await time.rejection(page.request('a', command))).toMatchObject({ code: 'permission-denied' });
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
