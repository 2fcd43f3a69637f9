import { describe, expect, it } from 'vitest';
import { fastPaxos } from '../../../../src/entries/quorum.js';
import { acceptFast, fastValueToKeep } from '../../../../src/replication/paxos/fast-paxos/rules.js';
import { ballot, value } from '../single-decree/script.js';

const members = ['a', 'b', 'c', 'd', 'e'];
const { fast } = fastPaxos(members); // four of five
const inFastRound = (byte: number) => ({ ballot: null, value: value(byte) });

describe('an acceptor of Fast Paxos', () => {
  const first = { promised: null, accepted: inFastRound(1) };

  it('accepts the first value of the fast round, again if it comes again, and no other', () => {
    expect(acceptFast({ promised: null, accepted: null }, inFastRound(1))).toEqual(first);
    expect(acceptFast(first, inFastRound(1))).toEqual(first);
    expect(acceptFast(first, inFastRound(2))).toBeNull();
  });

  it('accepts another value in a ballot, and nothing of the fast round then', () => {
    const accepted = { ballot: ballot(1, 'a'), value: value(2) };
    expect(acceptFast(first, accepted)).toEqual({ promised: accepted.ballot, accepted });
    expect(acceptFast({ promised: ballot(1, 'a'), accepted: null }, inFastRound(1))).toBeNull();
  });
});

describe('a coordinator of Fast Paxos', () => {
  it('keeps the value that a fast quorum may have accepted, whoever is heard first', () => {
    const promises = { a: inFastRound(2), b: inFastRound(1), c: inFastRound(1) };
    expect(fastValueToKeep(promises, members, fast)).toEqual(value(1));
  });

  it('is free when no value can have a fast quorum', () => {
    const promises = { a: inFastRound(2), b: inFastRound(1), c: null };
    expect(fastValueToKeep(promises, members, fast)).toBeNull();
    expect(fastValueToKeep({ a: null, b: null, c: null }, members, fast)).toBeNull();
  });

  it('keeps the value of a ballot before those of the fast round', () => {
    const promises = { a: inFastRound(1), b: inFastRound(1), c: { ballot: ballot(1, 'a'), value: value(3) } };
    expect(fastValueToKeep(promises, members, fast)).toEqual(value(3));
  });
});
