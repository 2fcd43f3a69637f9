import { describe, expect, it } from 'vitest';
import { fastPaxos } from '../../../src/entries/quorum.ts';
import { acceptFast, fastValueToKeep } from '../../../src/paxos/fast-paxos/rules.ts';
import { ballot, value } from '../single-decree/script.ts';

const members = ['a', 'b', 'c', 'd', 'e'];
const { fast } = fastPaxos(members); // four of five
const inFastRound = (byte: number) => ({ ballot: null, value: value(byte) });

describe('Fast Paxos acceptor', () => {
  const first = { promised: null, accepted: inFastRound(1) };

  it('accepts the first fast-round value and its duplicates, but no other value', () => {
    expect(acceptFast({ promised: null, accepted: null }, inFastRound(1))).toEqual(first);
    expect(acceptFast(first, inFastRound(1))).toEqual(first);
    expect(acceptFast(first, inFastRound(2))).toBeNull();
  });

  it('accepts a different value in a classic ballot, and no fast-round value after a promise', () => {
    const accepted = { ballot: ballot(1, 'a'), value: value(2) };
    expect(acceptFast(first, accepted)).toEqual({ promised: accepted.ballot, accepted });
    expect(acceptFast({ promised: ballot(1, 'a'), accepted: null }, inFastRound(1))).toBeNull();
  });
});

describe('Fast Paxos coordinator', () => {
  it('keeps the value that a fast quorum may have accepted, regardless of promise order', () => {
    const promises = { a: inFastRound(2), b: inFastRound(1), c: inFastRound(1) };
    expect(fastValueToKeep(promises, members, fast)).toEqual(value(1));
  });

  it('may propose any value when no value can have a fast quorum', () => {
    const promises = { a: inFastRound(2), b: inFastRound(1), c: null };
    expect(fastValueToKeep(promises, members, fast)).toBeNull();
    expect(fastValueToKeep({ a: null, b: null, c: null }, members, fast)).toBeNull();
  });

  it('prefers a value from a classic ballot to fast-round values', () => {
    const promises = { a: inFastRound(1), b: inFastRound(1), c: { ballot: ballot(1, 'a'), value: value(3) } };
    expect(fastValueToKeep(promises, members, fast)).toEqual(value(3));
  });
});
