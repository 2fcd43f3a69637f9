import { expect, it, vi } from 'vitest';
import { memoryJobs } from '../../../../src/entries/jobs/embedded.ts';
import { jobEngineCases } from '../../../../src/entries/testing.ts';
import type { JobEngine } from '../../../../src/services/jobs/engine.ts';

it.each([
  [true, {}, 'rejected'],
  [undefined, {}, 'skipped'],
  [true, { cancel: undefined }, 'skipped'],
  [true, { upsert: undefined }, 'skipped'],
])(
  'with `roundTrips` %s and %o, a job engine that deduplicates named jobs is %s',
  async (roundTrips, methods, result) => {
    const { engine } = memoryJobs();
    const realAdd = engine.add.bind(engine);
    const add: JobEngine['add'] = (jobs) => realAdd(jobs.map((job) => ({ ...job, meta: '{}' })));
    Object.assign(engine, { add, caps: { ...engine.caps, roundTrips } }, methods);
    const cases = jobEngineCases({ place: () => ({ open: () => engine }) });
    const skip = vi.fn();
    const [{ status }] = await Promise.allSettled([
      cases.find(({ name }) => name.includes('has its own id'))!.run({ skip }),
    ]);
    expect(skip.mock.calls.length > 0 ? 'skipped' : status).toBe(result);
  },
);
