import { beforeAll, expect, it } from 'vitest';
import { VirtualClock } from '../../../../src/entries/testing.ts';
import { XaBranches, type Database, type Query, type XaOptions } from '../../../../src/entries/transaction.ts';
import { CLOSING_MS, PIN_MS, COOLDOWN_MS } from '../../../../src/services/transaction/xa/pinned-connections.ts';
import { onDatabases } from '../databases.ts';
import { connectionReset, intercept, withClock } from '../intercept.ts';
import { TestCoordinator } from '../test-coordinator.ts';

onDatabases(['mariadb', 'mysql'], 'the connection of a prepared branch', (here) => {
  const coordinator = new TestCoordinator();
  const open = (database: Database, options: Partial<XaOptions> = {}) =>
    new XaBranches(database, { coordinator: coordinator.id, ...options });
  const start = async () => coordinator.context(await coordinator.begin(), 'note');
  const select = async (query: Query, what: string) => Number((await query(`SELECT ${what} AS it`))[0]!['it']);
  const read = (what: string, database = here.database) => database.connection((query) => select(query, what));
  const isOpen = async (id: number) =>
    (await read(`(SELECT COUNT(*) FROM information_schema.processlist WHERE id = ${id})`)) === 1;
  const isCommitted = async ({ transaction }: { readonly transaction: string }) =>
    (await read(
      `(SELECT COUNT(*) FROM quorate_fence WHERE transaction_id = '${transaction}' AND operation = 'run')`,
    )) === 1;
  const idOfConnection = (query: Query) => select(query, 'CONNECTION_ID()');

  /** Advances the clock until the confirm or cancel settles. */
  const finish = async (clock: VirtualClock, ending: unknown): Promise<void> => {
    let isOver = false;
    const over = Promise.resolve(ending).finally(() => (isOver = true));
    while (!isOver) await Promise.all([clock.run(CLOSING_MS), read('1')]);
    await over;
  };

  beforeAll(() => open(here.database).createTable());

  it.each(['confirm', 'cancel'] as const)(
    'a pinned connection is reused after %s, with its original settings',
    async (end) => {
      const pool = here.open();
      const before = await read('@@innodb_lock_wait_timeout', pool);
      const database = withClock(pool, new VirtualClock());
      const [branch, context] = [open(database).branch(idOfConnection), await start()];
      const id = await branch.run(context);
      await branch[end](context);
      const timeoutOfIt = `IF(CONNECTION_ID() = ${id}, @@innodb_lock_wait_timeout, 0)`;
      const ofAll = () => Promise.all(Array.from({ length: 8 }, () => read(timeoutOfIt, pool)));
      await expect.poll(ofAll).toContain(before);
    },
  );

  it('a pinned connection is closed if no decision arrives within PIN_MS', async () => {
    const clock = new VirtualClock();
    const [branch, context] = [open(withClock(here.database, clock)).branch(idOfConnection), await start()];
    const id = await branch.run(context);
    await clock.run(PIN_MS - 1);
    expect(await isOpen(id)).toBe(true);
    await clock.run(1);
    await expect.poll(() => isOpen(id)).toBe(false);
    await finish(clock, branch.confirm(context));
    expect(await isCommitted(context)).toBe(true);
  });

  it('a connection is closed immediately if its database already has maxKept pinned connections', async () => {
    const clock = new VirtualClock();
    const database = withClock(here.database, clock);
    const branch = () => open(database, { maxKept: 1 }).branch(idOfConnection);
    const [first, second] = [await start(), await start()];
    const ids = [await branch().run(first), await branch().run(second)];
    await expect.poll(() => Promise.all(ids.map(isOpen))).toEqual([true, false]);
    await finish(clock, Promise.all([branch().confirm(first), branch().confirm(second)]));
  });

  it('no connection is pinned for COOLDOWN_MS after a pinned connection has timed out', async () => {
    const clock = new VirtualClock();
    const branch = open(withClock(here.database, clock)).branch(idOfConnection);
    const [slow, soon, later] = [await start(), await start(), await start()];
    await branch.run(slow);
    await clock.run(PIN_MS);
    const closed = await branch.run(soon);
    await expect.poll(() => isOpen(closed)).toBe(false);
    await clock.run(COOLDOWN_MS);
    const kept = await branch.run(later);
    await finish(clock, Promise.all([slow, soon, later].map((context) => branch.confirm(context))));
    expect(await isOpen(kept)).toBe(true);
  });

  it('a branch is not committed until CLOSING_MS after its original connection was closed', async () => {
    const clock = new VirtualClock();
    const times: number[] = [];
    const note = (text: string) => text.startsWith('XA COMMIT') && times.push(clock.now());
    const database = intercept(here.database, (text, run) => (note(text), run()), clock);
    const [branch, context] = [open(database, { maxKept: 0 }).branch(idOfConnection), await start()];
    const id = await branch.run(context);
    const closedAt = clock.now();
    const confirming = branch.confirm(context);
    await expect.poll(() => isOpen(id)).toBe(false);
    await finish(clock, confirming);
    expect(times[0]).toBeGreaterThanOrEqual(closedAt + CLOSING_MS);
  });

  it('commits from another connection if the pinned connection drops', async () => {
    let commits = 0;
    const database = intercept(here.database, (text, run) =>
      text.startsWith('XA COMMIT') && commits++ === 0 ? Promise.reject(connectionReset()) : run(),
    );
    const [branch, context] = [open(database).branch(idOfConnection), await start()];
    await branch.run(context);
    await branch.confirm(context);
    expect(await isCommitted(context)).toBe(true);
  });

  it.each(['confirm', 'recover', 'settle'] as const)(
    '`%s` still commits a branch when the first XA COMMIT reports success but has no effect',
    async (way) => {
      let commits = 0;
      const database = intercept(here.database, (text, run) =>
        text.startsWith('XA COMMIT') && commits++ === 0 ? Promise.resolve([]) : run(),
      );
      const [xa, context] = [open(database, { maxKept: 0 }), await start()];
      const branch = xa.branch(idOfConnection);
      await branch.run(context);
      await coordinator.decide(context.transaction, 'commit');
      if (way === 'confirm') await branch.confirm(context);
      if (way === 'recover') await xa.recover({ store: coordinator.store, olderThanMs: 0 });
      if (way === 'settle')
        await xa.settle({ ...context, coordinator: coordinator.id }, 'commit', 'ann: it cannot wait');
      expect(await isCommitted(context)).toBe(true);
    },
  );

  it('rejects a negative maxKept', () => {
    expect(() => open(here.database, { maxKept: -1 })).toThrow(/maxKept is -1/);
  });
});
