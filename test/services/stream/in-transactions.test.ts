import { expect, it, vi } from 'vitest';
import { QuorateError } from '../../../src/entries/core.ts';
import { VirtualClock } from '../../../src/entries/testing.ts';
import { BatchLimiter } from '../../../src/services/stream/groups/batch-limiter.ts';
import { handleInTransactions } from '../../../src/services/stream/groups/in-transactions.ts';
import { infoOf } from './samples.ts';
import type { StoredOffset } from '../../../src/services/stream/groups/position-table.ts';

/** Mocks a page with offsets 3, 5 and 8 that ends at 11, and a database that records the writes of each commit. */
function open(death: string | null = null, offsets = [3, 5, 8]) {
  const clock = new VirtualClock();
  const releasing = new AbortController();
  const lost = new AbortController();
  const steps: string[] = [];
  let written: string[] = [];
  const handler = vi.fn<(offset: number, attempt: number) => void>();
  const commit = vi.fn<(written: string[]) => void>();
  const judge = vi.fn((_record: unknown, attempts: number): object => ({ deadLetterCause: attempts }));
  const page = { records: offsets.map((offset) => ({ offset })), next: 11 };
  const report = vi.fn();
  const batching = new BatchLimiter(clock, report);
  const run = {
    assignment: { partition: 0, seek: null, requireValid() {} },
    source: {
      origin: infoOf(),
      until: Infinity,
      opened: { info: infoOf() },
      log: { link: { clock, newId: () => 'me' } },
    },
    processor: {
      parts: { group: 'g', batchLimiter: batching, onClaim() {} },
      counts: { handled: 0 },
      handleFailure: judge,
      withSlot: (work: () => unknown) => work(),
    },
    releasing: releasing.signal,
    signal: lost.signal,
    begin: vi.fn(),
    lastBefore: vi.fn(),
    advance: vi.fn(),
    read: vi.fn().mockResolvedValueOnce(page).mockRejectedValue(new Error('no further page')),
    committer: {},
    crashes: { takeCrashFailure() {}, isSuspect: () => false },
    watch: (_record: unknown, attempt: () => unknown) => attempt(),
    originalOf: (record: unknown) => record,
    deadLetter: async ({ offset }: { offset: number }) => steps.push(`dead ${offset}`),
    async attempt({ offset }: { offset: number }, { attempt }: { attempt: number }) {
      written.push(`${offset}`);
      handler(offset, attempt);
    },
  };
  const table = {
    claim: async () => ({ offset: 3, death, skips: [] }),
    write: async (_query: unknown, _claim: unknown, { offset, death }: StoredOffset) =>
      written.push(`${death === null ? 'to' : 'dying'} ${offset}`),
    database: {
      retryConflicts: async () => [], // no replay guard rows
      async transaction(work: () => Promise<void>) {
        written = [];
        await work();
        commit(written);
        steps.push(written.join(' '));
      },
    },
  };
  const end = () => handleInTransactions(run as never, table as never).catch(() => steps);
  return {
    clock,
    releasing,
    lost,
    handler,
    commit,
    handleFailure: judge,
    run,
    table,
    batchLimiter: batching,
    report,
    end,
  };
}

it('a transaction that runs out of time stores the position of the first unhandled record', async () => {
  const { clock, handler, run, end } = open();
  handler.mockImplementation(() => clock.advance(30));
  expect(await end()).toEqual(['3 5 to 8', '8 to 11']);
  expect(run.advance.mock.calls).toEqual([[8], [11]]);
  expect(run.begin).toHaveBeenCalledWith(3, undefined);
  expect(run.processor.counts.handled).toBe(3);
});

it('releasing a partition commits the current record and starts no other', async () => {
  const { releasing, handler, end } = open();
  handler.mockImplementation(() => releasing.abort());
  expect(await end()).toEqual(['3 to 5']);
});

it('a consumer commits nothing and counts no failure after losing its partition', async () => {
  const { lost, handler, handleFailure: judge, end } = open(null, [3]);
  handler.mockImplementationOnce(() => lost.abort());
  expect(await end()).toEqual([]);
  expect(judge).not.toHaveBeenCalled();
});

it('an empty page still advances the position', async () => {
  expect(await open(null, []).end()).toEqual(['to 11']);
});

it('a new partition owner completes an unfinished dead-letter write without calling the handler', async () => {
  expect(await open('1').end()).toEqual(['dying 3', 'dead 3', 'to 5', '5 8 to 11']);
});

it('only the record that makes a commit fail becomes a dead letter', async () => {
  const { commit, end } = open();
  commit.mockImplementation((written) => {
    if (written.includes('5')) throw new Error('a deferred constraint');
  });
  expect(await end()).toEqual(['3 to 5', 'dying 5', 'dead 5', 'to 8', '8 to 11']);
});

it('a consumer counts attempts separately for each record', async () => {
  const { handler, handleFailure: judge, end } = open();
  handler.mockImplementation((offset) => {
    if (offset > 3) throw new Error('failed');
  });
  await end();
  expect(judge.mock.calls.map(([, attempts]) => attempts)).toEqual([1, 1]);
});

it.each(['not-held', 'commit-unknown', 'database-unavailable', 'missing-table', 'no-permission'] as const)(
  'a consumer stops processing the partition when a commit fails with %s',
  async (code) => {
    const { commit, end } = open();
    commit.mockImplementationOnce(() => {
      throw new QuorateError(code, 'failed');
    });
    expect(await end()).toEqual([]);
  },
);

it.each([
  ['database-unavailable', 0],
  ['missing-table', 1],
] as const)('a handler error caused by %s counts as %i failed attempt(s)', async (code, times) => {
  const { handler, handleFailure: judge, end } = open();
  handler.mockImplementationOnce(() => {
    throw new Error('wrapped', { cause: new QuorateError(code, 'failed') });
  });
  await end();
  expect(judge).toHaveBeenCalledTimes(times);
});

it('a consumer stops processing the partition when a transaction cannot begin', async () => {
  const { table, end } = open();
  vi.spyOn(table.database, 'transaction').mockRejectedValueOnce(new Error('the pool has ended'));
  expect(await end()).toEqual([]);
});

it.each([
  ['postgres', 1],
  ['sqlite', Infinity],
])('a transaction retried on %s handles one record, and leaves the batch limit at %d', async (dialect, limit) => {
  const { table, batchLimiter: batching, end } = open();
  vi.spyOn(Object.assign(table.database, { dialect }), 'transaction').mockImplementationOnce((work) =>
    work().then(() => table.database.transaction(work)),
  );
  expect(await end()).toEqual(['3 to 5', '5 8 to 11']);
  expect([batching.limit, batching.tryExtend({})]).toEqual([limit, true]);
});

it("a deadlock counts as a record's failed attempt only after batching has been disabled", async () => {
  const { handler, report, end } = open();
  handler.mockImplementation((offset) => {
    if (offset === 3) throw Object.assign(new Error('deadlock detected'), { code: '40P01' });
  });
  expect(await end()).toEqual(['dying 3', 'dead 3', 'to 5', '5 to 8', '8 to 11']);
  expect(report.mock.calls).toMatchObject([[{ code: 'conflict' }], [{ code: 'conflict' }]]);
});

it('a lowered transaction batch limit is reset after ten minutes', () => {
  const { clock, batchLimiter: batching } = open();
  const first = {};
  batching.lower(Infinity);
  batching.lower(1);
  batching.lower(Infinity);
  clock.advance(599_999);
  expect(batching.tryExtend(first)).toBe(false);
  clock.advance(1);
  batching.lower(Infinity);
  expect([first, {}, first].map((partition) => batching.tryExtend(partition))).toEqual([true, false, true]);
});

it.each([
  ['before', [Infinity, Infinity, 1]],
  ['after', [Infinity, 1, Infinity]],
])('batching stays disabled if a conflict under the first limit arrives %s one under the second', (_, limits) => {
  const report = vi.fn();
  const batching = new BatchLimiter(new VirtualClock(), report);
  for (const limitAtBegin of limits) batching.lower(limitAtBegin);
  expect([batching.limit, report.mock.calls.length]).toEqual([0, 2]);
});
