import fc from 'fast-check';
import { beforeAll, beforeEach, expect } from 'vitest';
import { seededRandom, streamOf } from '../../src/base/core/random.js';
import { resetWarnings } from '../../src/base/core/report.js';
import { budget, FIRST_SEED } from './budget.js';
import { requireNoBusyLoop, watchEventLoop } from './busy-loops.js';
import { cancelLeftoverTimers } from './leftover-timers.js';
import { skipReasonOf } from './platforms.js';
import { isGuideTest } from './suites.js';
import { catchWarningsOfChildren } from './warnings.js';

// Property tests run a fixed number of cases, determined by the seed.
fc.configureGlobal({ seed: FIRST_SEED, numRuns: budget(25, 200) });

beforeEach((context) => {
  const reason = skipReasonOf(`${context.task.file.name} > ${context.task.fullTestName}`);
  if (reason !== undefined) context.skip(reason);
});

beforeEach(({ task }) => {
  watchEventLoop(`${task.file.name} > ${task.fullTestName}`, task.timeout);
  return requireNoBusyLoop;
});

// This module runs before each test file is imported.
cancelLeftoverTimers();
watchEventLoop('', 0);

// Seed `Math.random` per test, so that code without an injected `random` is also reproducible.
beforeEach(({ task }) => {
  Math.random = seededRandom(1, streamOf(`${task.file.name} ${task.fullTestName}`));
});

// Each warning is printed once per process, and test files share processes, so reset that state.
beforeAll(resetWarnings);

// The warning codes that fail every test, since they would mean that the library complains about valid options.
const OPTION_WARNING_CODES = ['unknown-option', 'invalid-option'];
// An expected warning: tests kill processes at random, and the other workers correctly report an interrupted job.
const KILLED_WORKER_WARNING = /\[lease-lost\].*its worker died/;

beforeEach(({ task }) => {
  const isGuide = isGuideTest(task.file.name);
  const warnings: string[] = [];
  const onWarning = ({ name, code = '', message }: NodeJS.ErrnoException): void => {
    if (isGuide ? name === 'QuorateWarning' : OPTION_WARNING_CODES.includes(code)) warnings.push(message);
  };
  process.on('warning', onWarning);
  const childWarnings = isGuide ? catchWarningsOfChildren() : () => [];
  return async () => {
    await new Promise((resolve) => process.nextTick(resolve)); // Node.js emits warnings in the next tick
    process.off('warning', onWarning);
    warnings.push(...childWarnings().filter((text) => !KILLED_WORKER_WARNING.test(text)));
    expect(warnings, `a test that expects a warning calls catchWarnings: ${warnings.join(' | ')}`).toEqual([]);
  };
});
