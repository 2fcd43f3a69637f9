import { describe, expect, it } from 'vitest';
import { openRequests, type ReplicatedLog } from '../../../src/entries/host.ts';
import { LeaderRoute, serveClients } from '../../../src/entries/host/sessions.ts';
import { NotLeaderError } from '../../../src/entries/raft.ts';
import { VirtualClock } from '../../../src/entries/testing.ts';
import { LeaderNotifier, LEADER_POLL_MS } from '../../../src/host/sessions/leader-notifier.ts';
import { SilentNetwork } from '../../replication/state/silent-network.ts';

/** A log whose leader the test sets. */
function fakeLog(id: string, leader: string | null) {
  const listeners: (() => void)[] = [];
  const log = {
    leader,
    reads: 0,
    read: async (): Promise<void> => void log.reads++,
    status: () => ({ leader: log.leader, addresses: { a: null, b: null, c: null } }),
    propose: async (): Promise<string> => (log.leader === id ? id : Promise.reject(new NotLeaderError(log.leader))),
    on: (_: string, listener: () => void) => listeners.push(listener),
    elect(next: string | null): void {
      log.leader = next;
      for (const listener of listeners) listener();
    },
  };
  return log;
}

describe('LeaderNotifier', () => {
  function start(leader: string | null) {
    const [clock, log] = [new VirtualClock(), fakeLog('a', leader)];
    const news = new LeaderNotifier(log as unknown as ReplicatedLog, clock, 2);
    log.on('leader', () => news.leaderChanged());
    return { clock, log, news };
  }

  it('answers all waiting polls with a single read when a new leader is elected', async () => {
    const { log, news } = start('a');
    const answers = Promise.all([news.answer({ $leader: 'a' }), news.answer({ $leader: 'a' })]);
    log.elect(null);
    log.elect('b');
    expect([await answers, log.reads]).toEqual([[{ leader: 'b' }, { leader: 'b' }], 1]);
  });

  it('does not report a leader that a read cannot confirm', async () => {
    const { log, news } = start('a');
    log.read = () => Promise.reject(new NotLeaderError(null));
    await expect(news.answer({ $leader: null })).rejects.toMatchObject({ code: 'not-leader' });
  });

  it('rejects polls beyond its limit, and answers waiting polls after 30 s', async () => {
    const { clock, news } = start(null);
    const waiting = Promise.all([news.answer({ $leader: null }), news.answer({ $leader: null })]);
    await expect(news.answer({ $leader: null })).rejects.toMatchObject({ code: 'overloaded' });
    await clock.run(LEADER_POLL_MS);
    expect(await waiting).toEqual([{ leader: null }, { leader: null }]);
  });
});

describe('a `LeaderRoute` waiting for a response', () => {
  function start() {
    const clock = new VirtualClock();
    const network = new SilentNetwork({ clock });
    const logs = ['a', 'b', 'c'].map((id) => {
      const log = fakeLog(id, 'a');
      serveClients(openRequests(network.transport(id).channel('clients'), { clock }), log as unknown as ReplicatedLog);
      return log;
    });
    const transport = network.transport('client');
    const requests = openRequests(transport.channel('clients'), { clock });
    return { clock, network, logs, route: new LeaderRoute({ transport, requests, members: ['a', 'b'] }) };
  }

  /** Proposes a command, and records its result or error in `end`. */
  function trackProposal(route: LeaderRoute): { end?: unknown } {
    const seen: { end?: unknown } = {};
    const record = (end: unknown): void => void (seen.end = end);
    route.propose(Uint8Array.of(1)).then(record, record);
    return seen;
  }

  it('keeps waiting until a new leader is elected, then rejects with an unknown outcome', async () => {
    const { clock, network, logs, route } = start();
    await route.propose(Uint8Array.of(1));
    network.silent.add('a');
    const seen = trackProposal(route);
    await clock.run(1000);
    expect(seen).toEqual({});
    for (const log of logs.slice(1)) log.elect('c');
    await clock.run(1);
    expect([seen.end, route.knownLeader]).toMatchObject([{ code: 'not-leader', outcome: 'unknown' }, 'c']);
  });

  it('redirects an unsent command to a newly elected leader', async () => {
    const { clock, network, logs, route } = start();
    network.silent.add('a');
    for (const log of logs) log.elect('c');
    const seen = trackProposal(route);
    await clock.run(100);
    expect(seen.end).toBe('c');
  });

  it('sends no leader polls while its commands are answered promptly', async () => {
    const { clock, network, route } = start();
    for (let count = 0; count < 100; count++, await clock.run(10)) await route.propose(Uint8Array.of(1));
    expect(network.sent.get('client')).toBe(101);
  });
});

it('`LeaderNotifier` reports the newest leader if leadership changes during a read', async () => {
  const log = fakeLog('a', 'b');
  log.read = async () => log.elect('c');
  const news = new LeaderNotifier(log as unknown as ReplicatedLog, new VirtualClock(), 2);
  expect(await news.answer({ $leader: 'a' })).toEqual({ leader: 'c' });
});
