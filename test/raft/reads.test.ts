import { describe, expect, it } from 'vitest';
import { Server, type ServerOptions, type StepResult } from './script.ts';

/** A leader that has committed the entry that began its term, at index 1. */
function leader(options: ServerOptions = {}): Server {
  const server = new Server('a', options);
  server.elect();
  server.stored();
  for (const id of ['b', 'c']) server.accept(id, 1);
  return server;
}

function read(server: Server, id = 1): StepResult {
  return server.command({ type: 'read', id });
}

/** The round of the heartbeat that was just sent to everybody. */
function roundOf(taken: StepResult): number {
  const rounds = new Set(taken.sent('appendEntries').map(({ round }) => round));
  rounds.delete(0);
  expect(rounds.size).toBe(1);
  return [...rounds][0]!;
}

describe('a read (section 8; thesis, section 6.4)', () => {
  it('is confirmed at the commit index once a majority answers a new heartbeat', () => {
    const server = leader();
    const taken = read(server);
    expect(taken.outputsOf('readable')).toEqual([]);
    expect(taken.sent('appendEntries')).toHaveLength(2);
    expect(server.accept('b', 1, roundOf(taken)).outputsOf('readable')).toEqual([
      { type: 'readable', id: 1, index: 1 },
    ]);
  });

  it('is not confirmed by a reply to a heartbeat sent before the read', () => {
    const server = leader();
    const earlier = roundOf(server.passToWake());
    read(server);
    expect(server.accept('b', 1, earlier).outputsOf('readable')).toEqual([]);
  });

  it('is not confirmed by an acknowledgement of entries', () => {
    const server = leader();
    read(server);
    server.propose(1);
    expect(server.accept('b', 2).outputsOf('readable')).toEqual([]);
  });

  it('is confirmed by a same-term reply that rejects the append because of a log mismatch', () => {
    const server = leader();
    const round = roundOf(read(server));
    const refusal = { success: false, term: 1, prevLogIndex: 1, conflictTerm: 0, conflictIndex: 1, round } as const;
    const taken = server.receive('b', { type: 'appendEntriesReply', ...refusal });
    expect(taken.outputsOf('readable')).toHaveLength(1);
  });

  it('is not confirmed when a follower rejects a stale heartbeat from an earlier term', () => {
    // The follower is in the new term already when the heartbeat arrives, so its refusal is of this term.
    const follower = new Server('b', { term: 2 });
    const late = {
      type: 'appendEntries',
      term: 1,
      prevLogIndex: 0,
      prevLogTerm: 0,
      entries: [],
      leaderCommit: 0,
    } as const;
    const [refusal] = follower.receive('a', { ...late, round: 75 }).sent('appendEntriesReply');
    const server = leader({ term: 1 });
    expect(refusal!.term).toBe(server.state.currentTerm);
    read(server);
    expect(server.receive('b', refusal!).outputsOf('readable')).toEqual([]);
    expect(server.receive('c', refusal!).outputsOf('readable')).toEqual([]);
  });

  it('is confirmed by the answer to a later heartbeat too', () => {
    const server = leader();
    read(server);
    const later = roundOf(server.passToWake());
    expect(server.accept('b', 1, later).outputsOf('readable')).toHaveLength(1);
  });

  it('needs replies from two different followers in a cluster of five', () => {
    const server = leader({ members: ['a', 'b', 'c', 'd', 'e'] });
    const round = roundOf(read(server));
    expect(server.accept('b', 1, round).outputsOf('readable')).toEqual([]);
    expect(server.accept('b', 1, round).outputsOf('readable')).toEqual([]);
    expect(server.accept('d', 1, round).outputsOf('readable')).toHaveLength(1);
  });

  it('is not confirmed by non-members, nor by answers of an older term', () => {
    const server = leader();
    const round = roundOf(read(server));
    expect(server.accept('x', 1, round).outputsOf('readable')).toEqual([]);
    const old = { type: 'appendEntriesReply', success: true, term: 0, matchIndex: 1, round } as const;
    expect(server.receive('b', old).outputsOf('readable')).toEqual([]);
  });

  it('uses the commit index at the time it started', () => {
    const server = leader();
    const round = roundOf(read(server));
    server.propose(1);
    server.stored();
    server.accept('c', 2);
    expect(server.state.commitIndex).toBe(2);
    expect(server.accept('b', 2, round).outputsOf('readable')).toMatchObject([{ index: 1 }]);
  });

  it('is confirmed immediately in a single-node cluster', () => {
    const server = new Server('a', { members: ['a'] });
    server.passToWake();
    server.stored();
    expect(read(server).outputsOf('readable')).toEqual([{ type: 'readable', id: 1, index: 1 }]);
  });
});

describe('a read before the leader has committed an entry of its term', () => {
  it('waits, because the leader does not know the commit index yet', () => {
    const server = new Server('a', { log: [1, 1], committed: 1 });
    server.elect();
    server.stored();
    const taken = read(server);
    expect(taken.outputsOf('readable')).toEqual([]);
    const beat = roundOf(server.passToWake());
    expect(server.accept('b', 2, beat).outputsOf('readable')).toEqual([]);
  });

  it("is confirmed by the first heartbeat round after the leader's first commit", () => {
    const server = new Server('a', { log: [1, 1], committed: 1 });
    server.elect();
    server.stored();
    read(server);
    const beat = roundOf(server.passToWake());
    const committed = server.accept('b', 3, beat);
    expect(committed.outputsOf('readable')).toEqual([]);
    const round = roundOf(committed);
    expect(round).toBeGreaterThan(beat);
    expect(server.accept('b', 3, round).outputsOf('readable')).toMatchObject([{ id: 1, index: 3 }]);
  });

  it('waits for the local write in a single-node cluster', () => {
    const server = new Server('a', { members: ['a'] });
    server.passToWake();
    expect(read(server).outputsOf('readable')).toEqual([]);
    expect(server.stored().outputsOf('readable')).toHaveLength(1);
  });
});

describe('several reads', () => {
  it('share one heartbeat round when submitted in the same batch', () => {
    const server = leader();
    const reads = [1, 2, 3].map((id) => ({ type: 'command', command: { type: 'read', id } }) as const);
    const taken = server.step(...reads);
    expect(taken.sent('appendEntries', 'b')).toHaveLength(1);
    const answered = server.accept('b', 1, roundOf(taken)).outputsOf('readable');
    expect(answered.map(({ id }) => id)).toEqual([1, 2, 3]);
  });

  it('are each confirmed by their own heartbeat round when submitted separately', () => {
    const server = leader();
    const first = roundOf(read(server, 1));
    const second = roundOf(read(server, 2));
    expect(server.accept('b', 1, first).outputsOf('readable')).toMatchObject([{ id: 1 }]);
    expect(server.accept('b', 1, second).outputsOf('readable')).toMatchObject([{ id: 2 }]);
  });

  it('are confirmed only once, even if replies are duplicated', () => {
    const server = leader();
    const round = roundOf(read(server));
    server.accept('b', 1, round);
    expect(server.accept('b', 1, round).outputsOf('readable')).toEqual([]);
    expect(server.accept('c', 1, round).outputsOf('readable')).toEqual([]);
  });

  it('are refused only beyond `maxPendingReads`', () => {
    const server = leader({ maxPendingReads: 2 });
    read(server, 1);
    const round = roundOf(read(server, 2));
    const refused = { type: 'refused', id: 3, reason: 'overloaded', leader: 'a' };
    expect(read(server, 3).outputsOf('refused')).toEqual([refused]);
    expect(server.accept('b', 1, round).outputsOf('readable')).toHaveLength(2);
    expect(read(server, 4).outputsOf('refused')).toEqual([]);
  });
});

describe('refused reads', () => {
  it('a server that knows no leader refuses a read', () => {
    const server = new Server('a', { log: [1] });
    expect(read(server).outputsOf('refused')).toMatchObject([{ id: 1, reason: 'notLeader', leader: null }]);
  });

  it('a leader refuses pending reads when it learns of a newer leader', () => {
    const server = leader();
    read(server, 1);
    read(server, 2);
    const taken = server.append('b', { term: 5 });
    expect(taken.outputsOf('refused').map(({ id, reason }) => [id, reason])).toEqual([
      [1, 'notLeader'],
      [2, 'notLeader'],
    ]);
    expect(server.state.reads).toEqual([]);
  });

  it('a leader refuses pending reads when it loses its majority', () => {
    const server = leader();
    read(server);
    const refused: unknown[] = [];
    for (let beat = 0; beat <= 11; beat++) refused.push(...server.pass(10).outputsOf('refused'));
    expect(refused).toMatchObject([{ id: 1, reason: 'notLeader', leader: null }]);
  });

  it('a refused read is not confirmed later by a heartbeat reply from the old term', () => {
    const server = leader();
    const round = roundOf(read(server));
    server.append('b', { term: 5 });
    server.elect();
    server.stored();
    const old = { type: 'appendEntriesReply', success: true, term: 1, matchIndex: 1, round } as const;
    expect(server.receive('b', old).outputsOf('readable')).toEqual([]);
  });
});
