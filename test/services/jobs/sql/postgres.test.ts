import { expect, it } from 'vitest';
import { claimInPostgres } from '../../../../src/services/jobs/sql/postgres-claim.ts';
import { JobSession } from '../../../../src/services/jobs/sql/session.ts';
import { claimOf } from '../embedded/job-builders.ts';

const rows = [1, 2, 3].map((seq) => [`${seq}`, `q/${seq}`, null, '0', '1', '{}']);

/** Runs a claim against a mock PostgreSQL whose result has the given fields. */
async function claim(changes: object) {
  const answer = JSON.stringify({
    isOpen: true,
    need: null,
    waitMs: null,
    hasMore: false,
    order: [3, 1, 2, 4],
    rows: null,
    ...changes,
  });
  const session = new JobSession('postgres', 'p', () => [{ answer }]);
  const request = {
    queue: 'q',
    claim: claimOf('c', { ttlMs: 900 }),
    settlements: [],
    withKeys: true,
    floor: undefined,
  };
  return (await claimInPostgres(session, request)).served;
}

it('`claim` returns jobs in queue order', async () => {
  const jobs = ['3', '1', '2'].map((id) => ({ id, wasLost: false }));
  expect(await claim({ rows })).toMatchObject({ claimed: { jobs } });
});

it.each([
  ['a paused queue', { isOpen: false, waitMs: 5 }, null, false],
  ['more ready jobs', { rows, hasMore: true }, 0, false],
  ['locked jobs', { hasMore: true }, 10, false],
  ['a new lease', { rows }, 900, false],
  ['a delay that ends before the lease', { rows, waitMs: 70 }, 70, false],
  ['only a delayed job', { waitMs: 7000 }, 7000, false],
  ['a job that it unblocked but did not claim', { hasFreed: true }, 0, true],
  ['wake-up rows held by another claim', { notes: 'taken' }, 1000, false],
  ['unread wake-up rows', { notes: 'unread' }, 10, false],
  ['unread wake-up rows and claimed jobs', { rows, notes: 'unread' }, 0, true],
])('a claim computes `nextInMs` and `leavesWork` for %s', async (_, answer, nextInMs, leavesWork) => {
  expect(await claim(answer)).toMatchObject({ claimed: { nextInMs }, leavesWork });
});
