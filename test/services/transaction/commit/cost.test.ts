import { describe, expect, it } from 'vitest';
import { twoPhaseCommit, type Vote } from '../../../../src/entries/transaction/commit.js';
import { Machines } from './machines.js';

/** What one transaction costs: messages and forced writes. */
function costOf(votes: Readonly<Record<string, Vote>>): { answer: string; messages: number; forced: number } {
  const machines = new Machines(twoPhaseCommit(), 'c', votes);
  const participants = Object.keys(votes);
  machines.run('c', { type: 'commit', transaction: 't', attempt: 1, participants });
  return { answer: machines.answers.join(), messages: machines.sent.length, forced: machines.forced.size };
}

describe('a transaction of two-phase commit with presumed abort takes', () => {
  it.each([2, 3, 5])('4n messages and 2n + 1 forced writes to commit, n = %i', (n) => {
    const votes = Object.fromEntries(Array.from({ length: n }, (_, i) => [`p${i}`, 'yes' as const]));
    expect(costOf(votes)).toEqual({ answer: 'committed', messages: 4 * n, forced: 2 * n + 1 });
  });

  it('3n messages and n forced writes to abort when n have prepared, and 2 messages for the one that votes no', () => {
    expect(costOf({ a: 'yes', b: 'yes', d: 'no' })).toEqual({ answer: 'aborted', messages: 8, forced: 2 });
  });

  it('2 messages for a participant that only reads', () => {
    const without = costOf({ a: 'yes', b: 'yes' });
    expect(costOf({ a: 'yes', b: 'yes', r: 'read-only' }).messages).toBe(without.messages + 2);
  });

  it('no decision record when all have only read', () => {
    // Each notes once in its life that it votes read-only.
    expect(costOf({ a: 'read-only', b: 'read-only' })).toEqual({ answer: 'committed', messages: 4, forced: 2 });
  });

  it('one forced write, and two messages until the answer, with one participant', () => {
    expect(costOf({ a: 'yes' })).toEqual({ answer: 'committed', messages: 3, forced: 1 });
  });
});
