import type { Suite } from '../harness.ts';
import { casesOf, mean, quantile, type Figure } from '../membership/figures.ts';
import {
  busiestBytes,
  detectionMs,
  SERF_BYTES,
  serfDetectionMs,
  serfSpreadMs,
  spreadMs,
  type Setting,
} from '../membership/serf.ts';

/* Compares simulated groups with default options against Serf's convergence simulator, at the same size and loss. */

const SIZES = [30, 100, 1000];

const settings = SIZES.flatMap((size): Setting[] => [
  { size, loss: 0, crashed: 0 },
  { size, loss: 0.1, crashed: 0 },
  { size, loss: 0.3, crashed: 0 },
  { size, loss: 0, crashed: 0.1 },
]);

const nameOf = ({ size, loss, crashed }: Setting): string =>
  `${size} members, ${100 * loss} % loss, ${100 * crashed} % crashed`;

/** Small groups run more often in a round. */
function runs(setting: Setting, round: number, run: typeof spreadMs): number[][] {
  return Array.from({ length: Math.ceil(2000 / setting.size) }, (_, i) => run(setting, 1000 * round + i));
}

/** Serf's curve gives the expected share of informed members over time, so the members of all runs are pooled. */
const spread = (setting: Setting, share: number): Figure<number[][]> => ({
  unit: 'ms',
  of: (rounds) => quantile(rounds.flat(2), share),
  published: serfSpreadMs(setting, share),
});

const suite: Suite = () => [
  ...settings.flatMap((setting) =>
    casesOf(nameOf(setting), 'serf', (round) => runs(setting, round, spreadMs), {
      'half have a broadcast': spread(setting, 0.5),
      '99 % have it': spread(setting, 0.99),
      '% that never get it': {
        unit: 'ratio',
        of: (rounds) => 100 * mean(rounds.flat(2).map((ms) => +(ms === Infinity))),
      },
    }),
  ),
  ...settings
    .filter(({ loss, crashed }) => loss <= 0.1 && crashed === 0)
    .flatMap((setting) =>
      casesOf(nameOf(setting), 'serf', (round) => runs(setting, round, detectionMs), {
        '99 % know of a crash': {
          unit: 'ms',
          of: (rounds) => mean(rounds.flat().map((run) => quantile(run, 0.99))),
          published: serfDetectionMs(setting, 0.99),
        },
      }),
    ),
  ...SIZES.flatMap((size) =>
    casesOf(`${size} members`, 'serf', (round) => busiestBytes(size, round), {
      'most traffic of a member in a second': { unit: 'bytes', of: mean, published: SERF_BYTES },
    }),
  ),
];

export default suite;
