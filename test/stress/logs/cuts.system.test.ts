import { describe, expect } from 'vitest';
import { seededRandom } from 'quorate/core';
import { budget, FIRST_SEED } from '../../support/budget.ts';
import { LIGHT_LOAD } from './scenarios.ts';
import { SUBJECTS, type Subject } from './subjects.ts';

/** A direction between two members, by their position. Member 0 is the first leader. */
type Direction = readonly [from: number, to: number];

const range = (length: number): number[] => [...Array(length).keys()];

function directionsOf(size: number): Direction[] {
  return range(size).flatMap((from) => range(size).flatMap((to): Direction[] => (from === to ? [] : [[from, to]])));
}

function leavesMajority(size: number, cut: readonly Direction[]): boolean {
  const canTalk = (a: number, b: number) => a === b || !cut.some((pair) => pair.includes(a) && pair.includes(b));
  return range(size).some((member) => range(size).filter((other) => canTalk(member, other)).length > size / 2);
}

/** Cuts an idle cluster, in which all logs are up to date. Returns the errors of proposals once it has recovered. */
async function errorsUnder({ open, protocols }: Subject, ids: string, cut: readonly Direction[]): Promise<string[]> {
  await using cluster = await open({ ids, roundTripMs: 20, seed: FIRST_SEED });
  const { byRole } = cluster;
  for (const [from, to] of cut) cluster.network.cuts.add(`${byRole[from]}>${byRole[to]}`);
  // Zab's election prefers the same candidates in each round, so it needs more rounds to find one that can lead.
  await cluster.clock.run(protocols.includes('Zab') && byRole.length > 3 ? 60_000 : 15_000);
  return (await cluster.run(LIGHT_LOAD, 5000)).errors;
}

const titled = (cut: readonly Direction[]) => [cut.map((pair) => pair.join('>')).join(' '), cut] as const;

const cutsOfThree = range(64)
  .map((bits) => directionsOf(3).filter((_, bit) => (bits >> bit) & 1))
  .filter((cut) => leavesMajority(3, cut));

const random = seededRandom(FIRST_SEED);
const cutsOfFive = range(budget(20, 200))
  .map(() => directionsOf(5).filter(() => random() < 0.4))
  .filter((cut) => leavesMajority(5, cut));

describe.each(SUBJECTS)(
  '%s commits commands during a lasting network partition that leaves a majority',
  (_, subject) => {
    const { it } = subject;
    it.each(cutsOfThree.map(titled))('of three members: %s', async (_, cut) => {
      expect(await errorsUnder(subject, 'abc', cut)).toEqual([]);
    });

    it.each(cutsOfFive.map(titled))('of five members: %s', async (_, cut) => {
      expect(await errorsUnder(subject, 'abcde', cut)).toEqual([]);
    });
  },
);
