import { expect, it } from 'vitest';
import { claimInPostgres } from '../../../../src/services/jobs/sql/postgres-claim.js';
import { Session } from '../../../../src/services/jobs/sql/session.js';
import { claimOf } from '../embedded/drafts.js';

const rows = [1, 2, 3].map((seq) => ({ seq, path: `q/${seq}`, input: '1', meta: '{}' }));

/** A claim to which PostgreSQL gives this answer. */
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
  const session = new Session('postgres', 'p', () => [{ answer }]);
  const request = {
    queue: 'q',
    claim: claimOf('c', { ttlMs: 900 }),
    settlements: [],
    withKeys: true,
    floor: undefined,
  };
  return (await claimInPostgres(session, request)).served;
}

it('gives the started jobs in the order of the queue', async () => {
  const jobs = ['3', '1', '2'].map((id) => ({ id, wasLost: false }));
  expect(await claim({ rows })).toMatchObject({ claimed: { jobs } });
});

it.each([
  ['a pause', { isOpen: false, waitMs: 5 }, null, false],
  ['more jobs', { rows, hasMore: true }, 0, false],
  ['locked jobs', { hasMore: true }, 10, false],
  ['a new lease', { rows }, 900, false],
  ['a delay that ends before the lease', { rows, waitMs: 70 }, 70, false],
  ['a delay alone', { waitMs: 7000 }, 7000, false],
  ['a job that it freed and left', { hasFreed: true }, 0, true],
  ['notes that another claim reads', { notes: 'taken' }, 1000, false],
  ['unread notes', { notes: 'unread' }, 10, false],
  ['unread notes and a start', { rows, notes: 'unread' }, 0, true],
])('says when to claim again, and whether to wake others, after %s', async (_, answer, nextInMs, leavesWork) => {
  expect(await claim(answer)).toMatchObject({ claimed: { nextInMs }, leavesWork });
});
