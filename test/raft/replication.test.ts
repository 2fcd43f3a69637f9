import { describe, expect, it } from 'vitest';
import type { RaftMessage } from '../../src/entries/raft.ts';
import { configurationOf, entries, entry, Group, Server, type Message, type StepResult } from './script.ts';

/** A leader in term 3 whose log ends with its no-op at index 3. Both followers are being probed. */
function leader(options: ConstructorParameters<typeof Server>[1] = {}): Server {
  const server = new Server('a', { log: [1, 2], ...options });
  server.elect();
  server.stored();
  return server;
}

/** A leader whose follower `b` is caught up, while `c` has never replied. */
function syncedLeader(options: ConstructorParameters<typeof Server>[1] = {}): Server {
  const server = leader(options);
  server.accept('b', server.state.log.lastIndex);
  return server;
}

function reject(server: Server, from: string, reply: Partial<Message<'appendEntriesReply'>>): StepResult {
  const refusal = { prevLogIndex: 0, conflictTerm: 0, conflictIndex: 1, round: 0, ...reply };
  return server.receive(from, {
    type: 'appendEntriesReply',
    success: false,
    term: server.state.currentTerm,
    ...refusal,
  } as RaftMessage);
}

function indexes(taken: StepResult, to: string): number[][] {
  return taken.sent('appendEntries', to).map((message) => message.entries.map(({ index }) => index));
}

describe('the receiver of appends (figure 2)', () => {
  it('refuses an append of an older term, and answers with the newer term', () => {
    const server = new Server('a', { log: [1], term: 5 });
    const taken = server.append('b', { term: 4, entries: entries(1, 4), round: 7 });
    expect(taken.sent('appendEntriesReply', 'b')).toMatchObject([{ success: false, term: 5, round: 0 }]);
    expect(server.terms).toEqual([1]);
    expect(server.state.leader).toBe(null);
  });

  it('refuses an append whose previous entry it lacks', () => {
    const server = new Server('a', { log: [1, 1] });
    const taken = server.append('b', { prevLogIndex: 4, prevLogTerm: 1, entries: entries(4, 1) });
    expect(taken.sent('appendEntriesReply', 'b')).toMatchObject([
      { success: false, prevLogIndex: 4, conflictTerm: 0, conflictIndex: 3 },
    ]);
    expect(taken.writes).toEqual([]);
  });

  it('refuses an append whose previous entry has another term', () => {
    const server = new Server('a', { log: [1, 2, 2, 2] });
    const taken = server.append('b', { term: 3, prevLogIndex: 4, prevLogTerm: 3, entries: entries(4, 3) });
    expect(taken.sent('appendEntriesReply', 'b')).toMatchObject([
      { success: false, prevLogIndex: 4, conflictTerm: 2, conflictIndex: 2 },
    ]);
    expect(server.terms).toEqual([1, 2, 2, 2]);
  });

  it('accepts an append whose previous entry is in its snapshot', () => {
    const server = new Server('a', { log: [1, 1, 1, 1], committed: 4 });
    server.command({ type: 'snapshot', index: 4 });
    server.command({ type: 'compacted', index: 4, firstIndex: 5 });
    const taken = server.append('b', { prevLogIndex: 2, prevLogTerm: 1, entries: entries(2, 1, 1, 1) });
    server.stored();
    expect(taken.sent('appendEntriesReply', 'b')).toMatchObject([{ success: true, matchIndex: 5 }]);
    expect(taken.writes).toEqual([entry(5, 1)]);
  });

  it('deletes a conflicting entry and all that follow it', () => {
    const server = new Server('a', { log: [1, 2, 2, 2] });
    server.append('b', { term: 3, prevLogIndex: 1, prevLogTerm: 1, entries: entries(1, 2, 3) });
    expect(server.terms).toEqual([1, 2, 3]);
    expect(server.state.log.lastIndex).toBe(3);
  });

  it('keeps later entries when an append does not conflict with them', () => {
    const server = new Server('a', { log: [1, 1, 1, 1] });
    const taken = server.append('b', { prevLogIndex: 0, prevLogTerm: 0, entries: entries(0, 1, 1) });
    expect(server.terms).toEqual([1, 1, 1, 1]);
    expect(taken.writes).toEqual([]);
    expect(taken.sent('appendEntriesReply')).toMatchObject([{ success: true, matchIndex: 2 }]);
  });

  it('writes only the entries that it lacks', () => {
    const server = new Server('a', { log: [1, 1] });
    const taken = server.append('b', { prevLogIndex: 0, prevLogTerm: 0, entries: entries(0, 1, 1, 1, 1) });
    expect(taken.writes).toEqual(entries(2, 1, 1));
  });

  it.each([
    ["up to the leader's commit index", 2, 2],
    ['no further than the last entry of the append', 9, 3],
  ])('commits %s', (_, leaderCommit, commitIndex) => {
    const server = new Server('a', { log: [1, 1, 1, 1, 1] });
    server.append('b', { prevLogIndex: 2, prevLogTerm: 1, entries: entries(2, 1), leaderCommit });
    expect(server.state.commitIndex).toBe(commitIndex);
  });

  it('never lowers its commit index', () => {
    const server = new Server('a', { log: [1, 1, 1], committed: 3 });
    server.append('b', { prevLogIndex: 0, prevLogTerm: 0, entries: entries(0, 1), leaderCommit: 1 });
    expect(server.state.commitIndex).toBe(3);
  });

  it('does not truncate later entries when an old append arrives late', () => {
    const server = new Server('a', { log: [1] });
    const first = { prevLogIndex: 1, prevLogTerm: 1, entries: entries(1, 1) };
    server.append('b', first);
    server.append('b', { entries: entries(2, 1, 1) });
    server.append('b', first);
    expect(server.terms).toEqual([1, 1, 1, 1]);
  });

  it('acknowledges a duplicate append without writing it again', () => {
    const server = new Server('a', { log: [1] });
    const append = { prevLogIndex: 1, prevLogTerm: 1, entries: entries(1, 1, 1) };
    server.append('b', append);
    server.stored();
    const again = server.append('b', append);
    expect(again.writes).toEqual([]);
    expect(again.sent('appendEntriesReply')).toMatchObject([{ success: true, matchIndex: 3 }]);
  });

  it('does not reply to an empty append that has no heartbeat round', () => {
    expect(new Server('a', { log: [1] }).append('b', { leaderCommit: 1 }).messages).toEqual([]);
  });

  it('a heartbeat is answered with its round', () => {
    const taken = new Server('a', { log: [1] }).append('b', { round: 9 });
    expect(taken.sent('appendEntriesReply', 'b')).toMatchObject([{ success: true, matchIndex: 1, round: 9 }]);
  });

  it('discards a configuration whose entry is truncated', () => {
    const server = new Server('a', { log: [1] });
    server.append('b', {
      term: 2,
      entries: [{ type: 'configuration', index: 2, term: 2, data: configurationOf(['a']) }],
    });
    expect(server.state.configurations).toHaveLength(2);
    server.append('b', { term: 3, prevLogIndex: 1, prevLogTerm: 1, entries: entries(1, 3) });
    expect(server.state.configurations.map(({ index }) => index)).toEqual([0]);
  });
});

describe('repair of follower logs that differ (figure 7 of the Raft paper)', () => {
  const leaderLog = [1, 1, 1, 4, 4, 5, 5, 6, 6, 6];
  const followers: readonly [string, number[]][] = [
    ['a: one entry is missing', [1, 1, 1, 4, 4, 5, 5, 6, 6]],
    ['b: many entries are missing', [1, 1, 1, 4]],
    ['c: one entry too many', [1, 1, 1, 4, 4, 5, 5, 6, 6, 6, 6]],
    ['d: extra entries from a later term', [1, 1, 1, 4, 4, 5, 5, 6, 6, 6, 7, 7]],
    ['e: both missing and extra entries', [1, 1, 1, 4, 4, 4, 4]],
    ['f: two terms of conflicting entries', [1, 1, 1, 2, 2, 2, 3, 3, 3, 3, 3]],
  ];

  it.each(followers)('repairs the log of follower %s', (_, log) => {
    const leader = new Server('leader', { members: ['leader', 'f', 'g'], log: leaderLog, term: 7 });
    const follower = new Server('f', { members: ['leader', 'f', 'g'], log, term: 7 });
    const group = new Group(leader, follower);
    group.settle('leader', leader.elect());
    group.heartbeat('leader');
    expect(leader.terms).toEqual([...leaderLog, 8]);
    expect(follower.terms).toEqual([...leaderLog, 8]);
    expect(follower.state.commitIndex).toBe(11);
    expect([...follower.journal.values()].slice(0, 11)).toEqual(leader.state.log.entries);
  });
});

describe('conflict hints (section 5.3)', () => {
  /** The number of appends that the follower rejects before its log matches the leader's. */
  function refusals(leaderLog: number[], followerLog: number[]): number {
    const term = Math.max(...leaderLog, ...followerLog);
    const leader = new Server('a', { log: leaderLog, term });
    const follower = new Server('b', { log: followerLog, term });
    const group = new Group(leader, follower);
    group.settle('a', leader.elect());
    expect(follower.terms).toEqual(leader.terms);
    const replies = group.letters.filter(({ message }) => message.type === 'appendEntriesReply');
    return replies.filter(({ message }) => !(message as Message<'appendEntriesReply'>).success).length;
  }

  const many = (count: number, term: number): number[] => Array<number>(count).fill(term);

  it.each([
    ['a shorter log costs one rejection, however many entries are missing', [1, ...many(500, 2)], [1], 1],
    ['a term that the leader lacks costs one rejection', [1, ...many(500, 4)], [1, ...many(500, 2)], 1],
    [
      'repairing a log with two terms unknown to the leader takes two rejected appends',
      [1, ...many(400, 5)],
      [1, ...many(200, 2), ...many(200, 3)],
      2,
    ],
    [
      'repairing a log with surplus entries in one term takes one rejected append',
      [1, 2, 2, ...many(500, 4)],
      [1, ...many(502, 2)],
      1,
    ],
    ['equal logs cost no rejection', [1, 2, 2, 3], [1, 2, 2, 3], 0],
  ])('%s', (_, leaderLog, followerLog, questions) => {
    expect(refusals(leaderLog, followerLog)).toBe(questions);
  });

  it('a follower with a shorter log is sent only the missing entries', () => {
    const taken = reject(leader(), 'b', { prevLogIndex: 2, conflictTerm: 0, conflictIndex: 2 });
    expect(indexes(taken, 'b')).toEqual([[2, 3]]);
  });
});

describe('a leader handling a rejected append', () => {
  it('ignores the rejection of an outdated probe', () => {
    const server = leader();
    const before = structuredClone(server.state.peers[0]);
    expect(reject(server, 'b', { prevLogIndex: 1, conflictIndex: 1 }).messages).toEqual([]);
    expect(server.state.peers[0]).toEqual(before);
  });

  it('ignores a late rejection of entries that the follower has since acknowledged', () => {
    const server = syncedLeader();
    expect(reject(server, 'b', { prevLogIndex: 2, conflictIndex: 1 }).messages).toEqual([]);
    expect(server.state.peers[0]).toMatchObject({ flow: 'replicate', nextIndex: 4 });
  });

  it('probes only once when a rejection is duplicated', () => {
    const server = leader();
    const refusal = { prevLogIndex: 2, conflictTerm: 0, conflictIndex: 1 };
    expect(indexes(reject(server, 'b', refusal), 'b')).toEqual([[1, 2, 3]]);
    expect(reject(server, 'b', refusal).messages).toEqual([]);
  });

  it('falls back from pipelining to probing, starting after the match index', () => {
    const server = syncedLeader({ ordered: true });
    server.propose(1, 2);
    const taken = reject(server, 'b', { prevLogIndex: 5, conflictTerm: 0, conflictIndex: 1 });
    expect(server.state.peers[0]).toMatchObject({ flow: 'probe', nextIndex: 4 });
    expect(indexes(taken, 'b')).toEqual([[4, 5]]);
  });

  it('never moves `nextIndex` into acknowledged entries, whatever the hint says', () => {
    const server = syncedLeader({ ordered: true });
    server.propose(1);
    reject(server, 'b', { prevLogIndex: 4, conflictTerm: 1, conflictIndex: 0 });
    expect(server.state.peers[0]).toMatchObject({ nextIndex: 4, matchIndex: 3 });
  });

  it('resends acknowledged entries if a rejected heartbeat shows that the follower lost them', () => {
    const taken = reject(syncedLeader({ ordered: true }), 'b', { prevLogIndex: 3, conflictIndex: 1, round: 1 });
    expect(indexes(taken, 'b')).toEqual([[1, 2, 3]]);
  });

  it('does not loop when the follower keeps rejecting acknowledged entries', () => {
    // The follower lost its disk, which Raft does not allow; but operators replace disks.
    const server = syncedLeader();
    server.step({ type: 'peer', id: 'b', up: true });
    server.propose(1);
    const refusal = { prevLogIndex: 3, conflictTerm: 0, conflictIndex: 1 };
    let answers = 0;
    while (answers < 20 && reject(server, 'b', refusal).sent('appendEntries', 'b').length > 0) answers++;
    expect(answers).toBeLessThan(2);
  });
});

describe('an acknowledgement', () => {
  it("is ignored if it is beyond the end of the leader's log", () => {
    const server = leader();
    server.accept('b', 4);
    expect(server.state.peers[0]).toMatchObject({ matchIndex: 0, flow: 'probe' });
    expect(server.state.commitIndex).toBe(0);
  });

  it('does not lower the match index when late or duplicated', () => {
    const server = syncedLeader();
    server.propose(1);
    server.accept('b', 4);
    server.accept('b', 3);
    server.accept('b', 4);
    expect(server.state.peers[0]).toMatchObject({ matchIndex: 4, nextIndex: 5 });
  });

  it('covers earlier appends whose acknowledgements were lost', () => {
    const server = syncedLeader();
    for (const payload of [1, 2, 3]) server.propose(payload);
    expect(server.state.peers[0]!.inflight).toEqual([4, 5, 6]);
    server.accept('b', 6);
    expect(server.state.peers[0]).toMatchObject({ inflight: [], matchIndex: 6 });
  });
});

describe('a follower that is probed', () => {
  it('gets one append at a time', () => {
    const server = leader();
    expect(server.propose(1).sent('appendEntries', 'b')).toEqual([]);
  });

  it('gets all missing entries once the match index is found', () => {
    const server = leader();
    server.propose(1, 2);
    expect(indexes(server.accept('b', 3), 'b')).toEqual([[4, 5]]);
  });

  it('a connection change restarts probing, since in-flight entries may be lost', () => {
    const server = syncedLeader();
    server.propose(1);
    const taken = server.step({ type: 'peer', id: 'b', up: false });
    expect(server.state.peers[0]).toMatchObject({ flow: 'probe', nextIndex: 4 });
    expect(indexes(taken, 'b')).toEqual([[4]]);
  });

  it("a non-member's connection does not trigger a probe", () => {
    const server = syncedLeader();
    expect(server.step({ type: 'peer', id: 'x', up: true }).messages).toEqual([]);
  });
});

describe('a caught-up follower', () => {
  it('gets entries at once, without waiting for answers', () => {
    const server = syncedLeader();
    expect(indexes(server.propose(1), 'b')).toEqual([[4]]);
    expect(indexes(server.propose(2), 'b')).toEqual([[5]]);
  });

  it('gets the proposals of one batch in one append', () => {
    const server = syncedLeader();
    const proposals = [1, 2].map((id) => {
      const command = { type: 'propose', id, payloads: [Uint8Array.of(id)] } as const;
      return { type: 'command', command } as const;
    });
    expect(indexes(server.step(...proposals), 'b')).toEqual([[4, 5]]);
  });

  it('gets appends of at most `maxAppendBytes`, with at least one entry each', () => {
    const server = syncedLeader({ maxAppendBytes: 140 }); // each entry counts as 65 bytes
    expect(indexes(server.propose(1, 2, 3, 4, 5), 'b')).toEqual([[4, 5], [6, 7], [8]]);
    const small = syncedLeader({ maxAppendBytes: 1 });
    expect(indexes(small.propose(1, 2), 'b')).toEqual([[4], [5]]);
  });

  it('has at most `maxInflightAppends` unanswered appends, and gets more as it replies', () => {
    const server = syncedLeader({ maxAppendBytes: 1, maxInflightAppends: 3 });
    expect(indexes(server.propose(1, 2, 3, 4, 5, 6), 'b')).toEqual([[4], [5], [6]]);
    expect(indexes(server.propose(7), 'b')).toEqual([]);
    expect(indexes(server.accept('b', 4), 'b').flat()).toEqual([7]);
    expect(indexes(server.accept('b', 6), 'b').flat()).toEqual([8, 9]);
  });

  it('still gets heartbeats when its window is full, and their replies advance the window', () => {
    const server = syncedLeader({ maxAppendBytes: 1, maxInflightAppends: 2 });
    server.propose(1, 2, 3);
    const [beat] = server.passToWake().sent('appendEntries', 'b');
    expect(beat).toMatchObject({ prevLogIndex: 5, entries: [], round: 1 });
    expect(indexes(server.accept('b', 5, 1), 'b').flat()).toEqual([6]);
  });

  it('rejects the next heartbeat after a lost append, and is resent the entry', () => {
    const leader = syncedLeader();
    const follower = new Server('b', { log: [1, 2, 3] });
    leader.propose(1); // lost
    const [beat] = leader.passToWake().sent('appendEntries', 'b');
    const [refusal] = follower.receive('a', beat!).sent('appendEntriesReply', 'a');
    expect(refusal).toMatchObject({ success: false, conflictIndex: 4 });
    expect(indexes(leader.receive('b', refusal!), 'b')).toEqual([[4]]);
  });

  it('shares one entries array with other followers at the same index', () => {
    const server = syncedLeader();
    server.accept('c', 3);
    const [toB, toC] = server.propose(1, 2).sent('appendEntries');
    expect(toB!.entries).toBe(toC!.entries);
  });
});

describe('entries that are no longer in memory', () => {
  /** A leader that has entries 1 to 10 on disk and only the last ones in memory; b and c have nothing. */
  function leaderWithEvictedLog(): Server {
    const server = new Server('a', { log: [1, 1, 1, 1, 1, 2, 2, 2, 2, 2], logMemoryBytes: 200, maxAppendBytes: 1000 });
    server.elect();
    server.stored();
    return server;
  }
  const ask = { prevLogIndex: 10, conflictTerm: 0, conflictIndex: 1 };

  it('are read from the journal', () => {
    const server = leaderWithEvictedLog();
    const taken = reject(server, 'b', ask);
    const from = server.state.log.lastIndex - server.state.log.entries.length + 1;
    expect(from).toBeGreaterThan(2);
    expect(taken.outputsOf('readLog')).toEqual([
      { type: 'readLog', reader: 'b', from: 1, to: from - 1, maxBytes: 1000 },
    ]);
    expect(taken.sent('appendEntries', 'b')).toEqual([]);
  });

  it('are sent when a partial journal read completes, and a second read fetches the remainder', () => {
    const server = leaderWithEvictedLog();
    const [question] = reject(server, 'b', ask).outputsOf('readLog');
    const found = [1, 2, 3].map((index) => server.journal.get(index)!);
    const taken = server.command({ type: 'logRead', reader: 'b', entries: found });
    expect(indexes(taken, 'b')).toEqual([[1, 2, 3]]);
    const next = server.accept('b', 3);
    expect(next.outputsOf('readLog')).toMatchObject([{ reader: 'b', from: 4, to: question!.to }]);
  });

  it('are not read again while a read is pending', () => {
    const server = leaderWithEvictedLog();
    reject(server, 'b', ask);
    expect(server.propose(1).outputsOf('readLog')).toEqual([]);
    expect(server.passToWake().outputsOf('readLog')).toEqual([]);
  });

  it('are read separately for each follower that needs them', () => {
    const server = leaderWithEvictedLog();
    reject(server, 'b', ask);
    expect(reject(server, 'c', ask).outputsOf('readLog')).toMatchObject([{ reader: 'c' }]);
  });

  const stale: readonly [string, (server: Server) => void, number[]][] = [
    ['that the follower does not need next', () => {}, [4, 5]],
    ['that were not requested', (server) => void server.command({ type: 'logRead', reader: 'b', entries: [] }), []],
    ['whose term does not match the log', () => {}, [-1]],
  ];

  it.each(stale)('are not sent if the read returns entries %s', (_, prepare, which) => {
    const server = leaderWithEvictedLog();
    reject(server, 'b', ask);
    prepare(server);
    const found = which.map((index) => (index < 0 ? entry(1, 2) : server.journal.get(index)!));
    const taken = server.command({ type: 'logRead', reader: 'b', entries: found });
    expect(taken.sent('appendEntries', 'b')).toEqual([]);
  });

  it.each([
    ['sent if just their predecessor is', 4, [{ prevLogIndex: 3, prevLogTerm: 1 }], []],
    ['replaced by a snapshot if they are', 5, [], [{ to: 'b', index: 5 }]],
  ])('are %s compacted during the read', (_, firstIndex, appends, snapshotReads) => {
    const server = leaderWithEvictedLog();
    reject(server, 'b', ask);
    server.command({ type: 'logRead', reader: 'b', entries: [1, 2, 3].map((index) => server.journal.get(index)!) });
    server.accept('b', 3);
    const taken = server.step(
      { type: 'command', command: { type: 'compacted', index: 5, firstIndex } },
      { type: 'command', command: { type: 'logRead', reader: 'b', entries: [server.journal.get(4)!] } },
    );
    expect(taken.sent('appendEntries', 'b')).toMatchObject(appends);
    expect(taken.outputsOf('readSnapshot')).toMatchObject(snapshotReads);
  });

  it('are sent once if the read result is delivered twice', () => {
    const server = leaderWithEvictedLog();
    reject(server, 'b', ask);
    const answer = { type: 'logRead', reader: 'b', entries: [server.journal.get(1)!] } as const;
    const taken = server.step({ type: 'command', command: answer }, { type: 'command', command: answer });
    expect(indexes(taken, 'b')).toEqual([[1]]);
  });

  it('are not sent if the leader steps down during the read', () => {
    const server = leaderWithEvictedLog();
    reject(server, 'b', ask);
    server.append('c', { term: 9 });
    const taken = server.command({ type: 'logRead', reader: 'b', entries: [server.journal.get(1)!] });
    expect(taken.messages).toEqual([]);
  });
});

describe('a new commit index', () => {
  it('is sent to a follower immediately, and only once, when no entries are waiting', () => {
    const server = syncedLeader();
    server.propose(1);
    server.stored();
    const [told] = server.accept('b', 4).sent('appendEntries', 'b');
    expect(told).toMatchObject({ entries: [], leaderCommit: 4, round: 0, prevLogIndex: 4 });
    expect(server.accept('b', 4).sent('appendEntries', 'b')).toEqual([]);
  });

  it('is also carried by heartbeats, in case the first message is lost', () => {
    const server = syncedLeader();
    const [beat] = server.passToWake().sent('appendEntries', 'c');
    expect(beat).toMatchObject({ leaderCommit: 3, entries: [] });
  });
});

describe('proposals', () => {
  it('are appended in order by a leader, which reports their index', () => {
    const server = leader();
    const taken = server.command({ type: 'propose', id: 7, payloads: [Uint8Array.of(1), Uint8Array.of(2)] });
    expect(taken.outputsOf('accepted')).toEqual([{ type: 'accepted', id: 7, index: 4, term: 3 }]);
    expect(taken.writes).toMatchObject([
      { index: 4, term: 3, data: Uint8Array.of(1) },
      { index: 5, term: 3, data: Uint8Array.of(2) },
    ]);
  });

  it('are refused by a follower, which names the leader if known', () => {
    const server = new Server('a', { log: [1] });
    expect(server.propose(1).outputsOf('refused')).toMatchObject([{ id: 1, reason: 'notLeader', leader: null }]);
    server.append('b');
    expect(server.propose(1).outputsOf('refused')).toMatchObject([{ id: 1, reason: 'notLeader', leader: 'b' }]);
  });

  it('are refused beyond `maxUncommittedBytes` until earlier entries are applied', () => {
    const server = syncedLeader({ maxUncommittedBytes: 130 }); // fits two entries
    server.command({ type: 'applied', index: 3 });
    expect(server.propose(1).outputsOf('accepted')).toHaveLength(1);
    expect(server.propose(2).outputsOf('accepted')).toHaveLength(1);
    expect(server.propose(3).outputsOf('refused')).toMatchObject([{ id: 1, reason: 'overloaded', leader: 'a' }]);
    server.stored();
    server.accept('b', 5);
    server.command({ type: 'applied', index: 5 });
    expect(server.propose(4).outputsOf('accepted')).toHaveLength(1);
  });

  it('may exceed `maxUncommittedBytes` if the backlog is empty', () => {
    const server = syncedLeader({ maxUncommittedBytes: 130 });
    server.command({ type: 'applied', index: 3 });
    const payloads = [new Uint8Array(1000)];
    expect(server.command({ type: 'propose', id: 1, payloads }).outputsOf('accepted')).toHaveLength(1);
    expect(server.command({ type: 'propose', id: 2, payloads }).outputsOf('refused')).toHaveLength(1);
  });
});
