import { expect, it } from 'vitest';
import { forgetWarnings } from '../../../src/base/core/report.js';
import { readResult } from '../../../src/traffic/balancer/balancer.js';
import { catchWarnings } from '../../warnings.js';

it.each([
  [{}, undefined, 0],
  [{ failed: 1 }, { failed: true, aborted: false }, 0],
  [{ failed: 0, aborted: 1 }, { failed: false, aborted: true }, 0],
  [{ failed: false, aborted: 1 }, { failed: false, aborted: true }, 0],
  [{ stack: '', message: '' }, { failed: true }, 0],
  [{ stack: '', message: '', name: 'AbortError' }, { aborted: true }, 0],
  [{ message: 'stored' }, undefined, 1],
  [{ failed: [] }, undefined, 1],
  [{ failed: 2, sent: 7 }, undefined, 1],
  [new Map(), undefined, 1],
])('done(%o) counts as %o, with %i warnings', (given, result, count) => {
  forgetWarnings();
  const warnings = catchWarnings();
  expect(readResult(given)).toEqual(result);
  expect(warnings).toHaveLength(count);
});
