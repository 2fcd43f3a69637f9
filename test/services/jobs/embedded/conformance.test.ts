import { describe, it } from 'vitest';
import { budget } from '../../../support/budget.js';
import { runCases } from '../../../tools/testing/conformance/run-cases.js';
import { compareWithModel } from '../model-comparison.js';
import { open } from './open.js';
import { casesInMemory, isLarge } from './conformance-fixtures.js';

describe('memoryJobs', () => {
  runCases(casesInMemory().filter((one) => !isLarge(one)));

  it('matches the model for random calls with changing limits', () => compareWithModel(open().engine, budget(8, 300)));
});
