import { describe, expect, it } from 'vitest';
import { twoPhaseCommit, type Vote } from '../../../../src/entries/transaction/commit.ts';
import { Machines } from './machines.ts';

/** Counts the messages and forced writes of one transaction. */
function costOf(votes: Readonly<Record<string, Vote>>): { answer: string; messages: number; forced: number } {
  const machines = new Machines(twoPhaseCommit(), 'c', votes);
  const participants = Object.keys(votes);
  machines.run('c', { type: 'commit', transaction: 't', attempt: 1, participants });
  return { answer: machines.answers.join(), messages: machines.sent.length, forced: machines.forced.size };
}

describe('the cost of two-phase commit with presumed abort', () => {
  it.each([2, 3, 5])('a commit takes 4n messages and 2n + 1 forced writes, n = %i', (n) => {
    const votes = Object.fromEntries(Array.from({ length: n }, (_, i) => [`p${i}`, 'yes' as const]));
    expect(costOf(votes)).toEqual({ answer: 'committed', messages: 4 * n, forced: 2 * n + 1 });
  });

  it('an abort takes 3 messages and a forced write per yes vote, and 2 messages per no vote', () => {
    expect(costOf({ a: 'yes', b: 'yes', d: 'no' })).toEqual({ answer: 'aborted', messages: 8, forced: 2 });
  });

  it('a read-only participant adds 2 messages', () => {
    const without = costOf({ a: 'yes', b: 'yes' });
    expect(costOf({ a: 'yes', b: 'yes', r: 'read-only' }).messages).toBe(without.messages + 2);
  });

  it('no decision record is written when all participants are read-only', () => {
    // Each participant records, only the first time, that it has voted read-only.
    expect(costOf({ a: 'read-only', b: 'read-only' })).toEqual({ answer: 'committed', messages: 4, forced: 2 });
  });

  it('a commit with a single participant takes one forced write and three messages', () => {
    expect(costOf({ a: 'yes' })).toEqual({ answer: 'committed', messages: 3, forced: 1 });
  });
});
