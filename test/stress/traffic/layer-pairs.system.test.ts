import { describe, it } from 'vitest';
import { budget } from '../../support/budget.ts';
import { LAYER_NAMES, mayNest, stackClient } from './balancer-clients.ts';
import { expectToShedLoad, expectToSurvive, Fleet, sampleOf, SCALES } from './fleet.ts';
import { FAULTS } from './harness.ts';

const pairs = LAYER_NAMES.flatMap((outer) =>
  LAYER_NAMES.filter((inner) => inner !== outer).map((inner) => [outer, inner]),
).filter(mayNest);
const scales = SCALES.filter(({ size }) => size <= budget(10, Infinity));

for (const [i, layers] of pairs.entries()) {
  // Only `ConnectionLimits` sheds load, so it joins each pair, at a position that varies.
  const limited = layers.includes('ConnectionLimits')
    ? [layers]
    : [0, 1, 2].map((at) => layers.toSpliced(at, 0, 'ConnectionLimits')).filter(mayNest);

  for (const [j, scale] of sampleOf(scales, i).entries()) {
    describe(`${layers.join(' around ')}, with ${scale.size} servers and calls of ${scale.latencyMs} ms`, () => {
      const isLarge = scale.size > 10;

      it.each(isLarge ? [FAULTS[(i + j) % FAULTS.length]!] : sampleOf(FAULTS, i >> 1))(
        'keeps working during the fault "%s", and recovers',
        async (fault) => {
          const fleet = new Fleet(scale);
          await expectToSurvive(fleet, stackClient(fleet, { layers }), fault);
        },
      );

      it.each(isLarge ? [2] : sampleOf([2, 10], i >> 2))(
        'maintains throughput when the load is %i times its capacity',
        async (factor) => {
          const fleet = new Fleet(scale);
          await expectToShedLoad(
            fleet,
            stackClient(fleet, { layers: limited[(i + j) % limited.length]! }).call,
            factor,
          );
        },
      );
    });
  }
}
