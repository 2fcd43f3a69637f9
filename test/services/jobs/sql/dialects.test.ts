import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { VirtualClock } from '../../../../src/entries/testing.ts';
import { add } from '../../../../src/services/jobs/sql/add.ts';
import { compactQueue } from '../../../../src/services/jobs/sql/maintenance.ts';
import { reclaim, start } from '../../../../src/services/jobs/sql/claim.ts';
import { JobSession } from '../../../../src/services/jobs/sql/session.ts';
import { SqlEngine } from '../../../../src/services/jobs/sql/sql-engine.ts';
import { DELAYED, DONE, READY, RUNNING, schemaOf } from '../../../../src/services/jobs/sql/tables.ts';
import { claimOf, newJob, newJobs } from '../embedded/job-builders.ts';

type Answer = readonly [statement: RegExp, rows: object[] | ((values: readonly unknown[]) => object[])];

const HEAD = {
  now: 100,
  size: 0,
  parts: 1,
  ready: null,
  due: null,
  throttled: null,
  over_throttled: null,
  lease: null,
  running: 0,
};
const ADD_OPTIONS = { inUserTransaction: false, lastSizes: new Map<string, number>(), onNeedsCompaction: () => {} };
const PARENT_JOB = newJob('p', { children: { group: 'g', jobs: [newJob('c')] } });

const rowOf = (id: string, seq: number, more: object = {}) => ({
  path: `q/${id}`,
  seq,
  parent: null,
  family: null,
  line: null,
  ...more,
});
const answerOf = (more: object) => [
  { answer: JSON.stringify({ isOpen: true, need: null, order: [], waitMs: null, ...more }) },
];
const failWith = (marks: object): never => {
  throw Object.assign(new Error('refused'), marks);
};

/** Creates an engine on a mock server. Each statement gets the first of `answers` whose pattern matches it. */
function open(dialect: 'postgres' | 'mysql', ...answers: Answer[]) {
  const statements: { text: string; values: readonly unknown[] }[] = [];
  answers.push([/ AS now/, [HEAD]]);
  const session = new JobSession(dialect, 't', async (text: string, values: readonly unknown[] = []) => {
    statements.push({ text, values });
    const rows = answers.find(([pattern]) => pattern.test(text))?.[1] ?? [];
    return typeof rows === 'function' ? rows(values) : rows;
  });
  const database = { dialect, clock: new VirtualClock(), connection: async () => [] };
  const engine = new SqlEngine({ database: database as never, listen: undefined }, 't');
  onTestFinished(() => engine.close());
  const mock = (way: 'read' | 'autocommit' | 'transaction') =>
    vi
      .spyOn(engine.access, way)
      .mockImplementation((_: unknown, work: (session: JobSession) => Promise<unknown>) => work(session));
  const sent = (pattern: RegExp) => statements.filter(({ text }) => pattern.test(text));
  return {
    engine,
    clock: database.clock,
    session,
    sent,
    read: mock('read'),
    alone: mock('autocommit'),
    transaction: mock('transaction'),
  };
}

describe('adding jobs on PostgreSQL', () => {
  it('reports only inserted jobs as new, and uses a transaction only for jobs with children', async () => {
    const { engine, transaction } = open('postgres', [/added AS/, [rowOf('j1', 1)]]);
    expect(await engine.add(newJobs(3))).toEqual([false, true, false]);
    expect(transaction).not.toHaveBeenCalled();
    await engine.add([newJob('a'), PARENT_JOB]);
    expect(transaction).toHaveBeenCalledOnce();
  });

  it('deletes the inserted children if their parent already existed', async () => {
    const { engine, sent } = open('postgres', [/^WITH added|WHERE path IN/, [rowOf('c', 7)]]);
    expect(await engine.add([PARENT_JOB])).toEqual([false]);
    expect(sent(/^DELETE +FROM t_jobs WHERE seq IN \(7\)/)).toHaveLength(1);
    expect(sent(/^INSERT INTO t_sizes.*\(-1\)/)).toMatchObject([{ values: ['q'] }]);
    expect(sent(/^INSERT INTO t_children/)).toEqual([]);
  });

  it('does not reject an existing id when the queue is full', async () => {
    const { engine } = open('postgres', [/AS size/, [{ ...HEAD, size: 3 }]], [/WHERE path IN/, [rowOf('a', 1)]]);
    expect(await engine.add([newJob('a', { maxJobs: 3 })])).toEqual([false]);
  });

  it.each([true, false])(
    'sets `lock_timeout` only in its own transaction (`inUserTransaction: %s`)',
    async (isForeign) => {
      const { session, sent } = open('postgres');
      await add(session, newJobs(1), { ...ADD_OPTIONS, inUserTransaction: isForeign });
      expect(sent(/lock_timeout/)).toHaveLength(isForeign ? 0 : 1);
      expect(sent(/serializable/)).toHaveLength(isForeign ? 1 : 0);
    },
  );

  it('uses the cached queue size in a serializable transaction, and requests a refresh', async () => {
    const { session } = open('postgres', [/AS size/, [{ ...HEAD, parts: null }]]);
    const adding = { inUserTransaction: true, lastSizes: new Map([['q', 3]]), onNeedsCompaction: vi.fn() };
    await expect(add(session, [newJob('a', { maxJobs: 3 })], adding)).rejects.toMatchObject({ code: 'queue-full' });
    expect(adding.onNeedsCompaction).toHaveBeenCalledWith('q');
  });

  it.each([
    [true, '55P03', 'conflict'],
    [false, '55P03', '55P03'],
    [true, '40P01', '40P01'],
  ])('with `givesWay: %s`, reports the error %s as %s', async (givesWay, code, reported) => {
    const { engine } = open('postgres', [/added AS/, () => failWith({ code })]);
    await expect(engine.add(newJobs(1), { givesWay })).rejects.toMatchObject({ code: reported });
  });
});

describe('a claim in PostgreSQL', () => {
  it.each([
    { concurrency: 2 },
    { keyConcurrency: 2 },
    { rate: { limit: 1, windowMs: 9 } },
    { keyRate: { limit: 1, windowMs: 9 } },
  ])('locks the queue row when the limits are %j', async (limits) => {
    const { engine, alone, sent } = open('postgres', [/AS paused/, [{ ...HEAD, ready: 1 }]]);
    await engine.claim('q', claimOf('c', { limits }));
    expect(alone).not.toHaveBeenCalled();
    expect(sent(/FROM t_queues .* FOR UPDATE$/)).toHaveLength(1);
  });

  it.each([
    [[null], 0],
    [['transaction'], 2],
    [['keys', null], 1],
    [['keys', 'transaction'], 2],
  ])('when its statements request the fallbacks %j, runs %i transactions', async (needs, count) => {
    const left = [...needs];
    const { engine, transaction, sent } = open('postgres', [/AS answer/, () => answerOf({ need: left.shift() })]);
    expect(await engine.claim('q', claimOf('c'))).toEqual({ jobs: [], nextInMs: null });
    expect(transaction).toHaveBeenCalledTimes(count);
    expect(sent(/freed AS/)).toHaveLength(needs.length - 1);
  });

  it.each([
    ['done', {}, 1, 0],
    ['done', { hasFreed: true }, 1, 1],
    ['retry', {}, 2, 1],
  ] as const)(
    'after a %s settlement with the result %j, uses %i statements and wakes workers %i times',
    async (type, more, statements, wakes) => {
      const { engine, sent } = open(
        'postgres',
        [/AS answer/, answerOf({ settled: ['q/a'], ...more })],
        [/^WITH given/, [rowOf('a', 1)]],
      );
      const wake = vi.fn();
      await Promise.resolve(engine.watch('q', 'ready', wake));
      wake.mockClear();
      expect(await engine.exchange('q', [{ id: 'a', claim: 'b', type, delayMs: 5 }], claimOf('c'))).toMatchObject({
        answers: [true],
      });
      expect(sent(/./)).toHaveLength(statements);
      expect(wake).toHaveBeenCalledTimes(wakes);
    },
  );

  it('does a full scan only every 250 ms while an old database snapshot is open', async () => {
    let snapshot: string | null = '7';
    const { engine, sent, clock } = open(
      'postgres',
      [/AS answer/, answerOf({})],
      [/AS snapshot/, () => [{ snapshot, since: 5000 }]],
    );
    const waitAfter = async (ms: number) => (clock.advance(ms), (await engine.claim('q', claimOf('c'))).nextInMs);
    for (let count = 0; count < 200; count++) expect(await waitAfter(0)).toBeNull();
    expect([await waitAfter(249), await waitAfter(1), await waitAfter(0)]).toEqual([250, null, 250]);
    snapshot = null;
    expect([await waitAfter(250), await waitAfter(0)]).toEqual([null, null]);
    expect(sent(/moment >= /).filter(({ values }) => values.includes('4900'))).toHaveLength(2);
    expect(sent(/AS snapshot/)).toHaveLength(4);
  });

  it('starts nothing if the queue was paused after the initial check', async () => {
    const { session, sent } = open('postgres', [/AS paused/, [{ ...HEAD, ready: 1, paused: 1 }]]);
    expect(await start(session, 'q', claimOf('c'))).toMatchObject({ entries: [], nextInMs: null });
    expect(sent(/UPDATE/)).toEqual([]);
  });

  it('when repeated, renews only the jobs that it still owns after locking them', async () => {
    const rows = ['a', 'b', 'c', 'd'].map((id, seq) => rowOf(id, seq, { claim: 'ours', stage: RUNNING }));
    const locked = [{ ...rows[0], claim: 'theirs' }, { ...rows[1], stage: READY }, { ...rows[2] }];
    const { session } = open('postgres', [/FOR UPDATE$/, locked], [/AND claim =/, rows]);
    expect(await reclaim(session, 'q', claimOf('ours'))).toMatchObject([{ path: 'q/c' }]);
  });

  it('omits a job that another claim took after the commit', async () => {
    const rows = ['a', 'b', 'c'].map((id, seq) => rowOf(id, seq, { claim: 'ours', stage: RUNNING }));
    const later = rows.with(1, rowOf('b', 1, { claim: 'theirs' }));
    const { engine, read } = open('postgres', [/outcome, claim/, later], [/^SELECT seq/, rows]);
    expect((await engine.claim('q', claimOf('ours', { isRepeat: true }))).jobs).toMatchObject([
      { id: 'a' },
      { id: 'c' },
    ]);
    expect(read.mock.lastCall![2]).toBe('unknown');
  });
});

describe('settling in PostgreSQL', () => {
  const settlements = [
    { id: 'a', claim: 'x', type: 'renew', ttlMs: 30, progress: 'p' },
    { id: 'b/"', claim: 'y', type: 'retry', delayMs: 7, isUncounted: true, checkpoint: 'c' },
    { id: 'c', claim: 'z', type: 'done', outcome: 'o' },
  ] as const;

  it('sends all settlements in one statement, keyed by job path', async () => {
    const { engine, sent, transaction } = open('postgres', [
      /^WITH given/,
      settlements.map(({ id }, seq) => rowOf(id, seq)),
    ]);
    expect(await engine.settle('q', settlements)).toEqual([true, true, true]);
    expect(JSON.parse(sent(/^WITH given/)[0]!.values[0] as string)).toEqual({
      'q/a': ['x', `${RUNNING}`, '30', '0', '0', 'p', null, null],
      'q/b/"': ['y', `${DELAYED}`, '7', '1', '1', null, 'c', null],
      'q/c': ['z', `${DONE}`, '0', '2', '0', null, null, 'o'],
    });
    expect(transaction).not.toHaveBeenCalled();
  });

  it('falls back to a transaction for jobs that the first statement did not settle', async () => {
    const rest = [rowOf('c', 3, { claim: 'z', stage: RUNNING })];
    const { engine, transaction } = open('postgres', [/^WITH given/, [rowOf('a', 1)]], [/FOR UPDATE$/, rest]);
    expect(await engine.settle('q', settlements)).toEqual([true, false, true]);
    expect(transaction.mock.lastCall![2]).toBe('unknown');
  });
});

it('compaction and claims skip queue bookkeeping while another transaction holds the queue lock', async () => {
  const { session, sent } = open(
    'postgres',
    [/SKIP LOCKED/, []],
    [/AS found/, [{ found: 1 }]],
    [/AS paused/, [{ ...HEAD, notes: 1 }]],
  );
  expect(await compactQueue(session, 'q', 'skip')).toBeUndefined();
  await start(session, 'q', claimOf('c'));
  expect(sent(/^SELECT \* FROM \(SELECT seq, line|t_sizes|INSERT/)).toEqual([]);
});

describe('in MySQL', () => {
  it('adds only the jobs whose ids no other transaction has reserved', async () => {
    const reserve = (paths: readonly unknown[]) =>
      paths.includes('q/j1') || paths.includes('q/j4') ? failWith({ errno: 1062 }) : [];
    const { engine, sent } = open('mysql', [/^INSERT INTO t_ids/, reserve]);
    expect(await engine.add(newJobs(5))).toEqual([true, false, true, true, false]);
    expect(sent(/^INSERT INTO t_jobs/)[0]!.values.filter((value) => String(value).startsWith('q/'))).toEqual([
      'q/j0',
      'q/j2',
      'q/j3',
    ]);
    expect(sent(/^INSERT INTO t_sizes.*,3\)/)).toHaveLength(1);
  });

  it.each([
    [3, 0],
    [2, 1],
  ])('when renewing three jobs updates %i rows, falls back to %i transactions', async (affectedRows, count) => {
    const ids = ['a', 'b', 'c'];
    const rows = ids.map((id, seq) => rowOf(id, seq, { claim: 'ours', stage: RUNNING }));
    const { engine, sent, transaction } = open(
      'mysql',
      [/^SELECT seq/, rows],
      [/^UPDATE/, [{ affectedRows }, undefined!]],
    );
    await engine.claim('q', claimOf('ours', { isRepeat: true }));
    transaction.mockClear();
    const renewals = ids.map((id) => ({ id, claim: 'ours', type: 'renew', ttlMs: 9 }) as const);
    expect(await engine.settle('q', renewals)).toEqual([true, true, true]);
    expect(sent(/IN \(0,1,2\) AND stage = 5 AND claim = CASE .* AND NOT \(outcome/)).toHaveLength(1);
    expect(transaction).toHaveBeenCalledTimes(count);
  });

  it('does not mistake a deadlock for a duplicate id', async () => {
    const { engine } = open('mysql', [/^INSERT INTO t_ids/, () => failWith({ errno: 1213 })]);
    await expect(engine.add(newJobs(1))).rejects.toMatchObject({ errno: 1213 });
  });

  it('locks a job by sequence number, and returns the row as read under the lock', async () => {
    const { session, sent } = open(
      'mysql',
      [/by_path/, [rowOf('a', 1), rowOf('b', 2)]],
      [/FOR UPDATE/, [rowOf('b', 2, { claim: 'new' })]],
    );
    expect([...(await session.find(['q/a', 'q/b'], 'wait')).values()]).toMatchObject([{ seq: 2, claim: 'new' }]);
    expect(sent(/by_path.*FOR UPDATE/)).toEqual([]);
  });

  it('frees the id of a removed job', async () => {
    const { engine, sent } = open('mysql', [/^SELECT seq/, [rowOf('a', 1, { stage: DONE })]]);
    await engine.remove('q', ['a']);
    expect(sent(/^DELETE t_ids/)).toMatchObject([{ values: ['q/a'] }]);
  });

  it('enforces unique ids through a separate table', () => {
    expect(schemaOf('mysql', 't').join()).toMatch(/^(?!.*UNIQUE).*t_ids.*INDEX by_path/s);
  });
});
