import { expect, it } from 'vitest';
import { InvalidOptionError } from '../../../../src/entries/core.ts';
import { nemesis, simulate, type Conditions, type NemesisWeights } from '../../../../src/entries/testing.ts';
import { Probes } from './probe.ts';

const INVALID_DURATIONS = ['5', NaN, -5, Infinity] as readonly unknown[] as readonly number[];

it.each(INVALID_DURATIONS)('a simulation refuses to run for %o', (ms) => {
  const { simulation } = new Probes();
  expect(() => simulation.run(ms)).toThrow(InvalidOptionError);
  simulation.run(5);
  expect(simulation.now).toBe(5);
});

it('`after` rejects a NaN delay without affecting other timers', () => {
  const { simulation } = new Probes();
  let done = 0;
  simulation.after(5, () => done++);
  expect(() => simulation.after(NaN, () => {})).toThrow('ms is NaN; it must be a number of milliseconds');
  simulation.run(5);
  expect(done).toBe(1);
});

it("a negative delay does not move the simulation's time backwards", () => {
  const { simulation } = new Probes();
  const times: number[] = [];
  simulation.run(10);
  simulation.after(-5, () => times.push(simulation.now));
  simulation.run(1);
  expect(times).toEqual([10]);
});

it.each([
  [{ latencyMs: 5 }, 'conditions.latencyMs is 5; it must be a minimum and a maximum in milliseconds, such as [1, 10]'],
  [{ diskMs: [5, 1] }, 'conditions.diskMs'],
  [{ diskMs: [-1, 1] }, 'conditions.diskMs'],
  [{ diskMs: [1, Infinity] }, 'conditions.diskMs'],
  [{ delayMs: [0, NaN] }, 'conditions.delayMs'],
  [{ loss: '0.1' }, 'conditions.loss is "0.1"; it must be a number from 0 to 1'],
  [{ duplication: 2 }, 'conditions.duplication'],
  [{ clockDrift: 1 }, 'conditions.clockDrift is 1; it must be a number from 0 to 0.99'],
] as [Partial<Conditions>, string][])('a simulation refuses the conditions %o', (conditions, message) => {
  expect(() => new Probes({ conditions }, conditions)).toThrow(message);
});

it.each([
  [{ cutEveryMs: 0 }, 'weights.cutEveryMs is 0; it must be a number from 0.001 to Infinity'],
  [{ crashEveryMs: NaN }, 'weights.crashEveryMs'],
  [{ downMs: 5 }, 'weights.downMs is 5; it must be a minimum and a maximum'],
] as [Partial<NemesisWeights>, string][])('nemesis rejects the invalid weights %o', (weights, message) => {
  expect(() => nemesis({ seed: 1, nodes: ['a'], durationMs: 1000, weights })).toThrow(message);
});

it('nemesis treats an undefined weight as omitted', () => {
  const options = { seed: 1, nodes: ['a', 'b'], durationMs: 5000 };
  const weights = { cutEveryMs: undefined } as unknown as Partial<NemesisWeights>;
  expect(nemesis({ ...options, weights })).toEqual(nemesis(options));
});

it.each([
  [[], 'nodes is an array; it must be a list of at least one node id'],
  ['abc', 'nodes is "abc"; it must be a list of node ids'],
] as [string[], string][])('simulate refuses the nodes %o', (nodes, message) => {
  expect(() => simulate({ nodes }, () => expect.fail('it began'))).toThrow(message);
});
