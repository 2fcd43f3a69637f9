import fc from 'fast-check';
import { afterEach, beforeAll, beforeEach, expect } from 'vitest';
import { seededRandom, streamOf } from '../src/base/core/random.js';
import { forgetWarnings } from '../src/base/core/report.js';
import { budget, FIRST_SEED } from './budget.js';

// A property runs a fixed number of cases, and the same ones for one seed.
fc.configureGlobal({ seed: FIRST_SEED, numRuns: budget(25, 200) });

// Also for code that a test gives no `random`: its pauses and choices are the same in each run, and others in each test.
beforeEach(({ task }) => {
  Math.random = seededRandom(1, streamOf(`${task.file.name} ${task.fullTestName}`));
});

// A process prints a warning once, and files share their process.
beforeAll(forgetWarnings);

// A part that passes its own options on to another would warn users of options that are right.
const unknownOptions: string[] = [];
const noteWarning = ({ code, message }: NodeJS.ErrnoException): void => {
  if (code === 'unknown-option') unknownOptions.push(message);
};
beforeEach(() => void process.on('warning', noteWarning));
afterEach(() => {
  process.off('warning', noteWarning);
  expect(unknownOptions.splice(0), 'a test that expects such a warning calls catchWarnings').toEqual([]);
});
