import { describe, expect, it } from 'vitest';
import { majority } from '../../../src/entries/quorum.ts';
import { accept, promise, type Acceptor } from '../../../src/paxos/single-decree/acceptor.ts';
import { isChosen, recordAccepted, type Acceptances } from '../../../src/paxos/single-decree/learner.ts';
import { valueToKeep } from '../../../src/paxos/single-decree/proposer.ts';
import { ballot, value } from './script.ts';

const [first, second, third] = [ballot(1, 'a'), ballot(1, 'b'), ballot(2, 'a')];
const fresh: Acceptor = { promised: null, accepted: null };

describe('an acceptor', () => {
  it('promises a ballot at or above its current promise', () => {
    expect(promise(fresh, second)).toEqual({ promised: second, accepted: null });
    expect(promise({ promised: second, accepted: null }, second)).toEqual({ promised: second, accepted: null });
  });

  it('refuses to promise a lower ballot, even of the same round', () => {
    expect(promise({ promised: second, accepted: null }, first)).toBeNull();
    expect(promise({ promised: third, accepted: null }, second)).toBeNull();
  });

  it('keeps its accepted value and ballot when it promises a higher ballot', () => {
    const accepted = { ballot: first, value: value(1) };
    expect(promise({ promised: first, accepted }, third)).toEqual({ promised: third, accepted });
  });

  it('accepts a ballot above its promise, and raises the promise to match', () => {
    const accepted = { ballot: second, value: value(1) };
    expect(accept({ promised: first, accepted: null }, accepted)).toEqual({ promised: second, accepted });
  });

  it('refuses to accept below its promise', () => {
    expect(accept({ promised: second, accepted: null }, { ballot: first, value: value(1) })).toBeNull();
  });
});

describe('a proposer', () => {
  it('may propose any value when no promise reports one', () => {
    expect(valueToKeep({ a: null, b: null })).toBeNull();
  });

  it('keeps the value of the highest ballot that promises report', () => {
    const promises = {
      a: { ballot: first, value: value(1) },
      b: { ballot: third, value: value(3) },
      c: { ballot: second, value: value(2) },
      d: null,
    };
    expect(valueToKeep(promises)).toEqual(value(3));
  });
});

describe('a learner', () => {
  const phase2 = majority(['a', 'b', 'c']);

  it('treats a value as chosen once a quorum accepts it in the same ballot', () => {
    const acceptances: Acceptances = {};
    recordAccepted(acceptances, 'a', first);
    expect(isChosen(acceptances, first, phase2)).toBe(false);
    recordAccepted(acceptances, 'b', first);
    expect(isChosen(acceptances, first, phase2)).toBe(true);
  });

  it('does not combine acceptances from different ballots', () => {
    const acceptances: Acceptances = {};
    recordAccepted(acceptances, 'a', first);
    recordAccepted(acceptances, 'b', third);
    expect([first, second, third].some((one) => isChosen(acceptances, one, phase2))).toBe(false);
  });

  it('ignores a late acceptance of a lower ballot', () => {
    const acceptances: Acceptances = { a: third };
    recordAccepted(acceptances, 'a', first);
    expect(acceptances).toEqual({ a: third });
  });
});
