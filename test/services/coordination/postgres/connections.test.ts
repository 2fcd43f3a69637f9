import { describe, expect, it, vi } from 'vitest';
import { QuorateError, TimeoutError } from '../../../../src/core/errors.ts';
import { Reporter } from '../../../../src/core/report.ts';
import { postgresError, isCollision, needsSchemaSetup } from '../../../../src/engines/sql/postgres-errors.ts';
import { VirtualClock } from '../../../../src/entries/testing.ts';
import { createPool, type PoolOptions } from '../../../../src/services/coordination/postgres/connections.ts';
import { StatementRunner } from '../../../../src/services/coordination/postgres/statements.ts';
import { createLazyQuery } from '../../../../src/services/coordination/postgres/user-pool.ts';

const { signal } = new AbortController();
const failure = (code: string, message = 'refused'): Error => Object.assign(new Error(message), { code });

/** A mock of the driver's connection pool. */
function driverPool(url: string, options: { max: number; onclose: () => void; onnotice: (notice: object) => void }) {
  return {
    url,
    options,
    typed: (value: unknown, type: number) => [value, type],
    unsafe: vi.fn(async (): Promise<object[]> => []),
    listen: vi.fn(async () => {}),
    end: vi.fn(async () => {}),
  };
}

function open(changes?: Partial<PoolOptions>) {
  const pools: ReturnType<typeof driverPool>[] = [];
  const driver = (...args: Parameters<typeof driverPool>) => {
    if (typeof args[0] !== 'string') return {}; // this call only probes the driver's version
    pools.push(driverPool(...args));
    return pools.at(-1);
  };
  const settings = {
    clock: new VirtualClock(),
    callTimeoutMs: 6000,
    tls: null,
    report: vi.fn(),
    reporter: new Reporter({}),
    hint: vi.fn(),
  };
  const pool = createPool(driver as never, {
    ...settings,
    url: 'postgres://me@a,b,c/db',
    maxConnections: 7,
    channel: 'shop',
    ...changes,
  });
  const demote = async (at: number): Promise<void> => {
    pools[at]!.unsafe.mockRejectedValue(failure('25006'));
    await expect(pool.query('', [], signal)).rejects.toThrow('refused');
  };
  const statements = new StatementRunner({ ...settings, pool, schema: 'shop', pollMs: 1 });
  return { ...settings, pool, pools, usual: pools[0]!, demote, statements };
}

describe('the PostgreSQL connection pool', () => {
  it.each([
    [2, [1]],
    [3, [1, 1]],
    [7, [5, 1]],
  ])('splits %i connections into pools of %j, plus one for LISTEN', (maxConnections, sizes) => {
    expect(open({ maxConnections }).pools.map(({ options }) => options.max)).toEqual(sizes);
  });

  it('configures the driver to connect only to the primary and to verify its certificate', () => {
    expect(open({ url: 'postgres://a,b', tls: { ca: 'ours' } }).usual.options).toMatchObject({
      target_session_attrs: 'primary',
      connect_timeout: 3,
      ssl: { ca: 'ours', rejectUnauthorized: true },
    });
  });

  it('sends each parameter with an explicit type', async () => {
    const { pool, usual } = open();
    await pool.query('q', ['', null, Uint8Array.of(1)], signal);
    expect(usual.unsafe).toHaveBeenCalledWith('q', [['', 25], null, [Uint8Array.of(1), 17]]);
  });

  it('sends nothing for a call that is already aborted', async () => {
    await expect(open().pool.query('', [], AbortSignal.abort())).rejects.toThrow();
  });

  it('reconnects to the next host each time the primary is demoted', async () => {
    const { pools, usual, demote } = open();
    await Promise.all([demote(0), demote(0)]);
    await demote(2);
    expect(pools.slice(2).map(({ url }) => url)).toEqual(['postgres://me@b,c,a/db', 'postgres://me@c,a,b/db']);
    expect(usual.end.mock.calls).toEqual([[{ timeout: 6 }]]);
  });

  it('runs LISTEN once, and again on a new primary', async () => {
    const { pool, pools, hint, demote } = open();
    pool.listen();
    pool.listen();
    await demote(0);
    expect(pools.map(({ listen }) => listen.mock.calls)).toEqual([
      [['shop', hint, expect.anything()]],
      [],
      [['shop', hint, expect.anything()]],
    ]);
  });

  it('reports a failed LISTEN, and retries on the next call', async () => {
    const { pool, usual, clock, report } = open();
    usual.listen.mockRejectedValueOnce(failure('42501'));
    pool.listen();
    await clock.run(1);
    pool.listen();
    expect(report.mock.calls).toMatchObject([[{ code: 'unauthorized' }]]);
    expect(usual.listen).toHaveBeenCalledTimes(2);
  });

  it.each([
    ['cancels a statement that is still queued', null, new Error('given up'), [1, 2]],
    [
      'reconnects after a timeout, without cancelling a statement that was already sent',
      {},
      new TimeoutError('it', 1),
      [0, 3],
    ],
  ])('%s', (_, state, reason, expected) => {
    const { pool, pools, usual } = open();
    const cancel = vi.fn();
    const call = new AbortController();
    Object.assign(usual, { unsafe: () => Object.assign(Promise.withResolvers<void>().promise, { state, cancel }) });
    void pool.query('', [], call.signal);
    call.abort(reason);
    expect([cancel.mock.calls.length, pools.length]).toEqual(expected);
  });

  it("reports an unknown outcome when a write's wait for the standby is cancelled", async () => {
    const { pool, usual } = open();
    for (let times = 0; times < 3; times++) {
      const writing = pool.query('', [], signal);
      usual.options.onnotice({ routine: 'SyncRepWaitForLSN' });
      await expect(writing).rejects.toMatchObject({ code: 'unavailable', outcome: 'unknown' });
      await pool.query('', [], signal);
    }
  });

  it('also sends session renewals on the main pool until the dedicated connection works', async () => {
    const { pools, statements } = open();
    pools[1]!.unsafe.mockRejectedValueOnce(failure('53300'));
    for (let times = 0; times < 3; times++) await statements.run('renewal', undefined, (send) => send(''));
    expect(pools.map(({ unsafe }) => unsafe.mock.calls.length)).toEqual([2, 3]);
  });

  it('falls back to the main pool when the renewal connection closes, and fails only if both fail', async () => {
    const { pool, pools, usual } = open();
    await pool.urgentQuery('', [], signal);
    pools[1]!.options.onclose();
    pools[1]!.unsafe.mockRejectedValue(failure('53300'));
    expect(await pool.urgentQuery('', [], signal)).toEqual([]);
    usual.unsafe.mockRejectedValue(failure('57P01'));
    await expect(pool.urgentQuery('', [], signal)).rejects.toMatchObject({ code: '53300' });
  });

  it('acknowledges a write despite unrelated server notices', async () => {
    const { pool, usual } = open();
    const writing = pool.query('', [], signal);
    usual.options.onnotice({ routine: 'exec_stmt_raise' });
    expect(await writing).toEqual([]);
  });

  it('does not run LISTEN after it is closed', async () => {
    const { pool, usual } = open();
    await pool.close();
    pool.listen();
    expect(usual.listen).not.toHaveBeenCalled();
  });

  it('ends all connections when it is closed, and opens no more', async () => {
    const { pools, demote, statements } = open();
    await statements.close();
    await demote(0);
    expect(pools.map(({ end }) => end.mock.calls.length)).toEqual([1, 1]);
  });
});

describe("a connection from the user's pool", () => {
  const lend = (code: string, discard: () => void) => {
    const connection = (work: (...args: unknown[]) => unknown) => work(() => Promise.reject(failure(code)), discard);
    return createLazyQuery({ dialect: 'postgres', connection } as never);
  };

  it.each([
    ['25006', 1],
    ['40001', 0],
  ])('is discarded only after a read-only error from a standby: %s', async (code, times) => {
    const discard = vi.fn();
    await expect(lend(code, discard)('', [], signal)).rejects.toMatchObject({ code });
    expect(discard).toHaveBeenCalledTimes(times);
  });

  it('leaves the outcome unknown when it breaks', async () => {
    const broken = new QuorateError('database-unavailable', 'cut', { cause: failure('ECONNRESET') });
    const query = createLazyQuery({ dialect: 'postgres', connection: () => Promise.reject(broken) } as never);
    expect(await query('', [], signal).then(null, postgresError)).toMatchObject({
      code: 'unavailable',
      outcome: 'unknown',
    });
  });

  it('is not used for a call that is already aborted', async () => {
    await expect(lend('', () => {})('', [], AbortSignal.abort(new Error('late')))).rejects.toThrow('late');
  });
});

it.each([
  ['28P01', '', 'unauthorized', 'failed'],
  ['3D000', '', 'wrong-server', 'failed'],
  ['22021', '', 'invalid-key', 'failed'],
  ['25006', '', 'unavailable', 'failed'],
  ['55P03', '', 'unavailable', 'failed'],
  ['55000', 'no replica identity', 'not-supported', 'failed'],
  ['57P01', '', 'unavailable', 'unknown'],
  ['57P03', '', 'unavailable', 'failed'],
  ['08P01', 'no such user', 'unauthorized', 'failed'],
  ['08P01', 'query_wait_timeout', 'unavailable', 'failed'],
  ['08P01', 'server conn crashed', 'unavailable', 'unknown'],
  ['ECONNRESET', '', 'unavailable', 'unknown'],
])('`postgresError` maps %s "%s" to %s with outcome %s', (state, message, code, outcome) => {
  expect(postgresError(new Error('wrapped', { cause: failure(state, message) }))).toMatchObject({ code, outcome });
});

it('only collisions and missing-schema errors are classified as retryable', () => {
  const codes = ['40001', '40003', '40P01', '23505', '57P01', '3F000', '42P01', '42883', '55000'];
  expect(codes.filter((code) => isCollision(failure(code)))).toEqual(['40001', '40P01', '23505']);
  expect(codes.filter((code) => needsSchemaSetup(failure(code)))).toEqual(['3F000', '42P01', '42883']);
});

it('a persistent "already exists" error is reported as a wrong schema, not a collision', () => {
  const taken = failure('42P07', 'relation "sessions" already exists');
  expect([isCollision(taken, 5), isCollision(taken, 6), isCollision(failure('40001'), 6)]).toEqual([true, false, true]);
  expect(postgresError(taken).message).toMatch(/"sessions".*choose another schema/);
});
