import { DatabaseSync } from 'node:sqlite';
import { beforeEach, describe, expect, it, vi } from 'vitest';
import { sqliteDatabase, XaBranches, type TransactionState } from '../../../../src/entries/transaction.ts';
import { PIN_MS } from '../../../../src/services/transaction/xa/pinned-connections.ts';
import { connectionReset } from '../intercept.ts';
import { MockServer } from '../mock-server.ts';
import { Latch } from '../latch.ts';
import { smallPool } from './small-pool.ts';

const coordinator = 'the-coordinator-of-the-shop';
const contextOf = (transaction: string) => ({ transaction, branch: "d'é:%", signal: new AbortController().signal });
const storeInState = (state: TransactionState | null) => ({ get: () => Promise.resolve(state && { state }) });

let server: MockServer;
let xa: XaBranches;
const markerBranch = (text: string) => xa.branch(server.insertMarker(text));
const codeOf = (call: unknown) =>
  server.settle(call).then(
    () => 'ok',
    (error: { readonly code: string }) => error.code,
  );

function start(dialect: 'postgres' | 'mysql', maxKept = 4): void {
  server = new MockServer(dialect);
  xa = new XaBranches(server.database, { coordinator, maxKept });
}

/** Prepares a branch, and waits until its connection is released. */
async function leavePrepared(transaction: string, branches = xa): Promise<void> {
  await branches.branch(server.insertMarker(transaction)).run(contextOf(transaction));
  await server.clock.run(1000);
}

describe.each(['postgres', 'mysql'] as const)('an XA branch on a mock %s server', (dialect) => {
  beforeEach(() => start(dialect));

  it.each([
    ['confirm', ['a'], 'cancel', 'branch-committed'],
    ['cancel', [], 'confirm', 'branch-lost'],
  ] as const)(
    '%s is idempotent, and later work or the opposite decision is rejected',
    async (end, notes, other, code) => {
      const branch = markerBranch('a');
      expect([await branch.run(contextOf('a')), server.markers]).toEqual(['a', []]);
      expect(await codeOf(branch.run(contextOf('a')))).toBe('branch-prepared');
      for (let i = 0; i < 2; i++) await server.settle(branch[end](contextOf('a')));
      expect([await codeOf(branch.run(contextOf('a'))), await codeOf(branch[other](contextOf('a')))]).toEqual([
        'branch-ended',
        code,
      ]);
      expect([server.markers, await xa.prepared()]).toEqual([notes, []]);
    },
  );

  it('confirms or cancels each branch of a transaction independently', async () => {
    const contexts = ['x', 'y', 'z'].map((name) => ({ ...contextOf('t'), branch: name }));
    const branch = xa.branch((query, context) => server.insertMarker(context.branch)(query));
    for (const context of contexts) expect(await server.settle(branch.run(context))).toBe(context.branch);
    await server.settle(branch.cancel(contexts[0]!));
    await server.settle(branch.confirm(contexts[1]!));
    expect([server.markers, await xa.prepared()]).toMatchObject([['y'], [{ branch: 'z' }]]);
  });

  it('recovery leaves a branch prepared while the decision store is failing', async () => {
    await leavePrepared('a');
    await expect(
      xa.recover({ store: { get: () => Promise.reject(connectionReset()) }, olderThanMs: 0 }),
    ).rejects.toThrow('cut');
    expect(await xa.prepared()).toHaveLength(1);
  });

  it('sets a lock timeout before the work, and prepares after it', async () => {
    const sent: string[] = [];
    server.before = (text) => void sent.push(text);
    await leavePrepared('a', new XaBranches(server.database, { coordinator, lockTimeoutMs: 1250 }));
    expect(sent.join()).toMatch(
      dialect === 'mysql'
        ? /lock_wait_timeout = 2,XA START.*XA END.*XA PREPARE/s
        : /BEGIN.*'lock_timeout', '1250', true.*PREPARE/s,
    );
  });

  it('rejects `run` after a cancel has rolled the branch back', async () => {
    await leavePrepared('a');
    await server.settle(markerBranch('a').cancel(contextOf('a')));
    expect(await codeOf(markerBranch('a').run(contextOf('a')))).toBe('branch-ended');
  });

  it('`settle` rolls a branch back only if the transaction and branch names both match', async () => {
    await leavePrepared('a');
    const id = (await xa.prepared())[0]!;
    for (const other of [{ branch: 'other' }, { transaction: 'other' }])
      expect(await codeOf(xa.settle({ ...id, ...other }, 'abort', 'ann'))).toBe('not-prepared');
    await server.settle(xa.settle(id, 'abort', 'ann'));
    expect([server.markers, await xa.prepared()]).toEqual([[], []]);
  });

  it('recovery rolls back the branch of a failed step, even if the transaction committed', async () => {
    await leavePrepared('a');
    const steps = [{ name: contextOf('a').branch, value: '{"error":{}}' }];
    const store = { get: async () => ({ state: 'committed' as const, steps }) };
    expect(await server.settle(xa.recover({ store, olderThanMs: 0 }))).toMatchObject([{ state: 'rolled-back' }]);
  });

  it('`cancel` succeeds even if the name is too long to prepare', async () => {
    expect(await codeOf(markerBranch('a').cancel(contextOf('é'.repeat(40))))).toBe('ok');
  });

  it('rejects `run` if the cancel arrived first', async () => {
    await server.settle(markerBranch('a').cancel(contextOf('a')));
    expect(await codeOf(markerBranch('a').run(contextOf('a')))).toBe('branch-ended');
  });

  it('fails with `lock-timeout`, without a retry, on a row locked by another branch', async () => {
    await leavePrepared('a');
    let runs = 0;
    const second = xa.branch((query) => (runs++, server.insertMarker('a')(query)));
    expect([await codeOf(second.run(contextOf('b'))), runs]).toEqual(['lock-timeout', 1]);
  });

  it.each([2, 5])("can be confirmed even if blocked branches outnumber the pool's %i connections", async (size) => {
    const branch = new XaBranches(smallPool(server.database, size), { coordinator, maxKept: 0 }).branch(
      async (_, { transaction }) => {
        if (transaction !== 'first') await ended.comes;
      },
    );
    const ended = new Latch();
    await server.settle(branch.run(contextOf('first')));
    const waiting = Array.from({ length: 8 }, async (_, n) => branch.run(contextOf(`t${n}`)));
    await server.clock.run(500);
    await server.settle(branch.confirm(contextOf('first')));
    ended.come();
    await server.settle(Promise.all(waiting));
    expect(await xa.prepared()).toHaveLength(8);
  });

  it('on a single-connection pool, retries short lock waits until the lock timeout', async () => {
    await leavePrepared('a');
    let runs = 0;
    const alone = new XaBranches(smallPool(server.database, 1), { coordinator });
    const second = alone.branch((query) => (runs++, server.insertMarker('a')(query)));
    expect(await codeOf(second.run(contextOf('b')))).toBe('lock-timeout');
    expect(runs).toSatisfy((count: number) => count > 10 && count < 40);
  });

  it('stops waiting for a connection when its signal aborts', async () => {
    const [done, controller, reason] = [new Latch(), new AbortController(), new Error('given up')];
    const branch = new XaBranches(smallPool(server.database, 2), { coordinator }).branch(() => done.comes);
    const first = branch.run(contextOf('a'));
    server.clock.after(100, () => controller.abort(reason));
    await expect(server.settle(branch.run({ ...contextOf('b'), signal: controller.signal }))).rejects.toBe(reason);
    done.come();
    await server.settle(first);
    expect(await xa.prepared()).toMatchObject([{ transaction: 'a' }]);
  });

  it('`cancel` waits for running work until it times out or its signal aborts', async () => {
    const [done, controller, reason] = [new Latch(), new AbortController(), new Error('given up')];
    const branch = xa.branch(() => done.comes);
    const running = branch.run(contextOf('a'));
    await server.clock.run(1);
    expect(await codeOf(branch.cancel(contextOf('a')))).toBe('branch-busy');
    server.clock.after(100, () => controller.abort(reason));
    await expect(server.settle(branch.cancel({ ...contextOf('a'), signal: controller.signal }))).rejects.toBe(reason);
    server.clock.after(100, () => done.come());
    await server.settle(Promise.all([running, branch.cancel(contextOf('a'))]));
    expect(await xa.prepared()).toEqual([]);
  });

  it.each([
    ['committing', 'committed', ['a']],
    ['committed', 'committed', ['a']],
    ['aborting', 'rolled-back', []],
    [null, 'rolled-back', []],
    ['open', 'open', []],
  ] as const)('recovery follows the stored transaction state %s', async (stored, state, notes) => {
    await leavePrepared('a');
    expect(await xa.recover({ store: storeInState(stored) })).toEqual([]); // the branch is too recent
    const recovered = await server.settle(xa.recover({ store: storeInState(stored), olderThanMs: 500 }));
    expect([recovered, server.markers]).toMatchObject([
      [{ transaction: 'a', branch: contextOf('a').branch, state }],
      notes,
    ]);
    expect(await xa.prepared()).toHaveLength(Number(state === 'open'));
  });

  it("recovery skips other coordinators' branches, and continues after a branch fails", async () => {
    await leavePrepared('a', new XaBranches(server.database, { coordinator: 'the-coordinator-of-the-bank' }));
    for (const name of ['b', 'c']) await leavePrepared(name);
    server.before = (text) => {
      if (/COMMIT.*[:']b[:']/.test(text)) throw connectionReset();
    };
    const recover = async (more: object) =>
      (await xa.recover({ store: storeInState('committing'), olderThanMs: 0, ...more })).map(({ state }) => state);
    expect(await recover({ orphanAfterMs: 0 })).toEqual(['orphan', 'failed', 'committed']);
    expect([await recover({}), server.markers]).toEqual([['failed'], ['c']]);
  });

  it('`settle` cannot change its decision, even if the first attempt failed', async () => {
    await leavePrepared('a');
    const id = (await xa.prepared())[0]!;
    expect(await codeOf(xa.settle({ ...id, coordinator: 'other' }, 'abort', 'ann'))).toBe('not-prepared');
    expect(await codeOf(xa.settle(id, 'committed' as never, 'ann'))).toBe('invalid-option');
    expect(await codeOf(xa.settle(id, 'abort', ' '))).toBe('invalid-option');
    server.before = (text) => {
      if (/^XA COMMIT|^COMMIT PREPARED/.test(text)) throw connectionReset();
    };
    expect(await codeOf(xa.settle(id, 'commit', 'ann'))).toBe('database-unavailable');
    server.before = () => {};
    expect(await codeOf(xa.settle(id, 'abort', 'bob'))).toBe('settled');
    await xa.settle(id, 'commit', 'bob');
    expect([server.markers, await xa.settled()]).toMatchObject([['a'], [{ decision: 'commit', reason: 'ann' }]]);
  });

  it('rejects names that are too long or are not valid Unicode', async () => {
    for (const context of [
      { ...contextOf('a'), branch: 'é'.repeat(40) },
      contextOf('é'.repeat(40)),
      contextOf('\ud800'),
    ])
      expect(await codeOf(markerBranch('a').run(context))).toBe('invalid-option');
  });
});

it.each([
  ['55000', 'prepare-disabled'],
  ['53200', 'overloaded'],
])('an XA branch maps the PostgreSQL error %s from PREPARE to its own error code', async (code, explained) => {
  start('postgres');
  server.before = (text) => {
    if (text.startsWith('PREPARE')) throw Object.assign(new Error('no'), { code });
  };
  expect(await codeOf(markerBranch('a').run(contextOf('a')))).toBe(explained);
});

it('an XA branch fails on PostgreSQL if its work ends the transaction', async () => {
  start('postgres');
  expect(await codeOf(xa.branch((query) => query('ROLLBACK')).run(contextOf('a')))).toBe('transaction-over');
});

it('prepared XA branches keep at most `maxKept` MySQL connections open', async () => {
  start('mysql', 1);
  const closedBy = async (name: string): Promise<number> => {
    const before = server.closed;
    await markerBranch(name).run(contextOf(name));
    await server.clock.run(1);
    return server.closed - before;
  };
  expect([await closedBy('a'), await closedBy('b')]).toEqual([0, 1]);
  await markerBranch('a').confirm(contextOf('a'));
  expect(await closedBy('c')).toBe(0);
  await server.clock.run(PIN_MS);
  expect([server.closed, await closedBy('d'), server.markers]).toEqual([2, 1, ['a']]);
});

it('XaBranches rejects SQLite, and a coordinator name that may not be unique', () => {
  const database = sqliteDatabase(new DatabaseSync(':memory:'));
  expect(() => new XaBranches(database, { coordinator })).toThrow(/use AtBranches/);
  expect(() => new XaBranches(database, { coordinator: 'shop' })).toThrow(/coordinator is "shop".*UUID/);
});

describe('the XA connection queue', () => {
  beforeEach(() => start('postgres'));

  it.each([
    ['is undecided', ['a', 'old', 'b', 'c']],
    ['was cancelled', ['a', 'b', 'c', 'old']],
  ])('reserves the last connection for a transaction with a prepared branch (which %s)', async (state, order) => {
    const done = new Latch();
    const begun: string[] = [];
    xa = new XaBranches(smallPool(server.database, 2), { coordinator });
    await server.settle(markerBranch('old').run(contextOf('old')));
    if (state === 'was cancelled') await server.settle(markerBranch('old').cancel(contextOf('old')));
    const branch = xa.branch((_, { transaction }) => (begun.push(transaction), done.comes));
    const running = ['a', 'b', 'c', 'old'].map(async (name) => branch.run({ ...contextOf(name), branch: 'next' }));
    await server.clock.run(500);
    expect(begun).toEqual(order.slice(0, order.indexOf('b')));
    done.come();
    await server.settle(Promise.all(running));
    expect(begun).toEqual(order);
  });

  it('does not retry work on the last connection unless it failed on a lock', async () => {
    const work = vi.fn(() => Promise.reject(new Error('sold out')));
    const branch = new XaBranches(smallPool(server.database, 1), { coordinator }).branch(work);
    await expect(server.settle(branch.run(contextOf('a')))).rejects.toThrow('sold out');
    expect(work).toHaveBeenCalledOnce();
  });

  it('rejects all queued branches when the database is unavailable, then serves new branches', async () => {
    vi.spyOn(server.database, 'connection').mockRejectedValueOnce(connectionReset());
    const ends = await Promise.allSettled([...'abc'].map(async (name) => markerBranch(name).run(contextOf(name))));
    expect(ends).toMatchObject(Array(3).fill({ reason: { code: 'ECONNRESET' } }));
    expect(await codeOf(markerBranch('d').run(contextOf('d')))).toBe('ok');
  });
});
