import fc from 'fast-check';
import { beforeAll, beforeEach, expect } from 'vitest';
import { seededRandom, streamOf } from '../../src/base/core/random.js';
import { forgetWarnings } from '../../src/base/core/report.js';
import { budget, FIRST_SEED } from './budget.js';
import { isOfGuide } from './suites.js';
import { catchWarningsOfChildren } from './warnings.js';

// A property runs a fixed number of cases, and the same ones for one seed.
fc.configureGlobal({ seed: FIRST_SEED, numRuns: budget(25, 200) });

// Also for code that a test gives no `random`: its pauses and choices are the same in each run, and others in each test.
beforeEach(({ task }) => {
  Math.random = seededRandom(1, streamOf(`${task.file.name} ${task.fullTestName}`));
});

// A process prints a warning once, and files share their process.
beforeAll(forgetWarnings);

// Outside guides and examples, these would mean that a part blames users for options that are right.
const BLAMES_OPTIONS = ['unknown-option', 'invalid-option'];
// Tests kill processes at random moments. If one was running a job, the others rightly report that.
const OF_KILLED_WORKER = /\[lease-lost\].*its worker died/;

beforeEach(({ task }) => {
  const teaches = isOfGuide(task.file.name);
  const warnings: string[] = [];
  const note = ({ name, code = '', message }: NodeJS.ErrnoException): void => {
    if (teaches ? name === 'QuorateWarning' : BLAMES_OPTIONS.includes(code)) warnings.push(message);
  };
  process.on('warning', note);
  const ofChildren = teaches ? catchWarningsOfChildren() : () => [];
  return async () => {
    await new Promise((resolve) => process.nextTick(resolve)); // Node.js emits warnings in the next tick
    process.off('warning', note);
    warnings.push(...ofChildren().filter((text) => !OF_KILLED_WORKER.test(text)));
    expect(warnings, `a test that expects a warning calls catchWarnings: ${warnings.join(' | ')}`).toEqual([]);
  };
});
