import { describe, expect, it } from 'vitest';
import type {
  Ballot,
  LogEntry,
  MultiPaxosMessage,
  MultiPaxosOptions,
  MultiPaxosRecord,
} from '../../../src/entries/paxos/core.ts';
import { bootstrapRecords, Member, outputsOfType } from './script.ts';

const ballot = (round: number, proposer: string): Ballot => ({ round, proposer });
const first = ballot(1, 'b');
/** An entry that counts for 500 bytes. */
const entry = (index: number): LogEntry => {
  return { type: 'command', index, ballot: first, data: new Uint8Array(500 - 64) };
};
const accept = (...indexes: number[]): MultiPaxosMessage => {
  return { type: 'accept', ballot: first, entries: indexes.map(entry), chosenIndex: 0, round: 0 };
};
const heartbeat = (chosenIndex = 0, of = first): MultiPaxosMessage => {
  return { type: 'accept', ballot: of, entries: [], chosenIndex, round: 1 };
};
const prepare = (of: Ballot, from = 1): MultiPaxosMessage => ({ type: 'prepare', ballot: of, from });
const member = (options: Partial<MultiPaxosOptions> = {}): Member => new Member(bootstrapRecords(), options);
const votesOf = ({ records }: Member): number[] =>
  records.flatMap((record) => (record.type === 'vote' ? [record.entry.index] : []));

describe('Multi-Paxos acceptor replies', () => {
  it('sends `promised` only after the write of that promise is durable', () => {
    const asked = member()
      .receive('b', prepare(first))
      .receive('c', prepare(ballot(2, 'c')));
    const { messages } = asked.flush(1).receive('c', prepare(ballot(2, 'c')));
    expect(messages).toMatchObject([{ message: { type: 'promised' }, after: 2 }]);
  });

  it('acknowledges only durable entries in a heartbeat reply, whatever their arrival order', () => {
    const oneTurn = member().receive('b', accept(3), accept(1, 2));
    const twoTurns = member().receive('b', accept(3)).receive('b', accept(1, 2));
    for (const asked of [oneTurn, twoTurns]) {
      const { messages } = asked.receive('b', heartbeat());
      expect(messages).toMatchObject([{ message: { type: 'accepted', acceptedIndex: 0 } }]);
    }
  });

  it('acknowledges a chosen membership only once the chosen index is durable', () => {
    const voters = ['a', 'b'].map((id) => ({ id, address: null }));
    const change: LogEntry = { type: 'membership', index: 1, ballot: first, data: { voters, learners: [] } };
    const asked = member().receive('b', { type: 'accept', ballot: first, entries: [change], chosenIndex: 0, round: 0 });
    const { messages, state, records } = asked.flush().receive('b', heartbeat(1));
    expect(records.at(-1)).toMatchObject({ type: 'ballots', chosenIndex: 1 });
    expect(messages).toMatchObject([{ message: { type: 'accepted' }, after: state.writeCount }]);
  });
});

describe('Multi-Paxos acceptor limits', () => {
  it('accepts at most `maxOpenBytes` of unflushed entries, even if they arrive in one batch', () => {
    const asked = member({ maxOpenBytes: 1000 }).receive('b', accept(1), accept(2)).receive('b', accept(3));
    expect(votesOf(asked)).toEqual([1, 2]);
  });

  it('ignores an entry far beyond the end of its log', () => {
    expect(votesOf(member().receive('b', accept(70_000)))).toEqual([]);
  });

  it('does not vote again for an entry known to be chosen', () => {
    const asked = member().receive('b', accept(1)).receive('b', heartbeat(1));
    const entries = [entry(1), entry(2)];
    asked.receive('c', { type: 'accept', ballot: ballot(2, 'c'), entries, chosenIndex: 1, round: 0 });
    expect(votesOf(asked)).toEqual([1, 2]);
  });
});

describe('Multi-Paxos acceptor answering `prepare`', () => {
  const second = ballot(2, 'c');

  it('sends its votes in chunks of `maxAcceptBytes`', () => {
    const asked = member({ maxAcceptBytes: 1000 }).receive('b', accept(1, 2, 3));
    const { messages } = asked.at(asked.state.timers.election - 1).receive('c', prepare(second));
    expect(messages).toMatchObject([
      { message: { votes: [{ entry: { index: 1 } }, { entry: { index: 2 } }], next: 3 } },
    ]);
  });

  it('replies `truncated` when the requested votes have been compacted', () => {
    const asked = member().receive('b', accept(1, 2)).receive('b', heartbeat(2)).flush();
    asked.command({ type: 'compacted', index: 2, firstIndex: 2 }).at(asked.state.timers.election - 1);
    expect(asked.receive('c', prepare(second)).messages).toMatchObject([
      { message: { type: 'truncated', ballot: second, snapshotIndex: 2 } },
    ]);
  });

  it("discards a log read for one candidate after another candidate's `prepare`", () => {
    const asked = member({ logMemoryBytes: 0 }).receive('b', accept(1)).flush().receive('b', heartbeat(1));
    asked.at(asked.state.timers.election - 1).receive('c', prepare(second));
    expect(asked.outputs.map(({ output }) => output.type)).toContain('readLog');
    asked.receive('b', prepare(ballot(3, 'b'), 2));
    expect(asked.command({ type: 'logRead', reader: '', entries: [entry(1)] }).messages).toEqual([]);
  });
});

describe('Multi-Paxos follower', () => {
  it('persists the chosen index on a heartbeat, so that it survives a restart', () => {
    const { records } = member().receive('b', accept(1)).flush().receive('b', heartbeat(1));
    expect(records.at(-1)).toMatchObject({ type: 'ballots', chosenIndex: 1 });
  });

  it('resends an unanswered `readIndex` request on the next heartbeat', () => {
    const asked = member({ heartbeatIntervalMs: 50 }).receive('b', heartbeat()).command({ type: 'read', id: 1 });
    const { messages } = asked.at(50).receive('b', heartbeat());
    expect(messages.filter(({ message }) => message.type === 'readIndex')).toHaveLength(1);
  });

  it('reads its journal one chunk at a time to apply entries', () => {
    const votes = [1, 2, 3].map((number): MultiPaxosRecord => {
      return { type: 'vote', number, ballot: first, entry: entry(number), chosenIndex: number - 1 };
    });
    const asked = new Member([...bootstrapRecords(), ...votes], { logMemoryBytes: 0, maxApplyBytes: 1 });
    const read = outputsOfType(asked, 'readLog');
    asked.command({ type: 'logRead', reader: 'a', entries: [entry(1)] });
    expect([...read, ...outputsOfType(asked, 'readLog')]).toMatchObject([{ from: 1 }, { from: 2 }]);
  });
});

it("a Multi-Paxos candidate steps down when it promises another member's ballot", () => {
  const candidate = member()
    .campaign()
    .receive('b', prepare(ballot(2, 'b')));
  expect(candidate.state.role).toBe('follower');
});

describe('votes reported to a candidate', () => {
  const prepare = { type: 'prepare', ballot: ballot(2, 'b'), from: 1 } as const;

  it('includes votes after a gap in the log', () => {
    const member = new Member().receive('b', accept(1), accept(3, 4)).flush().receive('b', prepare);
    const votes = [1, 3, 4].map((index) => ({ entry: { index } }));
    expect(member.messages).toMatchObject([{ message: { votes, next: null } }]);
  });

  it('sends one vote per message if each exceeds `maxAcceptBytes`', () => {
    const member = new Member(bootstrapRecords(), { maxAcceptBytes: 1 })
      .receive('b', accept(1, 2))
      .flush()
      .receive('b', prepare);
    expect(member.messages).toMatchObject([{ message: { votes: [{ entry: { index: 1 } }], next: 2 } }]);
  });

  it('discards votes that were read for an earlier `prepare`', () => {
    const member = new Member(bootstrapRecords(), { logMemoryBytes: 0 })
      .receive('b', accept(1, 2), heartbeat(2))
      .flush();
    const { reader } = outputsOfType(member.receive('b', prepare), 'readLog')[0]!;
    member.receive('b', { ...prepare, from: 2 });
    expect(member.command({ type: 'logRead', reader, entries: [entry(1)] }).messages).toEqual([]);
  });

  it('replies `truncated` if the checkpoint covers a vote that is too large to send', () => {
    const member = new Member().receive('b', accept(1), heartbeat(1)).flush();
    member.command({ type: 'compacted', index: 1, firstIndex: 1 }).command({ type: 'limit', peer: 'b', maxBytes: 100 });
    expect(member.receive('b', prepare).messages).toMatchObject([{ message: { type: 'truncated', snapshotIndex: 1 } }]);
  });
});

const ballotOf = (proposer: string, round = 1) => ({ round, proposer });

describe('Multi-Paxos member', () => {
  it.each([
    ['itself', 'a', 'a'],
    ["a member that uses another member's ballot", 'b', 'c'],
  ])('accepts nothing from %s', (_, from, proposer) => {
    const member = new Member().receive(from, {
      type: 'accept',
      ballot: ballotOf(proposer),
      entries: [],
      chosenIndex: 0,
      round: 1,
    });
    expect([member.messages, member.state.leader]).toEqual([[], null]);
  });

  it('sends a candidate votes read from disk, unless it has since promised a higher ballot', () => {
    const ballot = ballotOf('b');
    const entries = [1, 2].map((index) => ({ type: 'command', index, ballot, data: Uint8Array.of(index) }) as const);
    const asked = () => {
      const member = new Member(bootstrapRecords(), { logMemoryBytes: 0 });
      member.receive('b', { type: 'accept', ballot, entries, chosenIndex: 2, round: 0 }).flush();
      member.at(member.state.timers.election - 1).receive('b', { type: 'prepare', ballot: ballotOf('b', 2), from: 1 });
      return {
        member,
        logRead: { type: 'logRead', reader: outputsOfType(member, 'readLog')[0]!.reader, entries } as const,
      };
    };
    const first = asked();
    const votes = entries.map((entry) => ({ entry }));
    expect(first.member.command(first.logRead).messages).toMatchObject([
      { message: { type: 'promised', votes, next: 3 } },
    ]);
    const { member, logRead } = asked();
    member.receive('b', { type: 'prepare', ballot: ballotOf('b', 3), from: 3 });
    expect(member.command(logRead).messages).toEqual([]);
  });
});

it('a voter promises a candidate outside its membership only if the candidate has chosen more entries', () => {
  const promises = (from: number) =>
    member()
      .receive('d', prepare(ballot(2, 'd'), from))
      .messages.some(({ message }) => message.type === 'promised');
  expect([1, 2].map(promises)).toEqual([false, true]);
});
