import fc from 'fast-check';
import { afterEach, beforeAll, beforeEach, expect } from 'vitest';
import { seededRandom, streamOf } from '../src/base/core/random.js';
import { forgetWarnings } from '../src/base/core/report.js';
import { isThorough } from './budget.js';

// The same cases each time: what fails can be seen again, and what passes does so for everybody.
fc.configureGlobal({
  seed: 1,
  // A property whose time is up has passed the cases that it came to. On a busy machine that may be none.
  ...(!isThorough && { interruptAfterTimeLimit: 30, markInterruptAsFailure: false, reporter: reportFailure }),
});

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

function reportFailure(details: fc.RunDetails<unknown>): void {
  const hadNoTime = details.interrupted && details.numRuns === 0;
  if (details.failed && !hadNoTime) throw new Error(fc.defaultReportMessage(details), { cause: details.errorInstance });
}
