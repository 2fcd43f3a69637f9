import { describe, expect, it } from 'vitest';
import { Adder } from '../../../src/services/jobs/adder.ts';
import { JobsLink } from '../../../src/services/jobs/link.ts';
import { overlay } from '../../support/engine-world.ts';
import { drive } from './drive.ts';
import { newJobs } from './embedded/job-builders.ts';
import { range, World } from './world.ts';
import { manyJobs, MIB, recordingAdd } from './adding-fixtures.ts';

describe('add', () => {
  it('rejects with `overloaded` while 100,000 jobs are waiting to be sent', async () => {
    const { model, clock } = new World();
    const adder = new Adder(new JobsLink('Jobs', overlay(model, { add: async () => [] }), { clock }));
    const jobs = newJobs(1000);
    const sent = range(100).map(() => (adder.checkCapacity(), adder.add(jobs, Promise.resolve())));
    expect(() => adder.checkCapacity()).toThrow(expect.objectContaining({ code: 'overloaded' }));
    await drive(clock, Promise.all(sent));
    expect(() => adder.checkCapacity()).not.toThrow();
  });
});

describe('addMany', () => {
  it('sends at most 1,000 jobs or 4 MiB per request', async () => {
    const { requests, add } = recordingAdd();
    const queue = new World().open({ add }).queue('q');
    expect(await queue.addMany([])).toEqual([]);
    expect(await queue.addMany(manyJobs(2001))).toHaveLength(2001);
    expect(requests.flat()).toEqual(range(2001));
    await queue.addMany(range(5).map(() => ({ input: 'x'.repeat(MIB - 2) })));
    expect(requests.map(({ length }) => length)).toEqual([1000, 1000, 1, 4, 1]);
  });
});
