import type { Case, Suite } from '../harness.ts';
import { casesOf, mean, quantile, sum } from '../membership/figures.ts';
import { SimulatedGroup } from '../membership/group.ts';
import {
  expectedPeriodsToDetect,
  measureLoss,
  expectedSuspicionRate,
  periodsToDetect,
  periodsToInfect,
  measureIdle,
} from '../membership/swim.ts';

/*
 * Simulations in virtual time: the SWIM paper's experiments compared with its formulas, and 1,000 members joining at
 * once.
 */

const SOURCE = 'the law of SWIM';

function runs<Run>(count: number, round: number, run: (seed: number) => Run): Run[] {
  return Array.from({ length: count }, (_, i) => run(1000 * round + i));
}

function bySize(size: number): Case[] {
  const what = `${size} members`;
  return [
    ...casesOf(what, SOURCE, (round) => mean(runs(400, round, (seed) => periodsToDetect(size, seed))), {
      'periods until a crash is first noticed': { unit: 'ratio', of: mean, published: expectedPeriodsToDetect(size) },
    }),
    ...casesOf(what, SOURCE, (round) => measureIdle(size, round), {
      'messages a member and period': {
        unit: 'ratio',
        of: (all) => mean(all.map((one) => one.messages)),
        published: 2,
      },
      'most periods between two pings': {
        unit: 'ratio',
        of: (all) => Math.max(...all.map((one) => one.longestGap)),
        published: 2 * size - 1,
      },
    }),
    ...casesOf(what, SOURCE, (round) => runs(40, round, (seed) => periodsToInfect(size, seed)), {
      'periods until half have some news': { unit: 'ratio', of: (all) => quantile(all.flat(2), 0.5) },
    }),
  ];
}

function byLoss(loss: number, helpers: number): Case[] {
  const simulate = (round: number) => runs(60, round, (seed) => measureLoss(loss, helpers, seed));
  return casesOf(`${100 * loss} % loss among 17, indirectProbes ${helpers}`, SOURCE, simulate, {
    'suspicions in 1000 pings': {
      unit: 'ratio',
      of: (all) => (1000 * sum(all.flat().map((one) => one.suspicions))) / sum(all.flat().map((one) => one.pings)),
      published: 1000 * expectedSuspicionRate(loss, helpers),
    },
    'members that never count as failed': { unit: 'ratio', of: (all) => mean(all.flat().map((one) => one.kept)) },
  });
}

/** A thousand members join at once through the same two seeds. */
function joinAtOnce(seed: number) {
  const size = 1000;
  const group = new SimulatedGroup(size, {}, seed, 0);
  while (!group.isComplete) group.run(1000);
  return { ms: group.now, bytes: group.bytes / (size / 100) };
}

const suite: Suite = () => [
  ...[8, 16, 24, 32, 40, 48, 56].flatMap(bySize),
  ...[0.05, 0.1].flatMap((loss) => [1, 3, 5].flatMap((helpers) => byLoss(loss, helpers))),
  ...casesOf('1000 join at once', SOURCE, joinAtOnce, {
    'until each knows all': { unit: 'ms', of: (all) => mean(all.map(({ ms }) => ms)) },
    'a member received by then': { unit: 'bytes', of: (all) => mean(all.map(({ bytes }) => bytes)) },
  }),
];

export default suite;
