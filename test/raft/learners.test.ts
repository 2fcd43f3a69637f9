import { describe, expect, it } from 'vitest';
import { configurationOf, Group, formatConfiguration, Server, type StepResult } from './script.ts';

/** A leader of three with learners, which has committed the entry of its term. */
function leader(...learners: string[]): Server {
  return new Server('a', { learners }).lead();
}

function promote(server: Server, id: string): StepResult {
  return server.change({ type: 'add', member: { id, address: null }, as: 'voter' });
}

describe('a learner', () => {
  it('gets entries, heartbeats and the commit index', () => {
    const server = leader('d');
    expect(server.propose(1).sent('appendEntries', 'd')).toMatchObject([{ entries: [{ index: 2 }] }]);
    server.stored();
    expect(server.accept('b').sent('appendEntries', 'd')).toMatchObject([{ leaderCommit: 2 }]);
    expect(server.passToWake().sent('appendEntries', 'd')).toHaveLength(1);
  });

  it('is not counted for commitment', () => {
    const server = leader('d', 'e', 'f');
    server.propose(1);
    server.stored();
    for (const id of ['d', 'e', 'f']) server.accept(id);
    expect(server.state.commitIndex).toBe(1);
  });

  it('does not confirm reads', () => {
    const server = leader('d', 'e', 'f');
    const { round } = server.command({ type: 'read', id: 1 }).sent('appendEntries', 'd')[0]!;
    for (const id of ['d', 'e', 'f']) expect(server.accept(id, 1, round).outputsOf('readable')).toEqual([]);
  });

  it('does not count for check-quorum', () => {
    const server = leader('d', 'e', 'f');
    for (let beat = 0; beat <= 11; beat++) {
      for (const id of ['d', 'e', 'f']) server.accept(id, 1);
      server.pass(10);
    }
    expect(server.state.role).toBe('follower');
  });

  it('is not asked to vote, and its unsolicited vote does not count', () => {
    const server = new Server('a', { learners: ['d', 'e'], preVote: false });
    expect(server.passToWake().messages.map(({ to }) => to)).toEqual(['b', 'c']);
    for (const id of ['d', 'e']) server.receive(id, { type: 'requestVoteReply', term: 1, voteGranted: true });
    expect(server.state.role).toBe('candidate');
  });

  it('never campaigns, but sends pre-votes to find out whether it was removed', () => {
    const server = new Server('d', { learners: ['d'], log: [1] });
    for (let i = 0; i < 5; i++) {
      expect(server.passToWake().messages.map(({ message }) => message.type)).toEqual([
        'preVote',
        'preVote',
        'preVote',
      ]);
      for (const id of ['a', 'b', 'c']) {
        server.receive(id, { type: 'preVoteReply', term: 1, campaignTerm: 2, granted: true });
      }
    }
    expect(server.state).toMatchObject({ role: 'follower', currentTerm: 1 });
  });

  it('clears its leader and refuses pending reads after an election timeout of silence', () => {
    const server = new Server('d', { learners: ['d'], log: [1] });
    server.append('a');
    server.command({ type: 'read', id: 1 });
    const refused = { type: 'refused', id: 1, reason: 'notLeader', leader: null };
    expect(server.passToWake().outputsOf('refused')).toEqual([refused]);
    expect(server.state).toMatchObject({ role: 'follower', leader: null });
  });

  it('ignores `timeoutNow`', () => {
    const server = new Server('d', { learners: ['d'], log: [1] });
    server.append('a');
    expect(server.receive('a', { type: 'timeoutNow', term: 1 }).messages).toEqual([]);
  });

  it('votes when asked, since it may have been promoted without knowing (etcd-io/etcd PR 10998)', () => {
    const server = new Server('d', { learners: ['d'], log: [1] });
    const log = { lastLogIndex: 2, lastLogTerm: 1 };
    const granted = server.receive('b', { type: 'preVote', term: 2, ...log });
    expect(granted.sent('preVoteReply')).toMatchObject([{ granted: true }]);
    const voted = server.receive('b', { type: 'requestVote', term: 2, ...log, transfer: false });
    expect(voted.sent('requestVoteReply')).toMatchObject([{ voteGranted: true }]);
  });

  it('helps elect a candidate whose configuration lists it as a voter', () => {
    const [a, b] = [
      new Server('a', { log: [1, 1] }),
      new Server('b', { learners: ['b'], members: ['a', 'c'], log: [1] }),
    ];
    const group = new Group(a, b);
    group.campaign('a');
    expect(a.state.role).toBe('leader');
  });

  it('ignores `readIndex` requests, as a follower does', () => {
    const server = new Server('d', { learners: ['d'], log: [1] });
    server.append('a');
    expect(server.receive('b', { type: 'readIndex', term: 1, incarnation: 1, ask: 1 }).messages).toEqual([]);
  });
});

describe('promotion (thesis, section 4.2.1)', () => {
  it('is immediate for a learner that has the whole log', () => {
    const server = leader('d');
    promote(server, 'd');
    expect(formatConfiguration(server.configuration)).toBe('a b c d');
  });

  it('waits until the learner has all entries that existed when the catch-up round began', () => {
    const server = new Server('a', { learners: ['d'], log: [1, 1, 1] }).lead();
    server.state.peers.find(({ id }) => id === 'd')!.matchIndex = 0;
    promote(server, 'd');
    expect(formatConfiguration(server.configuration)).toBe('a b c +d');
    server.propose(1); // does not extend the round
    server.accept('d', 3);
    expect(formatConfiguration(server.configuration)).toBe('a b c +d');
    server.accept('d', 4);
    expect(formatConfiguration(server.configuration)).toBe('a b c d');
  });

  it('starts another catch-up round if the last took longer than an election timeout', () => {
    const server = new Server('a', { learners: ['d'], log: [1, 1, 1], checkQuorum: false }).lead();
    server.state.peers.find(({ id }) => id === 'd')!.matchIndex = 0;
    promote(server, 'd');
    for (let i = 0; i < 5; i++) server.propose(1);
    server.stored();
    server.pass(101); // 100 is the election timeout
    server.accept('d', 4);
    expect(formatConfiguration(server.configuration)).toBe('a b c +d');
    server.pass(101);
    server.propose(1);
    server.stored();
    server.accept('d', 9); // the second round is too slow as well
    expect(formatConfiguration(server.configuration)).toBe('a b c +d');
    server.pass(100);
    server.accept('d', 10); // the third round is fast enough
    expect(formatConfiguration(server.configuration)).toBe('a b c d');
  });

  it('never happens for an unresponsive learner, and does not block commits', () => {
    const server = leader('d');
    server.state.peers.find(({ id }) => id === 'd')!.matchIndex = 0;
    promote(server, 'd');
    for (let beat = 0; beat < 50; beat++) {
      server.pass(10);
      for (const id of ['b', 'c']) server.accept(id);
    }
    expect(formatConfiguration(server.configuration)).toBe('a b c +d');
    server.propose(1);
    server.stored();
    server.accept('b');
    expect(server.state.commitIndex).toBe(2);
  });

  it('waits for all learners when several are promoted together', () => {
    const server = leader('d', 'e');
    server.state.peers.find(({ id }) => id === 'e')!.matchIndex = 0;
    const { voters } = configurationOf(['a', 'b', 'c', 'd', 'e']);
    server.change({ type: 'set', voters, learners: [] });
    expect(formatConfiguration(server.configuration)).toBe('a b c +d +e');
    server.accept('e');
    expect(formatConfiguration(server.configuration)).toBe('a b c d e|a b c');
  });

  it('waits for a learner that went silent after catching up', () => {
    const server = leader('d', 'e');
    server.state.peers.find(({ id }) => id === 'e')!.matchIndex = 0;
    const { voters } = configurationOf(['a', 'b', 'c', 'd', 'e']);
    server.change({ type: 'set', voters, learners: [] }); // d has caught up; e has not
    for (let beat = 0; beat < 11; beat++) {
      server.pass(10);
      for (const id of ['b', 'c']) server.accept(id);
    }
    server.accept('e'); // this round is too slow
    server.accept('e'); // this round is fast enough
    expect(formatConfiguration(server.configuration)).toBe('a b c +d +e');
    server.accept('d'); // `d` responds again
    expect(formatConfiguration(server.configuration)).toBe('a b c d e|a b c');
  });

  it("keeps the learner's replication progress", () => {
    const server = leader('d');
    server.propose(1);
    server.accept('d', 2);
    const before = server.state.peers.find(({ id }) => id === 'd')!;
    promote(server, 'd');
    expect(server.state.peers.find(({ id }) => id === 'd')).toBe(before);
    expect(before).toMatchObject({ matchIndex: 2, flow: 'replicate' });
  });

  it('counts the new voter as soon as the configuration is appended', () => {
    const server = leader('d');
    promote(server, 'd');
    server.stored();
    server.accept('b');
    expect(server.state.commitIndex).toBe(1); // three of four are needed
    server.accept('d');
    expect(server.state.commitIndex).toBe(2);
  });
});

describe('demotion', () => {
  it('a demoted voter still receives entries but no longer counts towards a quorum', () => {
    const server = leader();
    server.change({ type: 'add', member: { id: 'c', address: null }, as: 'learner' });
    expect(formatConfiguration(server.configuration)).toBe('a b +c');
    server.stored();
    server.accept('c');
    expect(server.state.commitIndex).toBe(1);
    server.accept('b');
    expect(server.state.commitIndex).toBe(2);
    expect(server.propose(1).sent('appendEntries', 'c')).toHaveLength(1);
  });

  it('a demoted leader steps down once the change commits, and stays a learner', () => {
    const server = leader();
    server.change({ type: 'add', member: { id: 'a', address: null }, as: 'learner' });
    server.accept('b');
    expect(server.state.role).toBe('leader');
    expect(server.accept('c').sent('timeoutNow')).toHaveLength(1);
    expect(server.state.role).toBe('follower');
    expect(formatConfiguration(server.configuration)).toBe('b c +a');
  });
});
