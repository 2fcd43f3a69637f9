import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { simulateHistory } from '../../../../bench/histories.ts';
import {
  checkLinearizability,
  keyValueModel,
  registerModel,
  type History,
  type KeyValueInput,
  type KeyValueOutput,
  type RegisterInput,
} from '../../../../src/entries/testing.ts';
import { budget } from '../../../support/budget.ts';
import { checkNaively, isValidOrder } from './naive.ts';
import { failed, ok, unknown } from './operations.ts';
import { withoutHints, kinds, corrupted } from './check-setup.ts';

const size = fc.record({
  seed: fc.nat(),
  callers: fc.integer({ min: 1, max: 4 }),
  operations: fc.integer({ min: 1, max: 7 }),
  unknown: fc.constantFrom(0, 0.2, 0.5),
});

describe.each(Object.entries(kinds))('checkLinearizability of a %s', (name, [kind, model]) => {
  it('finds a valid order for histories that are linearizable by construction', async () => {
    const times = name === 'queue of few values' ? 3 : 10; // repeated values make this model the hardest
    let undecided = 0;
    await fc.assert(
      fc.property(size, ({ unknown, operations, ...drawn }) => {
        const history = simulateHistory({ ...kind, ...drawn, unknown: unknown / 5, operations: operations * times });
        const result = checkLinearizability(history, model, { maxSteps: 100_000 });
        expect(result.verdict).not.toBe('violation');
        if (result.verdict !== 'ok') return void undecided++;
        for (const order of result.orders.values()) expect(isValidOrder(history, model, order)).toBe(true);
        const placed = new Set([...result.orders.values()].flat());
        for (const [i, { outcome }] of history.entries()) if (outcome === 'ok') expect(placed.has(i)).toBe(true);
      }),
      { numRuns: budget(12, 100) },
    );
    expect(undecided).toBeLessThan(budget(4, 10));
  });

  it('agrees with a brute-force search on the verdict and the longest valid prefix', async () => {
    let violations = 0;
    await fc.assert(
      fc.property(size, fc.nat(), fc.nat(), fc.boolean(), (drawn, from, to, plain) => {
        const history = corrupted(simulateHistory({ ...kind, ...drawn }), from, to);
        const naive = checkNaively(history, model);
        const result = checkLinearizability(history, plain ? withoutHints(model) : model);
        expect(result.verdict).toBe(naive.linearizable ? 'ok' : 'violation');
        if (result.verdict !== 'violation') return;
        violations++;
        const { prefix, culprit } = result;
        expect(isValidOrder(history, model, prefix)).toBe(true);
        const end = history[culprit]!.returnedAt ?? Infinity;
        const before = history.filter(({ outcome, returnedAt }) => outcome === 'ok' && returnedAt < end);
        expect(before.length).toBe(naive.returned);
        for (const operation of before) expect(prefix).toContain(history.indexOf(operation));
        expect(prefix).not.toContain(culprit);
      }),
      { numRuns: budget(40, 2000) },
    );
    expect(violations).toBeGreaterThan(budget(0, 30));
  });
});

const read = { op: 'read' } as const;
const write = (value: unknown): RegisterInput => ({ op: 'write', value });

/**
 * A history that is expensive to refute: concurrent writes of distinct values, then a read of a value that was never
 * written.
 */
function hardHistory(key: string, writes: number): History<KeyValueInput, KeyValueOutput> {
  const puts = Array.from({ length: writes }, (_, i) =>
    ok<KeyValueInput, KeyValueOutput>(i, [i / 1000, 50], { op: 'put', key, value: i }, undefined),
  );
  return [...puts, ok(writes, [60, 61], { op: 'get', key }, { found: true, value: 'never written' })];
}

describe('checkLinearizability', () => {
  it("reports a violation's longest prefix, offending operation and preceding state", () => {
    const history = [
      ok(1, [0, 2], write('a'), undefined),
      ok(2, [1, 5], write('b'), undefined),
      ok(3, [3, 4], read, 'b'),
      ok(3, [6, 7], read, 'a'),
      ok(1, [8, 9], read, 'b'),
    ];
    expect(checkLinearizability(history, registerModel())).toEqual({
      verdict: 'violation',
      steps: expect.any(Number),
      partition: '',
      operations: [0, 1, 2, 3, 4],
      prefix: [0, 1, 2],
      culprit: 3,
      state: '"b"',
    });
  });

  it('allows either order when one operation starts exactly as another returns', () => {
    const history = [ok(1, [0, 1], read, 'a'), ok(2, [1, 2], write('a'), undefined)];
    expect(checkLinearizability(history, registerModel()).verdict).toBe('ok');
    const apart = [ok(1, [0, 1], read, 'a'), ok(2, [1.001, 2], write('a'), undefined)];
    expect(checkLinearizability(apart, registerModel()).verdict).toBe('violation');
  });

  it('lets a write of unknown outcome happen at any time after its call, once, or never', () => {
    const open = unknown(1, 10, write('a'));
    const check = (...values: readonly unknown[]): string => {
      const reads = values.map((value, i) => ok(2, [20 + 10 * i, 25 + 10 * i], read, value));
      const result = checkLinearizability([open, ...reads], registerModel('before'));
      return result.verdict;
    };
    expect(check('before', 'before')).toBe('ok');
    expect(check('before', 'a', 'a')).toBe('ok');
    expect(check('a', 'before')).toBe('violation');
    const early = [ok(2, [1, 9], read, 'a'), open];
    expect(checkLinearizability(early, registerModel('before')).verdict).toBe('violation');
  });

  it('ignores timed-out reads and failed writes', () => {
    const history = [
      ok(1, [0, 1], write('a'), undefined),
      failed(2, [2, 3], write('b')),
      unknown(3, 2, read),
      ok(1, [4, 5], read, 'a'),
    ];
    const result = checkLinearizability(history, registerModel());
    expect(result).toMatchObject({ verdict: 'ok', orders: new Map([['', [0, 3]]]) });
    const seen = [...history, ok(1, [6, 7], read, 'b')];
    expect(checkLinearizability(seen, registerModel())).toMatchObject({ verdict: 'violation', culprit: 4 });
  });

  it('accepts an empty history and a history with no completed operation', () => {
    expect(checkLinearizability([], registerModel())).toEqual({ verdict: 'ok', steps: 0, orders: new Map() });
    expect(checkLinearizability([unknown(1, 0, write(1))], registerModel()).verdict).toBe('ok');
  });

  it('decides a history with 40 writes of unknown outcome without trying every subset', () => {
    const writes = Array.from({ length: 40 }, (_, i) => unknown(i, i, write(i % 2)));
    const reads = Array.from({ length: 20 }, (_, i) => ok(1000, [1000 + i, 1000.5 + i], read, i % 2));
    const result = checkLinearizability([...writes, ...reads], registerModel());
    expect(result.verdict).toBe('ok');
    const more = [...writes, ...reads, ok(1000, [2000, 2001], read, 2)];
    expect(checkLinearizability(more, registerModel())).toMatchObject({ verdict: 'violation', culprit: 60 });
  });

  it('deterministically returns `unknown` when `maxSteps` runs out', () => {
    const history = hardHistory('k', 30);
    const result = checkLinearizability(history, keyValueModel(), { maxSteps: 10_000 });
    expect(result).toMatchObject({ verdict: 'unknown', undecided: ['k'] });
    expect(result.steps).toBeGreaterThanOrEqual(10_000);
    expect(result.steps).toBeLessThan(10_010);
    expect(checkLinearizability(history, keyValueModel(), { maxSteps: 10_000 })).toEqual(result);
  });

  it('reports the keys left undecided when `maxSteps` runs out', () => {
    const history = [...'abcd'].map((key) => ok(1, [0, 1], { op: 'delete', key } as const, undefined));
    expect(checkLinearizability(history, keyValueModel(), { maxSteps: 2 })).toEqual({
      verdict: 'unknown',
      steps: 2,
      undecided: ['c', 'd'],
    });
  });

  it('returns `ok` when the search finishes in exactly `maxSteps` steps', () => {
    const history = [1, 2, 3].map((value) => ok(value, [0, 1], write(value), undefined));
    expect(checkLinearizability(history, registerModel(), { maxSteps: 3 }).verdict).toBe('ok');
  });

  it('distinguishes calls that differ only in the Date that they return', () => {
    const history = [2, 1, 0].map((time, at) => ok(at, [0, 1 + at], 'tick', new Date(time)));
    const result = checkLinearizability<number, string, Date>(history, {
      init: () => 0,
      step: (time, _, output) => (output?.getTime() === time ? time + 1 : null),
      key: (time) => time,
    });
    expect(result).toMatchObject({ verdict: 'ok', orders: new Map([['', [2, 1, 0]]]) });
  });

  it('rejects a `get` whose `found` is not a boolean', () => {
    const get = ok(1, [0, 1], { op: 'get', key: 'k' } as const, { found: 0 as never });
    expect(() => checkLinearizability([get], keyValueModel())).toThrow('history[0].output');
  });

  it('returns `unknown` when `maxMemoryBytes` is exceeded', () => {
    const result = checkLinearizability(hardHistory('k', 30), keyValueModel(), { maxMemoryBytes: 1_000_000 });
    expect(result).toMatchObject({ verdict: 'unknown', undecided: ['k'] });
    expect(result.steps).toBeLessThan(200_000);
  });

  it('finds a violation on one key even if another key is too expensive to decide', () => {
    const easy = [
      ok<KeyValueInput, KeyValueOutput>(1, [0, 1], { op: 'put', key: 'b', value: 1 }, undefined),
      ok<KeyValueInput, KeyValueOutput>(1, [2, 3], { op: 'get', key: 'b' }, { found: false }),
    ];
    const result = checkLinearizability([...hardHistory('a', 30), ...easy], keyValueModel());
    expect(result).toMatchObject({ verdict: 'violation', partition: 'b', culprit: 32 });
    expect(result.steps).toBeLessThan(2000);
    // Refuting key b takes several rounds, and both keys get a share of each round.
    const middling = checkLinearizability([...hardHistory('a', 30), ...hardHistory('b', 8)], keyValueModel());
    expect(middling).toMatchObject({ verdict: 'violation', partition: 'b' });
    expect(middling.steps).toBeGreaterThan(3000);
    expect(middling.steps).toBeLessThan(30_000);
  });

  it.each([
    [{ maxSteps: 0 }, 'maxSteps'],
    [{ maxMemoryBytes: -1 }, 'maxMemoryBytes'],
  ])('refuses the options %j', (options, name) => {
    expect(() => checkLinearizability([], registerModel(), options)).toThrow(name);
  });

  it.each([
    [ok(1, [2, 1], read, null), 'history[0].returnedAt'],
    [ok(1, [0, null as never], read, null), 'history[0].returnedAt'],
    [ok(1, [NaN, 1], read, null), 'history[0].calledAt'],
    [ok(1, [0, Infinity], read, null), 'history[0].returnedAt'],
  ])('rejects invalid call and return times', (operation, name) => {
    expect(() => checkLinearizability([operation], registerModel())).toThrow(name);
  });
});
