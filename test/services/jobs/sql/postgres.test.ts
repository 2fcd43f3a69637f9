import { expect, it } from 'vitest';
import { claimInPostgres } from '../../../../src/services/jobs/sql/postgres.js';
import { raw } from '../../../../src/io/sql/template.js';

const rows = [1, 2, 3].map((seq) => ({ seq, path: `q/${seq}`, input: '1', meta: '{}' }));

/** A claim to which PostgreSQL gives this answer. */
function claim(changes: object) {
  const answer = JSON.stringify({
    isOpen: true,
    isPlain: true,
    waitMs: null,
    hasMore: false,
    order: [3, 1, 2, 4],
    rows: null,
    ...changes,
  });
  const part = () => raw('');
  const session = { prefix: 'p', now: part(), first: part, inStage: part, table: part, run: async () => [{ answer }] };
  return claimInPostgres(session as never, 'q', { id: 'c', isRepeat: false, maxJobs: 5, ttlMs: 900, limits: {} });
}

it('gives the started jobs in the order of the queue', async () => {
  expect((await claim({ rows }))?.jobs).toMatchObject(['3', '1', '2'].map((id) => ({ id, wasLost: false })));
});

it('leaves keys, delays and lost jobs to a transaction', async () => {
  expect(await claim({ isPlain: false })).toBeUndefined();
});

it.each([
  ['a pause', { isOpen: false, waitMs: 5 }, null],
  ['more jobs', { rows, hasMore: true }, 0],
  ['locked jobs', { hasMore: true }, 10],
  ['a new lease', { rows }, 900],
  ['a delay that ends before the lease', { rows, waitMs: 70 }, 70],
  ['a delay alone', { waitMs: 7000 }, 7000],
])('says when to claim again after %s', async (_, answer, nextInMs) => {
  expect(await claim(answer)).toMatchObject({ nextInMs });
});
