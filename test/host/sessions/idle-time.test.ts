import { describe, expect, it } from 'vitest';
import { openSession, withSessions, type Proposer } from '../../../src/entries/host/sessions.ts';
import { VirtualClock } from '../../../src/entries/testing.ts';
import { encodeSessionCommand } from '../../../src/host/sessions/session-command.ts';
import { Ledger, Log } from './ledger.ts';
import { PROTOCOLS, startCluster } from './session-cluster.ts';

const MINUTE = 60_000;
const DAY = 24 * 60 * MINUTE;
const COMMAND = Uint8Array.of(1);

const machine = () => withSessions(new Ledger());

/** Opens a session on a client whose clock stands at `ms` after the start of the test. */
function openAt(log: Proposer, ms: number) {
  return openSession(log, { clock: new VirtualClock(0, 1.7e12 + ms) });
}

/** A cluster of one member, with a session that stays idle. */
async function withIdleSession() {
  const cluster = await startCluster({ machine, ids: ['a'] });
  const { node, stateMachine } = cluster.servers[0]!;
  const clock = new VirtualClock(0, 1.7e12);
  return { node, stateMachine, clock, idle: await openSession(node, { clock }) };
}

describe('abandoned sessions of short jobs', () => {
  it.each(PROTOCOLS)('expire alike on all members of %s', async (_, Node) => {
    const { clock, servers, settle } = await startCluster({ machine, Node });
    const leader = servers.find(({ id, node }) => node.status().leader === id)!;
    for (let run = 0; run < 40; run++) await settle((await settle(openAt(leader.node, run * DAY))).propose(COMMAND));
    await clock.run(500);
    const statuses = servers.map(({ stateMachine }) => stateMachine.status());
    expect(statuses).toEqual(Array(3).fill({ ...statuses[0], sessions: 17 }));
  });

  it('expire if they are opened on a follower that forwards, and send no command', async () => {
    const { clock, servers, settle } = await startCluster({ machine, forwardProposals: true });
    const follower = servers.find(({ id, node }) => node.status().leader !== id)!;
    for (let run = 0; run < 40; run++) await settle(openAt(follower.node, run * DAY));
    await clock.run(500);
    expect(follower.stateMachine.status().sessions).toBe(17);
  });

  it('expire if they are always opened in pairs, and the second clock is a little behind', async () => {
    const { node, stateMachine } = await withIdleSession();
    for (let run = 1; run <= 60; run++) await Promise.all([openAt(node, run * DAY), openAt(node, run * DAY - 3)]);
    expect(stateMachine.status().sessions).toBeLessThan(40);
  });

  it('expire after about the timeout, and not earlier, if the jobs are frequent', async () => {
    const { node, stateMachine } = await withIdleSession();
    for (let run = 1; run <= 200; run++) await (await openAt(node, run * MINUTE)).propose(COMMAND);
    expect(stateMachine.status().sessions).toBeGreaterThan(60);
    expect(stateMachine.status().sessions).toBeLessThan(72);
  });

  it.each([
    ['replays its log', false],
    ['restores a snapshot', true],
  ])('expire if the member restarts for each job and %s', async (_, takesSnapshots) => {
    const { servers, settle, start } = await startCluster({ machine, ids: ['a'] });
    let server = servers[0]!;
    for (let run = 0; run < 40; run++) {
      await (await openAt(server.node, run * DAY)).propose(COMMAND);
      if (takesSnapshots) await settle(server.node.snapshot());
      await Promise.all([server.node.close(), server.transport.close(), server.journal.close()]);
      server = await start('a', server.store);
      await settle(server.node.ready());
    }
    expect(server.stateMachine.status().sessions).toBe(17);
  });
});

describe('an idle session survives', () => {
  it('any time while no other client comes', async () => {
    const { idle, clock } = await withIdleSession();
    clock.advance(30 * DAY);
    await expect(idle.propose(COMMAND)).resolves.toBeDefined();
  });

  it('a burst of new sessions after a long outage', async () => {
    const { node, idle } = await withIdleSession();
    for (let run = 0; run < 50; run++) await (await openAt(node, DAY + run)).close();
    await Promise.all(Array.from({ length: 50 }, () => openAt(node, 2 * DAY)));
    await expect(idle.propose(COMMAND)).resolves.toBeDefined();
  });

  it('short sessions of a host whose clock is a year ahead, between those of other hosts', async () => {
    const { node, idle, stateMachine } = await withIdleSession();
    for (let run = 0; run < 100; run++) await (await openAt(node, (run % 2) * 365 * DAY + run)).close();
    expect(stateMachine.status().logTimeMs - 1.7e12).toBeLessThan(4 * MINUTE);
    await expect(idle.propose(COMMAND)).resolves.toBeDefined();
  });

  it('restarts from snapshots between the sessions of a host whose clock is a year ahead', async () => {
    const { servers, settle, start } = await startCluster({ machine, ids: ['a'] });
    let server = servers[0]!;
    await openAt(server.node, 0);
    for (let run = 0; run < 5; run++) {
      await openAt(server.node, 365 * DAY + run);
      await settle(server.node.snapshot());
      await Promise.all([server.node.close(), server.transport.close(), server.journal.close()]);
      server = await start('a', server.store);
      await settle(server.node.ready());
    }
    expect(server.stateMachine.status().logTimeMs - 1.7e12).toBeLessThan(8 * MINUTE);
  });
});

it('a state machine without a node opens a checked session after a long gap', async () => {
  const log = new Log();
  await log.open('first');
  const open = encodeSessionCommand({ type: 'open', stampMs: log.nowMs + DAY, id: 'second' });
  log.machine.checkCommand?.(open);
  expect(await log.appendOne(open)).toMatchObject({ type: 'opened' });
});

it('a clock that was far ahead stops no expiry once all sessions have closed', async () => {
  const { node, idle, stateMachine } = await withIdleSession();
  await Promise.all([(await openAt(node, 365 * DAY)).close(), idle.close()]);
  for (let run = 0; run < 40; run++) await (await openAt(node, run * DAY)).propose(COMMAND);
  expect(stateMachine.status().sessions).toBe(17);
});

it('a member proposes nothing by itself for sessions that open in quick succession, or on an empty table', async () => {
  const { node, idle } = await withIdleSession();
  const next = await openAt(node, MINUTE);
  await Promise.all([idle.close(), next.close()]);
  const [alone, last] = [await openAt(node, DAY), await openAt(node, DAY)];
  expect([next, alone, last].map(({ number }) => number - idle.number)).toEqual([1, 4, 5]);
});
