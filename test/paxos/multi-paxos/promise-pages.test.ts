import { expect, it } from 'vitest';
import type { LogEntry } from '../../../src/entries/paxos/core.ts';
import { multiPaxosCodec } from '../../../src/paxos/multi-paxos/message-codec.ts';
import { bootstrapRecords, Member } from './script.ts';

/** An acceptor with `count` entries from a leader that has gone silent. */
function acceptor(count: number, bytes: number, chosenIndex = 0, proposer = 'b'): Member {
  const ballot = { round: 1, proposer };
  const data = new Uint8Array(bytes);
  const entries = Array.from({ length: count }, (_, i): LogEntry => ({ type: 'command', index: i + 1, ballot, data }));
  const member = new Member(bootstrapRecords(), {
    maxAcceptBytes: 20_000,
    maxOpenBytes: 2_000_000,
    stalledWriteMs: 60_000,
  });
  return member.receive(proposer, { type: 'accept', ballot, entries, chosenIndex, round: 0 }).at(1000);
}

function answers(member: Member, from: number, round = 5): boolean {
  const { messages } = member.receive('c', { type: 'prepare', ballot: { round, proposer: 'c' }, from });
  return messages.some(({ message }) => message.type === 'promised');
}

const pagesOf = (member: Member, round = 5): number[] => [1, 2, 3, 4, 5].filter((from) => answers(member, from, round));

it('an acceptor resends a large page of votes with exponential backoff', () => {
  const member = acceptor(1, 10_000);
  expect([...Array(80).keys()].filter(() => answers(member, 1))).toEqual([0, 10, 30, 70]);
});

it("an acceptor resends a large page of votes immediately when the candidate's size limit changes", () => {
  const member = acceptor(2, 5000);
  answers(member, 1);
  expect(answers(member.command({ type: 'limit', peer: 'c', maxBytes: 6000 }), 1)).toBe(true);
});

it.each([1, 128])('a page of small votes fits into a message when ids have %i characters', (length) => {
  const member = acceptor(500, 1, 0, 'b'.repeat(length));
  answers(member, 1);
  expect(multiPaxosCodec().encode(member.messages[0]!.message).length).toBeLessThan(22_000);
});

it('a voter stops answering a candidate that is far behind, and campaigns at once', () => {
  const member = acceptor(5, 600_000, 5);
  expect(pagesOf(member)).toEqual([1, 2]);
  expect(member.at(1000).state.role).toBe('candidate');
});

it('a voter whose own campaign failed answers a candidate that is at most `maxOpenBytes` behind, in any ballot', () => {
  const member = acceptor(5, 600_000, 5);
  pagesOf(member);
  expect(pagesOf(member.campaign(), 7)).toEqual([1, 2, 3, 4]);
  expect([answers(member, 1, 9), answers(member, 5, 9)]).toEqual([false, true]);
});

it('a voter reports all entries that are not known to be chosen, whatever their size', () => {
  expect(pagesOf(acceptor(5, 600_000))).toEqual([1, 2, 3, 4, 5]);
});

it('a voter answers its own leader, however far behind', () => {
  expect(pagesOf(acceptor(5, 600_000, 5, 'c'))).toEqual([1, 2, 3, 4, 5]);
});

it.each([2, 3])('a voter with %i entries does not campaign once it has sent all the chosen ones', (count) => {
  const member = acceptor(count, 600_000, 2);
  expect(pagesOf(member)).toEqual([1, 2, 3, 4, 5]);
  expect(member.at(1000).state.role).toBe('follower');
});

it('a voter with a long log ignores only a candidate that lacks very many entries', () => {
  const member = acceptor(40_000, 0, 40_000);
  expect([answers(member, 1), answers(member, 39_999)]).toEqual([false, true]);
});

it('an acceptor waits longer before resending a larger page, and counts its bytes only once', () => {
  const member = acceptor(5, 600_000, 5);
  expect([...Array(80).keys()].filter(() => answers(member, 1))).toEqual([0, 20, 60]);
});

it('an acceptor restarts its backoff with each page, and ignores requests for earlier pages', () => {
  const member = acceptor(2, 30_000);
  const repeatsOf = (from: number) => [...Array(15).keys()].filter(() => answers(member, from));
  expect([1, 2, 1].map(repeatsOf)).toEqual([[0, 10], [0, 10], []]);
});

it('an acceptor resends a small page of votes on every request', () => {
  const member = acceptor(1, 10);
  expect([answers(member, 1), answers(member, 1)]).toEqual([true, true]);
});
