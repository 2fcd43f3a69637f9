import { describe, expect, it } from 'vitest';
import { create, initialState, replay, type RaftRecord } from '../../src/entries/raft.ts';
import { introductionsNeeded } from '../../src/raft/leader-log/admission.ts';
import { configurationOf, Server } from './script.ts';

const five = ['a', 'b', 'c', 'd', 'e'];

/** An initial member with a new journal. */
function initialMember(
  id: string,
  members = ['a', 'b', 'c'],
  fields: Partial<RaftRecord & { type: 'identity' }> = {},
): Server {
  const server = new Server(id, { members });
  const state = initialState(server.options);
  replay(state, { type: 'identity', identity: `new ${id}`, admitted: false, introduced: false, ...fields });
  replay(state, { type: 'configuration', index: 1, term: 1, data: configurationOf(members) });
  server.machine = create(server.options, state);
  return server;
}

const reply = (identity: string, known = identity) => ({ type: 'introductionReply', identity, known }) as const;

describe('introductionsNeeded', () => {
  it.each([
    [1, 0],
    [2, 1],
    [3, 2],
    [4, 2],
    [5, 3],
    [6, 4],
    [7, 5],
  ])('a cluster of %d members needs %d introductions', (members, needed) => {
    expect(introductionsNeeded(members)).toBe(needed);
  });

  it('any two admission quorums share a peer with an intact journal, even if a minority is wiped', () => {
    for (let members = 2; members <= 64; members++) {
      const others = members - 1;
      const needed = introductionsNeeded(members);
      const shared = 2 * needed - others;
      const otherLost = Math.ceil(members / 2) - 1 - 1; // a minority, excluding the member that introduces itself
      expect(needed).toBeLessThanOrEqual(others);
      expect(shared).toBeGreaterThan(Math.max(0, otherLost));
    }
  });
});

describe('an initial member', () => {
  it('introduces itself to all others at once, and again until enough have answered', () => {
    const server = initialMember('a', five);
    expect(server.pass(0).messages.map(({ to, message }) => [to, message])).toEqual(
      ['b', 'c', 'd', 'e'].map((to) => [to, { type: 'introduction', identity: 'new a' }]),
    );
    server.receive('b', reply('new a'));
    server.now += 10;
    expect(server.step({ type: 'wake' }).sent('introduction')).toHaveLength(3);
    server.receive('c', reply('new a'));
    server.receive('d', reply('new a'));
    server.now += 10;
    expect(server.step({ type: 'wake' }).messages).toEqual([]);
    expect(server.state.timers.introduction).toBe(Infinity);
  });

  it('schedules a wake-up to repeat its introduction', () => {
    const server = initialMember('a');
    server.pass(0);
    expect(server.machine.wakeAt).toBe(10); // the heartbeat interval
  });

  it('introduces itself to a peer that connects, unless the peer has already replied', () => {
    const server = initialMember('a');
    server.pass(0);
    expect(server.step({ type: 'peer', id: 'b', up: true }).sent('introduction', 'b')).toHaveLength(1);
    server.receive('b', reply('new a'));
    expect(server.step({ type: 'peer', id: 'b', up: true }).messages).toEqual([]);
  });

  it('is admitted once enough peers know its journal, and persists the admission', () => {
    const server = initialMember('a');
    server.pass(0);
    expect(server.receive('b', reply('new a')).writes).toEqual([]);
    const taken = server.receive('c', reply('new a'));
    expect(taken.writes).toEqual([{ type: 'identity', identity: 'new a', admitted: true, introduced: true }]);
    server.now = server.state.timers.election;
    expect(server.step({ type: 'wake' }).sent('preVote')).toHaveLength(2);
  });

  it('does not vote, acknowledge or campaign before it is admitted', () => {
    const server = initialMember('a');
    server.pass(0);
    const request = { term: 2, lastLogIndex: 9, lastLogTerm: 1 };
    const append = { type: 'appendEntries', term: 2, prevLogIndex: 1, prevLogTerm: 1 } as const;
    for (const message of [
      { type: 'preVote', ...request },
      { type: 'requestVote', ...request, transfer: false },
      { ...append, entries: [], leaderCommit: 1, round: 1 },
    ] as const) {
      expect(server.receive('b', message).messages).toEqual([]);
    }
    expect(server.state).toMatchObject({ currentTerm: 1, votedFor: null });
    server.now += 10_000;
    expect(server.step({ type: 'wake' }).messages.every(({ message }) => message.type === 'introduction')).toBe(true);
  });

  it('ignores duplicate replies, replies from non-members and replies about another journal', () => {
    const server = initialMember('a');
    server.pass(0);
    server.receive('b', reply('new a'));
    server.receive('b', reply('new a'));
    server.receive('stranger', reply('new a'));
    server.receive('c', reply('other'));
    expect(server.state.admitted).toBe(false);
  });

  it("needs the other member's reply in a cluster of two", () => {
    const server = initialMember('a', ['a', 'b']);
    server.pass(0);
    expect(server.state.admitted).toBe(false);
    server.receive('b', reply('new a'));
    expect(server.state.admitted).toBe(true);
  });

  it('campaigns without waiting when the cluster is declared new, but still introduces itself', () => {
    const server = initialMember('a', five, { admitted: true });
    expect(server.pass(0).sent('introduction')).toHaveLength(4);
    server.now = server.state.timers.election;
    expect(server.step({ type: 'wake' }).sent('preVote')).toHaveLength(4);
  });

  it('does not introduce itself again after a restart once admitted', () => {
    const server = initialMember('a', five, { admitted: true, introduced: true });
    expect(server.pass(0).messages).toEqual([]);
    expect(server.state.timers.introduction).toBe(Infinity);
  });
});

describe('a member that restarts with a different journal', () => {
  it('emits `denied` and stops participating', () => {
    const server = initialMember('a', five);
    server.pass(0);
    const taken = server.receive('b', reply('new a', 'old a'));
    expect(taken.outputsOf('denied')).toEqual([{ type: 'denied', by: 'b' }]);
    server.receive('c', reply('new a'));
    server.now += 10_000;
    expect(server.step({ type: 'wake' }).messages).toEqual([]);
    expect(server.state.admitted).toBe(false);
  });

  it('emits `denied` only once', () => {
    const server = initialMember('a');
    server.pass(0);
    server.receive('b', reply('new a', 'old a'));
    expect(server.receive('c', reply('new a', 'old a')).outputs).toEqual([]);
  });

  it('steps down permanently, even if the cluster was declared new', () => {
    const server = initialMember('a', five, { admitted: true });
    server.pass(0);
    server.now = server.state.timers.election;
    server.step({ type: 'wake' });
    expect(server.state.role).toBe('preCandidate');
    server.receive('b', reply('new a', 'old a'));
    expect(server.state).toMatchObject({ role: 'follower', admitted: false });
    server.now += 10_000;
    expect(server.step({ type: 'wake' }).messages).toEqual([]);
  });
});

describe('a member that receives an introduction', () => {
  const introduction = { type: 'introduction', identity: 'new b' } as const;

  it("persists the peer's journal identity before replying", () => {
    const server = new Server('a');
    const taken = server.receive('b', introduction);
    expect(taken.writes).toEqual([{ type: 'introduced', member: 'b', identity: 'new b' }]);
    expect(taken.messages).toEqual([{ to: 'b', message: reply('new b'), after: server.written }]);
  });

  it('answers a repeated introduction without writing again', () => {
    const server = new Server('a');
    server.receive('b', introduction);
    server.stored();
    const taken = server.receive('b', introduction);
    expect([taken.writes, taken.sent('introductionReply')]).toEqual([[], [reply('new b')]]);
  });

  it('always replies with the first identity that it recorded for the peer', () => {
    const server = new Server('a');
    server.receive('b', { type: 'introduction', identity: 'old b' });
    for (let again = 0; again < 2; again++) {
      expect(server.receive('b', introduction).sent('introductionReply')).toEqual([reply('new b', 'old b')]);
    }
  });

  it('replies even before its own admission, so that bootstrap cannot deadlock', () => {
    const server = initialMember('a');
    expect(server.receive('b', introduction).sent('introductionReply')).toEqual([reply('new b')]);
  });

  it('does not record introductions from non-members', () => {
    const server = new Server('a');
    expect(server.receive('stranger', introduction)).toMatchObject({ writes: [], messages: [] });
    expect(server.state.acquaintances).toEqual({});
  });

  it('carries the recorded identities into a snapshot', () => {
    const server = initialMember('a', five, { admitted: true, introduced: true });
    server.receive('b', introduction);
    server.state.commitIndex = server.state.applying = server.state.lastApplied = 1;
    server.stored();
    const [checkpoint] = server
      .step({ type: 'command', command: { type: 'snapshot', index: 1 } })
      .outputsOf('checkpoint');
    expect(checkpoint!.carry).toEqual([
      { type: 'hardState', term: 1, votedFor: null },
      { type: 'identity', identity: 'new a', admitted: true, introduced: true },
      { type: 'introduced', member: 'b', identity: 'new b' },
    ]);
  });
});

it('a leader bootstrapped as a single node emits `denied` when another leader contacts it', () => {
  const server = initialMember('a', ['a'], { admitted: true, introduced: true });
  server.pass(0);
  server.lead();
  expect(server.append('b', { term: 5 }).outputsOf('denied')).toEqual([{ type: 'denied', by: 'b' }]);
  expect(server.state).toMatchObject({ admitted: false, role: 'follower' });
});

it('a Raft server records the journal identities of at most 1024 peers', () => {
  const server = initialMember('a');
  for (let i = 0; i < 1023; i++) server.state.acquaintances[`former${i}`] = 'old';
  const writes = ['b', 'c'].flatMap((id) => server.receive(id, { type: 'introduction', identity: `new ${id}` }).writes);
  expect(writes).toEqual([{ type: 'introduced', member: 'b', identity: 'new b' }]);
});

describe('bootstrapping a server that already has state', () => {
  const found = { type: 'found', voters: configurationOf(['a', 'b']).voters } as const;

  it('keeps the existing log', () => {
    expect(new Server('a', { log: [1, 1] }).command(found).writes).toEqual([]);
  });

  it('keeps the existing term and vote', () => {
    const server = new Server('a', { members: [], term: 3, votedFor: 'b' });
    server.command(found);
    expect(server.state).toMatchObject({ currentTerm: 3, votedFor: 'b', log: { lastIndex: 1 } });
  });
});
