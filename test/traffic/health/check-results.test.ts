import { expect, it } from 'vitest';
import { warnOnce } from '../../../src/base/core/report.ts';
import { checkRandom, failureFromResult, createResultInterpreter } from '../../../src/traffic/health/check-results.ts';
import { catchWarnings } from '../../support/warnings.ts';

it("a health check's `false` result counts as a failure only if the check has returned `true` before", () => {
  catchWarnings();
  const read = createResultInterpreter(warnOnce);
  const answers = [new Error('down'), false, false, true, false, false];
  expect(answers.map((answer) => read(answer) !== null)).toEqual([true, false, false, false, true, true]);
});

it.each([
  [{ status: 'DOWN' }, 1],
  ['no error', 0],
  ['errors: 0', 0],
  [200, 0],
])('a health check that returns %j passes and emits %i warnings', (answer, count) => {
  const warnings = catchWarnings();
  expect(failureFromResult(JSON.stringify(answer), answer, warnOnce)).toBeNull();
  expect(warnings).toHaveLength(count);
});

it('checkRandom replaces NaN, and leaves valid numbers unchanged', () => {
  catchWarnings();
  expect([0, 0.9, NaN].map((drawn) => checkRandom(() => drawn)())).toEqual([0, 0.9, 0.5]);
});
