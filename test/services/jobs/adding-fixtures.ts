import { type JobEngine } from '../../../src/entries/jobs.ts';
import { range } from './world.ts';

export const MIB = 1024 ** 2;

/** A mock `add` that accepts all jobs, and records the inputs of each request. */
export function recordingAdd() {
  const requests: unknown[][] = [];
  const add: JobEngine['add'] = async (jobs) => (
    requests.push(jobs.map(({ input }) => JSON.parse(input) as unknown)),
    jobs.map(() => true)
  );
  return { requests, add };
}

export const manyJobs = (count: number) => range(count).map((input) => ({ input }));
