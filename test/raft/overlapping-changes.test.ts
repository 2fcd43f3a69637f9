import { describe, expect, it } from 'vitest';
import { Group, Server } from './script.ts';

/* Minimal regression tests for bugs found by simulations and the explorer. */

describe('a server removed by an uncommitted configuration (thesis, section 4.2.2)', () => {
  /** A former leader that appended its own removal, which no other server has received. */
  function removed(): Server {
    const server = new Server('a', { members: ['a', 'b'] }).lead();
    server.change({ type: 'remove', member: 'a' });
    server.stored();
    const term = server.state.currentTerm + 1;
    server.receive('b', { type: 'requestVoteReply', term, voteGranted: false }); // makes the server step down
    return server;
  }

  it('refuses to vote for a server that lacks that configuration', () => {
    const server = removed();
    server.now += 1000;
    const { log, currentTerm } = server.state;
    const behind = { lastLogIndex: log.lastIndex - 1, lastLogTerm: currentTerm - 1, transfer: false };
    const asked = server.receive('b', { type: 'requestVote', term: currentTerm + 1, ...behind });
    expect(asked.sent('requestVoteReply')).toMatchObject([{ voteGranted: false }]);
  });

  it('still campaigns, because no other server could be elected', () => {
    expect(removed().passToWake().sent('preVote', 'b')).toHaveLength(1);
  });

  it('leads until its removal commits, then hands over', () => {
    const a = removed();
    const group = new Group(a, new Server('b', { members: ['a', 'b'], log: [1] }));
    group.settle('a', a.passToWake());
    expect(group.servers.get('b')!.state).toMatchObject({ role: 'leader', commitIndex: a.state.log.lastIndex + 1 });
    expect(a.state.role).toBe('follower');
  });

  it('does not campaign once its removal is committed', () => {
    const server = removed();
    server.state.commitIndex = server.state.log.lastIndex;
    expect(server.passToWake().messages).toEqual([]);
  });
});

describe('two overlapping checkpoints', () => {
  /** Stores two overlapping snapshots. The lagging follower `c` is silent when one of them is requested. */
  function storing(secondIndex: number, silent: 'first' | 'second'): { server: Server; kept: number[] } {
    const server = new Server('a', { trailingEntries: 0, maxTrailingEntries: 100 }).lead();
    server.propose(1, 2, 3, 4, 5);
    server.stored();
    server.now += 100;
    server.accept('b');
    server.command({ type: 'applied', index: 6 });
    if (silent === 'second') server.accept('c', 2);
    const first = server.command({ type: 'snapshot', index: 5 }).outputsOf('checkpoint');
    if (silent === 'second') server.now += 100;
    else server.accept('c', 2);
    server.accept('b');
    const second = server.command({ type: 'snapshot', index: secondIndex }).outputsOf('checkpoint');
    const all = [...first, ...second];
    for (const { index, firstIndex } of all) server.command({ type: 'compacted', index, firstIndex });
    return { server, kept: all.map(({ firstIndex }) => firstIndex) };
  }

  it('the second checkpoint cannot restore entries that the first discarded', () => {
    const { server, kept } = storing(6, 'first');
    expect(kept).toEqual([6, 3]);
    expect(server.state.log).toMatchObject({ snapshotIndex: 6, firstIndex: 6 });
  });

  it('a later checkpoint at the same index may retain fewer entries', () => {
    const { server, kept } = storing(5, 'second');
    expect(kept).toEqual([3, 6]);
    expect(server.state.log).toMatchObject({ snapshotIndex: 5, firstIndex: 6 });
  });
});

describe('a late introduction from an initial member', () => {
  it('is answered if the member has become a learner, so that it can be admitted', () => {
    const server = new Server('a', { members: ['a', 'b', 'c'], learners: ['d'] });
    const answers = server.receive('d', { type: 'introduction', identity: 'disk of d' }).sent('introductionReply', 'd');
    expect(answers).toMatchObject([{ identity: 'disk of d', known: 'disk of d' }]);
  });

  it('is ignored if the member has been removed', () => {
    const server = new Server('a', { members: ['a', 'b', 'c'] });
    expect(server.receive('d', { type: 'introduction', identity: 'disk of d' }).messages).toEqual([]);
  });
});
