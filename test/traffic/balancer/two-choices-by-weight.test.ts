import { expect, it } from 'vitest';
import { PowerOfTwoChoices, type Balancer } from '../../../src/entries/balancer.ts';
import { seededRandom } from '../../../src/entries/core.ts';
import { TwoChoicesByWeight } from '../../../src/traffic/balancer/power-of-two-choices.ts';
import { balancerSuite } from './balancer-suite.ts';
import { noise } from './two-choices.ts';

balancerSuite('TwoChoicesByWeight', {
  make(nodes, random) {
    return new TwoChoicesByWeight(nodes, random);
  },
  context: () => undefined,
  weighted: true,
  lag: noise,
});

it('TwoChoicesByWeight matches PowerOfTwoChoices while eligible nodes have equal weights', () => {
  const nodes = Object.entries({ a: 2, b: 2, c: 2, draining: 0, down: 5 });
  const picks = (balancer: Balancer): string[] => {
    balancer.setAvailable('down', false);
    return Array.from({ length: 200 }, () => balancer.pick().node);
  };
  const plain = picks(new PowerOfTwoChoices(nodes, { random: seededRandom(1) }));
  expect(picks(new TwoChoicesByWeight(nodes, seededRandom(1)))).toEqual(plain);
});

it('TwoChoicesByWeight draws by weight as soon as the weights differ', () => {
  const balancer = new TwoChoicesByWeight(['a', 'b'], () => 0);
  balancer.pick().done();
  balancer.add('b', 3);
  expect(balancer.pick().node).toBe('a'); // a uniform draw would pick the heavier node
});
