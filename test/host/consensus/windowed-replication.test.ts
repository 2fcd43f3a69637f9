import { describe, expect, it } from 'vitest';
import { Server, type ServerOptions, type StepResult } from '../../raft/script.ts';

const TUNING = { electionTimeoutMs: 10_000, maxInflightBytes: 8e6 };

/** A leader that sends one entry per append. A heartbeat takes 10 ms, and the first resend timeout is about 50 ms. */
function leader(options: ServerOptions = {}, ordered = false): Server {
  return new Server('a', { ...TUNING, ordered, maxAppendBytes: 1, ...options });
}

function reject(server: Server, prevLogIndex: number, conflictIndex: number, round = 0): StepResult {
  const refusal = { success: false, prevLogIndex, conflictTerm: 0, conflictIndex, round } as const;
  return server.receive('b', { type: 'appendEntriesReply', term: server.state.currentTerm, ...refusal });
}

const indexes = (step: StepResult): number[] =>
  step.sent('appendEntries', 'b').flatMap(({ entries }) => entries.map(({ index }) => index));

describe('a leader with send windows', () => {
  /** A leader that has sent entries 2 to 5, and has just repeated entry 2. */
  function repeating(): Server {
    const server = leader({}, true).lead();
    server.propose(2, 3, 4, 5);
    expect(indexes(reject(server, 2, 2))).toEqual([2]);
    return server;
  }

  it('retransmits an entry after a gap only once its timeout has passed, if the transport may reorder', () => {
    const server = leader().lead();
    server.propose(2, 3, 4);
    expect(indexes(reject(server, 2, 2))).toEqual([]);
    server.pass(100);
    expect(indexes(reject(server, 3, 2))).toEqual([2]);
  });

  it.each([
    ['repeats an early entry at once if the follower has dropped it', 2, [3]],
    ['repeats nothing if the follower has kept an early entry', 3, []],
  ])('%s', (_, matchIndex, repeated) => {
    const server = leader().lead();
    server.propose(2, 3, 4);
    reject(server, 2, 2);
    expect(indexes(server.accept('b', matchIndex))).toEqual(repeated);
  });

  it('does not resend entries when a follower rejects a commit notice that overtook them', () => {
    const server = leader().lead();
    server.propose(2);
    server.stored();
    expect(server.accept('c', 2).sent('appendEntries', 'b')).toMatchObject([{ prevLogIndex: 2, entries: [] }]);
    server.propose(3);
    reject(server, 2, 2);
    expect(indexes(server.accept('b', 2))).toEqual([]);
  });

  it('skips the entries that the follower has buffered, even if a heartbeat overtakes the retransmission', () => {
    const server = repeating();
    server.pass(10);
    expect([server.accept('b', 1, server.state.round), server.accept('b', 3)].map(indexes)).toEqual([[], [4, 5]]);
  });

  it('retransmits a timed-out probe only once a later heartbeat is answered', () => {
    const server = repeating();
    expect([server.pass(500), server.accept('b', 1, server.state.round)].map(indexes)).toEqual([[], [2]]);
  });

  it('retransmits a lost probe at the first heartbeat after its timeout', () => {
    const server = repeating();
    const steps = [server.pass(10), server.accept('b', 1, server.state.round), server.pass(10), server.pass(500)];
    expect(steps.map(indexes)).toEqual([[], [], [], [2]]);
  });

  it('stays within `maxInflightBytes` while a slow follower answers heartbeats', () => {
    const server = leader({ maxInflightBytes: 1 }).lead();
    const steps = [server.propose(2, 3), server.pass(500), server.accept('b', 1, server.state.round)];
    expect(steps.map(indexes)).toEqual([[2], [], []]);
  });

  it('sends uncommitted entries at once', () => {
    expect(indexes(leader().lead().propose(2, 3, 4, 5, 6, 7, 8, 9))).toHaveLength(8);
  });

  it('sends four appends at first to a follower that lost its log, and grows the window on prompt replies', () => {
    const server = leader({ log: Array<number>(60).fill(1), committed: 60 }, true).lead();
    let sent = indexes(reject(server, 61, 1, 1));
    const flights = [1, 2, 3].map(() => (sent = indexes(server.accept('b', sent.at(-1)))).length);
    expect(flights).toEqual([4, 6, 12]);
  });
});

describe('a snapshot transfer with a send window', () => {
  /** Sends the first byte of a snapshot of 12. The functions return the offsets of the chunks that they cause. */
  function transfer(reply: { pipelined?: true } = { pipelined: true }) {
    const server = leader({ log: [1], committed: 1 });
    server.command({ type: 'snapshot', index: 1 });
    server.command({ type: 'compacted', index: 1, firstIndex: 2 });
    server.elect();
    const read = (offset: number, index = 1) =>
      server.command({ type: 'snapshotRead', to: 'b', index, offset, data: Uint8Array.of(0), done: offset === 11 });
    const serve = (step: StepResult): number[] => [
      ...step.sent('installSnapshot').map(({ offset }) => offset),
      ...step.outputsOf('readSnapshot').flatMap(({ offset }) => serve(read(offset))),
    ];
    const header = { type: 'installSnapshotReply', term: 2, lastIncludedIndex: 1, installed: false } as const;
    const receive = (offset: number) => server.receive('b', { ...header, ...reply, offset });
    function heartbeat(ms: number): number[] {
      const sent = serve(server.pass(ms));
      reject(server, 1, 1, server.state.round);
      return sent;
    }
    expect(serve(reject(server, 1, 1))).toEqual([0]);
    return { server, read, serve, receive, heartbeat, answer: (offset: number) => serve(receive(offset)) };
  }

  it('sends each chunk once, and grows the window with each reply', () => {
    expect([1, 2, 3, 6, 7].map(transfer().answer)).toEqual([[1], [2, 3], [4, 5], [6, 7, 8, 9, 10, 11], []]);
  });

  it('sends one chunk at a time to a follower that does not buffer out-of-order chunks', () => {
    expect([1, 2, 3].map(transfer({}).answer)).toEqual([[1], [2], [3]]);
  });

  it('does not start over for a follower that has every byte, although the checkpoint is replaced', () => {
    const { server, answer, receive } = transfer();
    [1, 2, 3, 6, 7].forEach(answer);
    expect(receive(12).outputsOf('readSnapshot')).toMatchObject([{ offset: 12 }]);
    const step = server.command({ type: 'snapshotRead', to: 'b', index: 1, offset: 12, data: null, done: false });
    expect(step.sent('installSnapshot')).toMatchObject([{ lastIncludedIndex: 1, offset: 12, done: true }]);
  });

  it('ignores duplicate and stale replies', () => {
    expect([0, 1, 2, 2, 1].map(transfer({}).answer)).toEqual([[], [1], [2], [], []]);
  });

  it('retransmits only the first missing chunk, and skips those that the follower has buffered', () => {
    const { answer, heartbeat } = transfer();
    [1, 2, 4].forEach(answer);
    expect([heartbeat(10), heartbeat(10), heartbeat(500), answer(4), answer(8)[0]]).toEqual([[], [], [4], [], 8]);
  });

  it("restarts from the follower's offset if it answers a retransmission with a lower offset", () => {
    const { answer, heartbeat } = transfer();
    [1, 2].forEach(answer);
    expect([heartbeat(500), heartbeat(10), answer(0), answer(1)[0]]).toEqual([[], [2], [0], 1]);
  });

  it('reads one chunk at a time, and sends only the chunk that it asked for', () => {
    const { answer, receive, serve, read } = transfer();
    [1, 2, 4].forEach(answer);
    receive(5);
    expect([answer(6), serve(read(7)), serve(read(8, 9))]).toEqual([[], [], []]);
    expect([serve(read(8)), serve(read(12))]).toEqual([[8, 9, 10, 11], []]);
  });
});
