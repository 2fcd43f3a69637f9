import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { simulateHistory } from '../../../../bench/histories.ts';
import { casRegister, keyValue, lock, queue, type HistoryWorkload } from '../../../../bench/subjects.ts';
import {
  casRegisterModel,
  checkLinearizability,
  keyValueModel,
  lockModel,
  queueModel,
  type History,
  type SequentialModel,
} from '../../../../src/entries/testing.ts';
import { budget } from '../../../support/budget.ts';
import { withoutHints, kinds, corrupted } from './check-setup.ts';

const longer = fc.record({
  seed: fc.nat(),
  callers: fc.integer({ min: 1, max: 8 }),
  operations: fc.integer({ min: 8, max: 60 }),
  unknown: fc.constantFrom(0, 0.02, 0.1, 0.3),
});

const swaps = fc.array(fc.tuple(fc.nat(), fc.nat()), { maxLength: 3 });

/** Rounds times outwards to integers, so that many timestamps coincide. */
function rounded(history: History<unknown, unknown>): History<unknown, unknown> {
  return history.map((one) => {
    const calledAt = Math.floor(one.calledAt);
    return one.outcome === 'unknown'
      ? { ...one, calledAt }
      : { ...one, calledAt, returnedAt: Math.ceil(one.returnedAt) };
  });
}

describe.each(Object.entries(kinds))('checkLinearizability of a %s', (name, [kind, model]) => {
  it('agrees with an unoptimized search on longer histories', async () => {
    let violations = 0;
    await fc.assert(
      fc.property(longer, swaps, fc.boolean(), (drawn, outputs, isRounded) => {
        const simulated = simulateHistory({ ...kind, ...drawn });
        const right = isRounded ? rounded(simulated) : simulated;
        const history = outputs.reduce<History<unknown, unknown>>((one, [from, to]) => corrupted(one, from, to), right);
        const plain = checkLinearizability(history, withoutHints(model), { maxSteps: budget(3000, 20_000) });
        const result = checkLinearizability(history, model, { maxSteps: budget(3000, 20_000) });
        if (plain.verdict === 'unknown' || result.verdict === 'unknown') return;
        expect(result.verdict).toBe(plain.verdict);
        if (result.verdict !== 'violation' || plain.verdict !== 'violation') return;
        violations++;
        if (name === 'queue of few values') return; // finding the first culprit may take too long
        expect(history[result.culprit]!.returnedAt).toBe(history[plain.culprit]!.returnedAt);
      }),
      { numRuns: budget(15, 300) },
    );
    expect(violations).toBeGreaterThan(budget(0, 30));
  });
});

describe.each([
  ['compare-and-set register', casRegister, casRegisterModel()],
  ['key-value map', keyValue(1), keyValueModel()],
  ['queue', queue, queueModel()],
  ['lock', lock, lockModel()],
] as unknown as [string, HistoryWorkload<unknown, unknown>, SequentialModel<unknown, unknown, unknown>][])(
  'a history of 100 operations on a %s',
  (_name, kind, model) => {
    const histories = Array.from({ length: budget(6, 40) }, (_, seed) =>
      simulateHistory({ ...kind, seed, callers: 10, operations: 100, unknown: 0.02 }),
    );

    it('is found linearizable in under 100 steps per operation with ten concurrent callers', () => {
      const results = histories.map((history) => checkLinearizability(history, model));
      expect(new Set(results.map(({ verdict }) => verdict))).toEqual(new Set(['ok']));
      expect(results.reduce((sum, { steps }) => sum + steps, 0)).toBeLessThan(histories.length * 100 * 100);
    });

    it('is decided well within the default step budget when corrupted', () => {
      const results = histories.map((history, i) =>
        checkLinearizability(corrupted(corrupted(history, i, 3 * i), i, 5 * i + 1), model),
      );
      const verdicts = results.map(({ verdict }) => verdict);
      expect(verdicts).not.toContain('unknown');
      expect(verdicts.filter((verdict) => verdict === 'violation').length).toBeGreaterThan(histories.length / 4);
      expect(Math.max(...results.map(({ steps }) => steps))).toBeLessThan(100_000);
    });
  },
);
