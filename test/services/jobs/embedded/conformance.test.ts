import { describe, it } from 'vitest';
import { memoryJobs } from '../../../../src/entries/jobs/embedded.js';
import { jobEngineCases, VirtualClock } from '../../../../src/entries/testing.js';
import { budget } from '../../../budget.js';
import { runCases } from '../../../tools/testing/conformance/run-cases.js';
import { drive } from '../drive.js';
import { compareWithModel } from '../twin.js';
import { open } from './open.js';

describe('memoryJobs', () => {
  const clock = new VirtualClock(0, 1.8e12);
  const place = () => {
    const { engine } = memoryJobs({ clock });
    return { open: () => engine };
  };
  const cases = jobEngineCases({ place, clock });
  runCases(cases.map(({ name, run }) => ({ name, run: () => drive(clock, run(), name.includes('wakes') ? 500 : 10) })));

  it('answers random calls with changing limits as the model does', () =>
    compareWithModel(open().engine, budget(8, 300)));
});
