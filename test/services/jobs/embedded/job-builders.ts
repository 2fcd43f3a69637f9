import type { Claim, NewJob } from '../../../../src/entries/jobs.ts';

export function newJob(id: string, more: Partial<NewJob> = {}): NewJob {
  const times = { delayMs: 0, runAt: 0 };
  return {
    queue: 'q',
    id,
    key: null,
    priority: 0,
    input: '',
    meta: '',
    maxJobs: 1e6,
    children: null,
    ...times,
    ...more,
  };
}

export function newJobs(count: number, more: (at: number) => Partial<NewJob> = () => ({})): NewJob[] {
  return Array.from({ length: count }, (_, at) => newJob(`j${at}`, more(at)));
}

export function claimOf(id: string, more: Partial<Claim> = {}): Claim {
  return { id, isRepeat: false, maxJobs: 1, ttlMs: 60_000, limits: {}, ...more };
}
