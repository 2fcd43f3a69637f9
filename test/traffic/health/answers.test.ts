import { expect, it } from 'vitest';
import { warnOnce } from '../../../src/base/core/report.js';
import { checkRandom, failureIn, resultReader } from '../../../src/traffic/health/answers.js';
import { catchWarnings } from '../../support/warnings.js';

it('false fails from the first pass on, and a failure is no pass', () => {
  catchWarnings();
  const read = resultReader(warnOnce);
  const answers = [new Error('down'), false, false, true, false, false];
  expect(answers.map((answer) => read(answer) !== null)).toEqual([true, false, false, false, true, true]);
});

it.each([
  [{ status: 'DOWN' }, 1],
  ['no error', 0],
  ['errors: 0', 0],
  [200, 0],
])('%j passes with %i warnings', (answer, count) => {
  const warnings = catchWarnings();
  expect(failureIn(JSON.stringify(answer), answer, warnOnce)).toBeNull();
  expect(warnings).toHaveLength(count);
});

it('only a random number that is NaN is replaced', () => {
  catchWarnings();
  expect([0, 0.9, NaN].map((drawn) => checkRandom(() => drawn)())).toEqual([0, 0.9, 0.5]);
});
