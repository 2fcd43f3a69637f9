import { describe, expect, it } from 'vitest';
import { configurationOf, create, initialState } from '../../../src/entries/raft/core.ts';
import type { LeaderLogMessage } from '../../../src/raft/leader-log/messages.ts';

const configuration = configurationOf(['a', 'b'].map((id) => ({ id, address: null })));

function follower(ordered = false) {
  const state = initialState({ id: 'b' });
  const machine = create({ id: 'b', ordered }, state);
  /** The offsets that the follower has acknowledged. */
  const replies: number[] = [];
  /** Whether each of those replies allows the leader to send several chunks at once. */
  const pipelined: boolean[] = [];
  /** The `firstIndex` of each chunk that the host is asked to store. */
  const firstIndexes: unknown[] = [];
  const receive = (message: LeaderLogMessage) => machine.step({ type: 'message', from: 'a', message }, 0);
  /** Sends the entry at `index`, and returns the follower's last index. Without data, sends a heartbeat before it. */
  function append(index: number, data: Uint8Array | null = new Uint8Array(), term = 1): number {
    const entries = data === null ? [] : [{ type: 'command', index, term: 1, data } as const];
    receive({
      type: 'appendEntries',
      term,
      prevLogIndex: index - 1,
      prevLogTerm: 1,
      entries,
      leaderCommit: 0,
      round: 0,
    });
    return state.log.lastIndex;
  }
  /** The bytes that the host is asked to store. A dot follows the last chunk. */
  function stored(): string {
    const { outputs, messages } = machine.take();
    for (const { message } of messages) {
      if (message.type !== 'installSnapshotReply') continue;
      replies.push(message.offset);
      pipelined.push(message.pipelined === true);
    }
    for (const { output } of outputs) if (output.type === 'receiveSnapshot') firstIndexes.push(output.firstIndex);
    return outputs
      .map(({ output }) => (output.type === 'receiveSnapshot' ? output.data.join('') + (output.done ? '.' : '') : ''))
      .join('');
  }
  /** Sends one byte of a snapshot of five. */
  function chunk(offset: number, lastIncludedIndex = 9, term = 1): string {
    const header = { term, lastIncludedIndex, lastIncludedTerm: term, configuration };
    receive({ type: 'installSnapshot', ...header, offset, data: Uint8Array.of(offset), done: offset === 4 });
    return stored();
  }
  function consumed(offset: number, index = 9): string {
    machine.step({ type: 'command', command: { type: 'snapshotReceived', index, offset } }, 0);
    return stored();
  }
  append(1);
  return { append, chunk, consumed, replies, pipelined, firstIndexes };
}

describe('appends that arrive early', () => {
  it('are appended up to the next gap', () => {
    const { append } = follower();
    append(3, null);
    expect([6, 3, 4, 3, 2, 5].map((index) => append(index))).toEqual([1, 1, 1, 1, 4, 6]);
  });

  it('are dropped on an ordered transport', () => {
    const { append } = follower(true);
    expect([append(3), append(2)]).toEqual([1, 2]);
  });

  it('are dropped in a new term', () => {
    const { append } = follower();
    append(3);
    expect(append(2, undefined, 2)).toBe(2);
  });

  it.each([
    [0, 1024],
    [1e6, 16],
  ])('with %i bytes each, are buffered only up to the %i with the lowest indexes', (bytes, count) => {
    const [{ append }, data] = [follower(), new Uint8Array(bytes)];
    for (let index = count + 9; index > 2; index--) for (const _ of 'twice') append(index, data);
    expect(append(2)).toBe(2 + count);
  });
});

describe('out-of-order snapshot chunks', () => {
  it('wait until the host has consumed the previous chunk', () => {
    const { chunk, consumed } = follower();
    expect([chunk(0), chunk(0), chunk(1), chunk(2), chunk(4), consumed(1), consumed(2)].join()).toBe('0,,,,,1,2');
  });

  it('follow the chunk that closes their gap, and share one reply', () => {
    const { chunk, consumed, replies } = follower();
    expect([chunk(0), consumed(1), chunk(3), chunk(2), chunk(1)].join()).toBe('0,,,,1');
    replies.length = 0;
    expect([[2, 3, 4].map((offset) => consumed(offset)), replies]).toEqual([['2', '3', ''], [4]]);
  });

  it('are never mixed with the chunks of another snapshot', () => {
    const { chunk, consumed } = follower();
    expect([chunk(0), consumed(1), chunk(2), chunk(1, 10), chunk(0, 10), consumed(1, 10), chunk(1, 10)].join()).toBe(
      '0,,,,0,,1',
    );
  });
});

describe('a stale out-of-order message', () => {
  it('does not displace an append of the current term', () => {
    const { append } = follower();
    append(2, null, 2);
    for (const term of [1, 2]) append(3, undefined, term);
    expect(append(2, undefined, 2)).toBe(3);
  });

  it('does not hold up the chunks of a snapshot that begins later', () => {
    const { append, chunk, consumed } = follower();
    append(3);
    expect([chunk(0), chunk(2), chunk(1), consumed(1), consumed(2), chunk(3), consumed(3)].join()).toBe('0,,,1,2,,3');
  });

  it('does not outlast its term in the buffer', () => {
    const { append } = follower();
    append(4);
    append(2, null, 2);
    expect([4, 3, 2].map((index) => append(index, undefined, 2))).toEqual([1, 1, 4]);
  });

  it('is not mixed with the chunks of the current snapshot', () => {
    const { append, chunk, consumed } = follower();
    chunk(0);
    consumed(1);
    append(3);
    expect(chunk(1)).toBe('1');
  });
});

it('a follower asks for pipelined chunks', () => {
  const { chunk, consumed, pipelined } = follower();
  chunk(0);
  consumed(1);
  expect(pipelined).toEqual([true]);
});

it.each([
  ['ends before', 1, 10],
  ['has entries of a deposed leader after', 12, 13],
])('a received snapshot replaces the whole log if the log %s its index', (_, lastIndex, firstIndex) => {
  const { append, chunk, firstIndexes } = follower();
  for (let index = 2; index <= lastIndex; index++) append(index);
  chunk(0, 9, 2);
  expect(firstIndexes).toEqual([firstIndex]);
});
