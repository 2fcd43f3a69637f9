import { describe, expect, it } from 'vitest';
import { seededRandom } from '../../../../src/entries/core.ts';
import { isCoordinate } from '../../../../src/replication/membership/coordinates/coordinate.ts';
import { NetworkPosition } from '../../../../src/replication/membership/coordinates/position.ts';
import { budget, FIRST_SEED, isThorough } from '../../../support/budget.ts';
import { settle } from './position-setup.ts';

const centre = (all: readonly NetworkPosition[]): number => {
  const sums = Array.from({ length: 8 }, (_, i) => all.reduce((sum, { coordinate }) => sum + coordinate[i]!, 0));
  return Math.sqrt(sums.reduce((sum, each) => sum + (each / all.length) ** 2, 0));
};

describe('NetworkPosition', () => {
  it.runIf(isThorough)('does not drift or lose accuracy over 5000 more measurements', () => {
    const before = settle(40, 300, 4);
    const { median, all } = settle(40, 5000, 4, before.all);
    expect(median).toBeLessThan(0.15);
    expect(centre(all)).toBeLessThan(20);
  });

  it.each<[string, unknown, number]>([
    ['a round trip that is not a number', far(), NaN],
    ['a negative round trip', far(), -1],
    ['a round trip of more than ten seconds', far(), 10_001],
    ['a coordinate with NaN', far({ 0: NaN }), 10],
    ['an infinite coordinate', far({ 3: Infinity }), 10],
    ['a coordinate out of range', far({ 3: 20_001 }), 10],
    ['a height below the minimum', far({ 8: 0 }), 10],
    ['a negative error', far({ 10: -1 }), 10],
    ['a coordinate with too few numbers', far().slice(1), 10],
    ['a coordinate that is not an array', 'there', 10],
  ])('ignores %s', (_what, coordinate, roundTripMs) => {
    const position = new NetworkPosition(seededRandom(1));
    const before = position.coordinate;
    expect(position.observe('liar', roundTripMs, coordinate)).toBe(false);
    expect(position.coordinate).toEqual(before);
  });

  it('keeps its coordinate valid whatever in-range values peers report', () => {
    const random = seededRandom(FIRST_SEED);
    const position = new NetworkPosition(random);
    const any = (most: number): number => (random() < 0.3 ? most : (random() - 0.5) * 2 * most);
    for (let i = 0; i < budget(500, 20_000); i++) {
      const place = Array.from({ length: 8 }, () => any(20_000));
      const lie = [...place, Math.max(0.01, any(20_000)), any(20_000), random() * 1.5];
      position.observe(`${i % 9}`, random() < 0.1 ? 0 : random() * 10_000, lie);
      expect(isCoordinate(position.coordinate), `seed ${FIRST_SEED}`).toBe(true);
    }
  });

  it('uses the median of three round trips, so one slow reply has no effect', () => {
    const [steady, disturbed] = [1, 1].map((seed) => new NetworkPosition(seededRandom(seed)));
    for (let i = 0; i < 30; i++) {
      steady!.observe('b', 10, far());
      disturbed!.observe('b', i === 20 ? 9000 : 10, far());
    }
    expect(disturbed!.coordinate).toEqual(steady!.coordinate);
  });
});

/** Returns a coordinate ten milliseconds from the origin, with some components replaced. */
function far(changes: Readonly<Record<number, number>> = {}): number[] {
  return Object.assign([10, 0, 0, 0, 0, 0, 0, 0, 0.01, 0, 0.5], changes);
}
