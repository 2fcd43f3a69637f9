import { describe, it } from 'vitest';
import { budget } from '../../../support/budget.js';
import { runCases } from '../../../tools/testing/conformance/run-cases.js';
import { compareWithModel } from '../twin.js';
import { open } from './open.js';
import { casesInMemory, isLarge } from './conformance-fixtures.js';

describe('memoryJobs', () => {
  runCases(casesInMemory().filter((one) => !isLarge(one)));

  it('answers random calls with changing limits as the model does', () =>
    compareWithModel(open().engine, budget(8, 300)));
});
