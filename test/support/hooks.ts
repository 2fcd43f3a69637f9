import * as fc from 'fast-check';
import { beforeEach, expect, type TestContext } from 'vitest';
import { seededRandom, streamOf } from '../../src/core/random.ts';
import { resetWarnings } from '../../src/core/report.ts';
import { budget, FIRST_SEED } from './budget.ts';
import { requireNoBusyLoop, watchEventLoop } from './busy-loops.ts';
import { cancelLeftoverTimers } from './leftover-timers.ts';
import { skipReasonOf } from './platforms.ts';
import { isGuideTest } from './suites.ts';
import { catchWarningsOfChildren } from './warnings.ts';

// The warning codes that fail every test, since they would mean that the library complains about valid options.
const OPTION_WARNING_CODES = ['unknown-option', 'invalid-option'];
// An expected warning: tests kill processes at random, and the other workers correctly report an interrupted job.
const KILLED_WORKER_WARNING = /\[lease-lost\].*its worker died/;

/** Resets the state that test files share, and adds the checks of every test. Call it before a file is imported. */
export function prepareFile(): void {
  // Property tests run a fixed number of cases, determined by the seed.
  fc.configureGlobal({ seed: FIRST_SEED, numRuns: budget(25, 200) });
  cancelLeftoverTimers();
  watchEventLoop('', 0);
  resetWarnings(); // each warning is printed once per process
  beforeEach((context) => prepareTest(context));
}

function prepareTest(context: TestContext): () => Promise<void> {
  const { file, fullTestName, timeout } = context.task;
  const reason = skipReasonOf(`${file.name} > ${fullTestName}`);
  if (reason !== undefined) context.skip(reason);
  watchEventLoop(`${file.name} > ${fullTestName}`, timeout);
  // Seed `Math.random` per test, so that code without an injected `random` is also reproducible.
  Math.random = seededRandom(1, streamOf(`${file.name} ${fullTestName}`));
  const stopCollecting = collectForbiddenWarnings(isGuideTest(file.name));
  return async () => {
    const warnings = await stopCollecting();
    requireNoBusyLoop();
    expect(warnings, `a test that expects a warning calls catchWarnings: ${warnings.join(' | ')}`).toEqual([]);
  };
}

function collectForbiddenWarnings(isGuide: boolean): () => Promise<string[]> {
  const warnings: string[] = [];
  const onWarning = ({ name, code = '', message }: NodeJS.ErrnoException): void => {
    if (isGuide ? name === 'QuorateWarning' : OPTION_WARNING_CODES.includes(code)) warnings.push(message);
  };
  process.on('warning', onWarning);
  const childWarnings = isGuide ? catchWarningsOfChildren() : () => [];
  return async () => {
    await new Promise((resolve) => process.nextTick(resolve)); // Node.js emits warnings in the next tick
    process.off('warning', onWarning);
    return [...warnings, ...childWarnings().filter((text) => !KILLED_WORKER_WARNING.test(text))];
  };
}
