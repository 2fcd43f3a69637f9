import { describe, expect, it } from 'vitest';
import { create, initialState, replay } from '../../src/entries/raft.ts';
import { configurationOf, Group, Server } from './script.ts';

const introduction = { type: 'introduction', identity: 'new c' } as const;
const reply = (known: string) => ({ type: 'introductionReply', identity: 'new c', known }) as const;

/** The initial member `c`, restarted with an empty journal. */
function wipedMember({ admitted = false } = {}): Server {
  const server = new Server('c');
  const state = initialState(server.options);
  replay(state, { type: 'identity', identity: 'new c', admitted, introduced: false });
  replay(state, { type: 'configuration', index: 1, term: 1, data: configurationOf(['a', 'b', 'c']) });
  server.machine = create(server.options, state);
  return server;
}

/** A server that knows the initial members' original journals, and has `c` as a learner. */
function member(id: string, members = ['a', 'b']): Server {
  const server = new Server(id, { members, learners: ['c'], log: [1, 1], committed: 2 });
  for (const other of ['a', 'b', 'c']) if (other !== id) server.state.acquaintances[other] = `old ${other}`;
  return server;
}

describe('readmitting a wiped initial member that is now a learner', () => {
  function leading(): Server {
    const leader = member('a');
    leader.elect();
    leader.stored();
    leader.accept('b');
    return leader;
  }

  function confirm(leader: Server): void {
    leader.pass(10);
    leader.accept('b', leader.state.log.lastIndex, leader.state.round);
  }

  it('the leader readmits the member once a quorum has answered a later heartbeat', () => {
    const leader = leading();
    confirm(leader);
    expect(leader.receive('c', introduction).sent('introductionReply')).toEqual([]);
    expect(leader.receive('c', introduction).sent('introductionReply')).toEqual([]);
    confirm(leader);
    expect(leader.receive('c', introduction).sent('introductionReply')).toEqual([reply('joined 2 3')]);
  });

  it('a heartbeat sent for a different journal identity does not count', () => {
    const leader = leading();
    leader.receive('c', { ...introduction, identity: 'lost meanwhile' });
    confirm(leader);
    expect(leader.receive('c', introduction).sent('introductionReply')).toEqual([]);
  });

  it('the leader refuses readmission if the member has already acknowledged entries', () => {
    const leader = leading();
    leader.accept('c');
    expect(leader.receive('c', introduction).sent('introductionReply')).toEqual([reply('old c')]);
  });

  it('the leader waits until it has committed an entry of its term', () => {
    const leader = member('a');
    leader.elect();
    leader.stored();
    leader.receive('c', introduction);
    leader.pass(10);
    leader.accept('b', 2, leader.state.round);
    expect(leader.receive('c', introduction).sent('introductionReply')).toEqual([]);
  });

  it('a follower replies with the old identity only if its leader is not an initial member', () => {
    const follower = member('b', ['a', 'b', 'd']);
    expect(follower.receive('c', introduction).sent('introductionReply')).toEqual([]);
    follower.append('d');
    expect(follower.receive('c', introduction).sent('introductionReply')).toEqual([reply('old c')]);
  });

  it('a follower does not readmit the member, because its log may be stale', () => {
    const follower = member('b');
    follower.append('a');
    expect(follower.receive('c', introduction).sent('introductionReply')).toEqual([]);
  });

  it('a stale leader does not readmit a member that a newer leader has made a voter', () => {
    const voters = ['a', 'b', 'd', 'e', 'f'];
    const [a, b, d, ...rest] = voters.map((id) => member(id, voters)) as [Server, Server, Server];
    const before = new Group(a, b, d, ...rest);
    before.campaign('a');
    const after = new Group(member('c', voters), d, ...rest);
    after.campaign('d');
    after.command('d', {
      type: 'changeMembers',
      id: 1,
      change: { type: 'add', member: { id: 'c', address: null }, as: 'voter' },
    });
    expect(after.outputsOf('d', 'membersChanged')).toHaveLength(1);

    const c = wipedMember();
    const stale = new Group(a, b, c);
    for (let beat = 0; beat < 3; beat++) {
      stale.heartbeat('a');
      stale.settle('c', c.pass(10));
    }
    expect([a.state.role, stale.count('introduction') > 0, c.state.admitted]).toEqual(['leader', true, false]);
  });
});

describe('a wiped member that receives a readmission', () => {
  it("refuses a pre-vote if the candidate's log ends before the index at which the member rejoined", () => {
    const server = wipedMember();
    server.receive('b', reply('joined 3 8'));
    const answers = [7, 8].flatMap((lastLogIndex) =>
      server.receive('b', { type: 'preVote', term: 9, lastLogIndex, lastLogTerm: 3 }).sent('preVoteReply', 'b'),
    );
    expect(answers).toMatchObject([{ granted: false }, { granted: true }]);
  });

  it('acknowledges nothing to a leader of an earlier term', () => {
    const server = wipedMember();
    for (const from of ['a', 'b']) server.receive(from, reply('joined 3 8'));
    const answers = server.append('a', { term: 2, prevLogIndex: 1, prevLogTerm: 1, round: 1 });
    expect([...answers.sent('appendEntriesReply'), ...server.stored().sent('appendEntriesReply')]).toMatchObject([
      { success: false, term: 3 },
    ]);
  });

  it('stores the term and the join position before its admission', () => {
    const { writes } = wipedMember().receive('b', reply('joined 3 8'));
    expect(writes.map(({ type }) => type)).toEqual(['hardState', 'introduced', 'identity']);
  });

  it('is denied if it has already participated, as with `newCluster`', () => {
    const server = wipedMember({ admitted: true });
    server.receive('b', reply('joined 3 8'));
    expect(server.state.admitted).toBe(false);
  });

  it('ignores a term that is too large to store', () => {
    const server = wipedMember();
    server.receive('b', reply(`joined ${'9'.repeat(20)} 8`));
    expect(server.state).toMatchObject({ admitted: false, currentTerm: 1 });
  });

  it('stays denied if another member denied it first', () => {
    const server = wipedMember();
    server.receive('a', reply('old c'));
    server.receive('b', reply('joined 3 8'));
    expect(server.state.admitted).toBe(false);
  });
});
