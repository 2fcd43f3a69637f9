import { expect, it } from 'vitest';
import { createMultiPaxos, initialMultiPaxosState, replayMultiPaxos } from '../../../src/entries/paxos/core.ts';
import { bootstrapRecords, Member } from './script.ts';

const OPTIONS = { id: 'a', electionTimeoutMs: 10_000, heartbeatIntervalMs: 10, maxAcceptBytes: 1 };
const ballot = { round: 1, proposer: 'a' };

/** A leader that sends one entry per message. The functions return the indexes that it then sends to `b`. */
function leader(entryBytes = 1000) {
  const state = initialMultiPaxosState(OPTIONS);
  for (const record of bootstrapRecords()) replayMultiPaxos(state, record);
  const machine = createMultiPaxos(OPTIONS, state);
  let [now, written] = [0, 0];
  function step(input: Parameters<typeof machine.step>[0], afterMs = 0): number[] {
    machine.step(input, (now += afterMs));
    const { messages, writes } = machine.take();
    const sent = messages.flatMap(({ to, message }) =>
      to === 'b' && message.type === 'accept' ? message.entries : [],
    );
    const later = writes.length > 0 ? step({ type: 'stored', upTo: (written += writes.length) }) : [];
    return [...sent.map(({ index }) => index), ...later];
  }
  const pass = (ms: number) => step({ type: 'wake' }, ms);
  const accept = (acceptedIndex: number, from = 'b', round = state.round) =>
    step({ type: 'message', from, message: { type: 'accepted', ballot, acceptedIndex, round } });
  function propose(length: number): number[] {
    const payloads = Array.from({ length }, () => new Uint8Array(entryBytes));
    return step({ type: 'command', command: { type: 'propose', id: 1, payloads } });
  }
  pass(0);
  pass(state.timers.election);
  step({ type: 'message', from: 'c', message: { type: 'promised', ballot, from: 1, votes: [], next: null } });
  const drop = () => step({ type: 'command', command: { type: 'unreachable', peer: 'b' } });
  return { pass, accept, propose, drop };
}

it('a leader sends undecided entries at once, up to 8 MiB', () => {
  const { accept, propose } = leader(1.5e6);
  accept(0);
  expect([propose(9), accept(2)]).toEqual([
    [1, 2, 3, 4, 5, 6],
    [7, 8],
  ]);
});

it('a leader sends four messages at first to a lagging member, and grows the window on prompt replies', () => {
  const { accept, propose } = leader();
  propose(60);
  accept(60, 'c');
  expect([1, 5, 10].map((index) => accept(index).length)).toEqual([4, 5, 10]);
});

it('a leader retransmits only the first timed-out entry, and skips those that the member has buffered', () => {
  const { pass, accept, propose } = leader();
  accept(0);
  propose(5);
  expect([pass(10), accept(0), pass(10), pass(500), accept(3)]).toEqual([[], [], [], [1], [4, 5]]);
});

it('a leader retransmits nothing until the member answers a later heartbeat', () => {
  const { pass, accept, propose } = leader();
  accept(0);
  propose(2);
  expect([pass(500), pass(500), accept(0), pass(10)]).toEqual([[], [], [], [1]]);
});

it('a leader sends an undecided entry at once while the last chosen entries are in flight', () => {
  const { accept, propose } = leader();
  propose(5);
  accept(5, 'c');
  expect([accept(1), propose(1)]).toEqual([[2, 3, 4, 5], [6]]);
});

it('a leader retransmits at once when the host drops a message, but not when it drops the retransmission', () => {
  const { accept, propose, drop } = leader();
  accept(0);
  propose(5);
  expect([drop(), drop(), accept(3), drop()]).toEqual([[1], [], [4, 5], [4]]);
});

it('a leader retransmits nothing if an acknowledgement overtakes the reply to an earlier heartbeat', () => {
  const { pass, accept, propose } = leader();
  accept(0);
  propose(1);
  expect([pass(10), accept(1, 'b', 0), accept(0), pass(100)]).toEqual([[], [], [], []]);
});

it('a leader resends an acknowledged entry if the reply to a later heartbeat lacks it', () => {
  const { pass, accept, propose } = leader();
  accept(0);
  propose(1);
  expect([accept(1, 'b', 0), pass(10), accept(0), pass(100), pass(100)].flat()).toEqual([1]);
});

it('a follower ignores the report of a dropped message', () => {
  expect(new Member(bootstrapRecords()).command({ type: 'unreachable', peer: 'b' }).messages).toEqual([]);
});
