import { describe, expect, it } from 'vitest';
import { seededRandom } from '../../../../src/entries/core.js';
import { isCoordinate } from '../../../../src/replication/membership/coordinates/coordinate.js';
import { NetworkPosition } from '../../../../src/replication/membership/coordinates/position.js';
import { budget, FIRST_SEED, isThorough } from '../../../support/budget.js';
import { settle } from './position-setup.js';

const centre = (all: readonly NetworkPosition[]): number => {
  const sums = Array.from({ length: 8 }, (_, i) => all.reduce((sum, { coordinate }) => sum + coordinate[i]!, 0));
  return Math.sqrt(sums.reduce((sum, each) => sum + (each / all.length) ** 2, 0));
};

describe('positions on a map of delays', () => {
  it.runIf(isThorough)('stay where they are together, and as good', () => {
    const before = settle(40, 300, 4);
    const { median, all } = settle(40, 5000, 4, before.all);
    expect(median).toBeLessThan(0.15);
    expect(centre(all)).toBeLessThan(20);
  });

  it.each<[string, unknown, number]>([
    ['a round trip that is not a number', far(), NaN],
    ['a negative round trip', far(), -1],
    ['a round trip of more than ten seconds', far(), 10_001],
    ['a place that is not a number', far({ 0: NaN }), 10],
    ['a place that is endlessly far away', far({ 3: Infinity }), 10],
    ['a place beyond the earth', far({ 3: 20_001 }), 10],
    ['a height below all', far({ 8: 0 }), 10],
    ['a negative error', far({ 10: -1 }), 10],
    ['too few numbers', far().slice(1), 10],
    ['something else', 'there', 10],
  ])('ignore %s', (_what, coordinate, roundTripMs) => {
    const position = new NetworkPosition(seededRandom(1));
    const before = position.coordinate;
    expect(position.measured('liar', roundTripMs, coordinate)).toBe(false);
    expect(position.coordinate).toEqual(before);
  });

  it('can be told to others, whatever one of them claims within the limits', () => {
    const random = seededRandom(FIRST_SEED);
    const position = new NetworkPosition(random);
    const any = (most: number): number => (random() < 0.3 ? most : (random() - 0.5) * 2 * most);
    for (let i = 0; i < budget(500, 20_000); i++) {
      const place = Array.from({ length: 8 }, () => any(20_000));
      const lie = [...place, Math.max(0.01, any(20_000)), any(20_000), random() * 1.5];
      position.measured(`${i % 9}`, random() < 0.1 ? 0 : random() * 10_000, lie);
      expect(isCoordinate(position.coordinate), `seed ${FIRST_SEED}`).toBe(true);
    }
  });

  it('count the median of three round trips, so one late answer moves nobody', () => {
    const [steady, disturbed] = [1, 1].map((seed) => new NetworkPosition(seededRandom(seed)));
    for (let i = 0; i < 30; i++) {
      steady!.measured('b', 10, far());
      disturbed!.measured('b', i === 20 ? 9000 : 10, far());
    }
    expect(disturbed!.coordinate).toEqual(steady!.coordinate);
  });
});

/** A place ten milliseconds away from the origin, with some numbers replaced. */
function far(changes: Readonly<Record<number, number>> = {}): number[] {
  return Object.assign([10, 0, 0, 0, 0, 0, 0, 0, 0.01, 0, 0.5], changes);
}
