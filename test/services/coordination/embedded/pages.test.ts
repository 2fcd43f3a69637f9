import { expect, test } from 'vitest';
import { transact } from '../../../../src/entries/coordination/embedded.ts';
import { QuorateError } from '../../../../src/entries/core.ts';
import { accessOf } from '../../../../src/services/coordination/embedded/access.ts';
import {
  readChangesPaged,
  PAGE_BYTES,
  pageOfChanges,
  readRowsPaged,
  type Page,
  type PageRequest,
} from '../../../../src/services/coordination/embedded/pages.ts';
import type { Change } from '../../../../src/services/coordination/embedded/read.ts';
import { storeState } from '../../../../src/services/coordination/embedded/state.ts';
import type { WatchAnswer } from '../../../../src/services/coordination/embedded/watch-hub.ts';
import { StateLog } from '../../../replication/state/state-log.ts';
import { StoreCluster } from './store-cluster.ts';
import { HALF_PAGE } from './pages-fixtures.ts';

function storeWith(keys: string) {
  const log = new StateLog(storeState);
  for (const key of keys) log.call('put', key, HALF_PAGE);
  const read = (request: PageRequest): Page => log.query('range', request) as Page;
  return { log, read };
}

const keysOf = ({ rows }: Pick<Page, 'rows'>): string => rows.map(([key]) => key).join('');

test('a page holds rows up to its byte limit, but always at least one row', () => {
  const { log, read } = storeWith('abc');
  expect(keysOf(read({ from: '', paged: true }))).toBe('ab');
  log.call('put', 'b', `${HALF_PAGE}x`);
  expect(keysOf(read({ from: '', paged: true }))).toBe('a');
  log.call('put', 'c', HALF_PAGE.repeat(3));
  expect(read({ from: 'c', paged: true })).toMatchObject({ rows: { length: 1 }, more: false });
});

test("all pages are read at the first page's revision, despite concurrent writes", async () => {
  const { log, read } = storeWith('abcdeg');
  const writes = [
    ['remove', 'c'],
    ['put', 'd', 'new'],
    ['put', 'f', 'new'],
    ['remove', 'g'],
  ] as const;
  const before = log.query('range', { from: '' }) as Page;
  const listing = await readRowsPaged({ from: '' }, async (request) => {
    const page = read(request);
    for (const [name, ...args] of writes) log.call(name, ...args);
    return page;
  });
  expect(listing).toEqual({ rows: before.rows, revision: before.revision });
});

test.each([0, 1, 2, 3, 5, 6])(
  'a listing respects a limit of %d, whether or not the member supports pagination',
  async (limit) => {
    const { read } = storeWith('abcde');
    const former = async ({ paged: _, ...request }: PageRequest): Promise<Page> => read(request as PageRequest);
    for (const ask of [async (request: PageRequest) => read(request), former])
      expect(keysOf(await readRowsPaged({ from: '', limit }, ask))).toBe('abcde'.slice(0, limit));
  },
);

test('a listing restarts when its revision is compacted, for at most five attempts', async () => {
  const { read } = storeWith('abc');
  const failing = (times: number) => async (request: PageRequest) => {
    if (request.revision !== undefined && times-- > 0) throw new QuorateError('compacted', 'it is forgotten');
    return read(request);
  };
  expect(keysOf(await readRowsPaged({ from: '' }, failing(4)))).toBe('abc');
  await expect(readRowsPaged({ from: '' }, failing(5))).rejects.toMatchObject({ code: 'unavailable' });
  await expect(readRowsPaged({ from: '', revision: 2 }, failing(1))).rejects.toMatchObject({ code: 'compacted' });
});

const change = (key: string, revision: number): Change => [key, revision, [HALF_PAGE, revision, revision, 1, '']];
const backlog = { changes: [change('a', 2), change('b', 3), change('c', 3), change('d', 3)], revision: 9 };

test("a revision's changes are read across pages, or at once if the member starts over", async () => {
  const whole: WatchAnswer = { changes: backlog.changes.slice(1), revision: 9 };
  expect(pageOfChanges(whole, 0).changes).toHaveLength(2);
  expect(await readChangesPaged(async (skip) => pageOfChanges(whole, skip))).toEqual(whole);
  expect(await readChangesPaged(async (skip) => (skip === 0 ? pageOfChanges(whole, skip) : whole))).toEqual(whole);
});

test('a client receives all changes of a revision that is larger than a page', async () => {
  const cluster = await StoreCluster.start();
  const { store } = cluster.client();
  await cluster.settled(transact(store, { then: [...'abc'].map((put) => ({ put, value: HALF_PAGE })) }));
  const { changes, revision } = await cluster.settled(accessOf(store).watch({ from: '', after: 1 }));
  expect([changes!.map(([key]) => key), revision]).toEqual([['a', 'b', 'c'], 2]);
});

test('a change larger than a page gets its own page', () => {
  const row = ['x'.repeat(PAGE_BYTES), 2, 2, 1, ''] as const;
  const changes = [...'abc'].map((key) => [key, 2, row] as const);
  const pages = [0, 1, 2].map((skip) => pageOfChanges({ changes, revision: 2 }, skip));
  expect(pages.map((page) => page.changes?.map(([key]) => key))).toEqual([['a'], ['b'], ['c']]);
});

test.each([
  [1, 1],
  [2 * PAGE_BYTES - 1, 1],
  [2 * PAGE_BYTES, 2],
  [9 * PAGE_BYTES, 2],
])('with a message budget of %d bytes, a page holds %d rows or changes', (roomBytes, count) => {
  expect(storeWith('abc').read({ from: '', paged: true, roomBytes }).rows).toHaveLength(count);
  expect(pageOfChanges(backlog, 1, roomBytes).changes).toHaveLength(count);
});
