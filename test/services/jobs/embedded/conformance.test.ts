import { describe, it } from 'vitest';
import { budget } from '../../../support/budget.ts';
import { runCases } from '../../../tools/testing/conformance/run-cases.ts';
import { compareWithModel } from '../model-comparison.ts';
import { open } from './open.ts';
import { casesInMemory, isLarge } from './conformance-fixtures.ts';

describe('memoryJobs', () => {
  runCases(casesInMemory().filter((one) => !isLarge(one)));

  it('matches the model for random calls with changing limits', () => compareWithModel(open().engine, budget(8, 300)));
});
