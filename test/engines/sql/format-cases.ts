import { expect, it, onTestFinished, vi } from 'vitest';
import { sqlStore } from '../../../src/entries/coordination/sql.ts';
import { sqlJobs } from '../../../src/entries/jobs/sql.ts';
import { sqlStreams } from '../../../src/entries/stream/sql.ts';
import { VirtualClock } from '../../../src/entries/testing.ts';
import { BranchFence, TransactionTable } from '../../../src/entries/transaction.ts';
import { PositionTable } from '../../../src/services/stream/groups/position-table.ts';
import { MessageTable } from '../../../src/services/transaction/messages/message-table.ts';
import { limitTable, SqlStore } from '../../../src/traffic/resilience/fleet/sql-store.ts';
import type { DatabaseFixture } from '../../services/transaction/databases.ts';
import { intercept } from '../../services/transaction/intercept.ts';

const OPERATION = { transaction: 't', branch: 'b', operation: 'run' };

function closeAfterTest<Part extends { close(): Promise<void> }>(part: Part): Part {
  onTestFinished(() => part.close());
  return part;
}

export function formatCases(here: DatabaseFixture): void {
  const run = (text: string) => here.database.connection((query) => query(text));

  /** For each component, creates an instance and returns calls to test on it. The first call creates its tables. */
  const parts: Record<string, (name: string) => (() => Promise<unknown>)[]> = {
    store: (prefix) => [() => closeAfterTest(sqlStore({ database: here.database, prefix })).get('a')],
    streams: (prefix) => [() => closeAfterTest(sqlStreams({ database: here.database, prefix })).createTables()],
    jobs(prefix) {
      const queue = closeAfterTest(sqlJobs({ database: here.database, prefix })).queue('mail');
      const addWithin = () => here.database.transaction((query) => queue.add(1, { query }));
      return [() => queue.add(1), ...(here.dialect === 'mysql' ? [] : [addWithin])];
    },
    positions(name) {
      const assignment = { offset: 0, isCopy: false, seek: null, requireValid() {} };
      return [() => new PositionTable(here.database, name).claim({ name, owner: 'a' }, assignment, async () => 0)];
    },
    fence(table) {
      const fence = new BranchFence(here.database, { table });
      return [
        () => fence.createTable(),
        () => fence.run(OPERATION, () => {}),
        () => fence.settle(OPERATION),
        () => fence.doneIn('t'),
        () => fence.clean(0),
      ];
    },
    sagas(table) {
      const store = new TransactionTable(here.database, { table });
      return [
        () => store.createTables(),
        () => store.create({ owner: 'a', dueInMs: 1000, id: 't', name: 'order', input: '1' }),
        () => store.get('t'),
        () => store.count(),
        () => store.list(),
        () => store.clean(0),
        () => store.claim({ owner: 'a', leaseMs: 1000, names: ['order'], limit: 1 }),
      ];
    },
    messages(name) {
      const table = new MessageTable(here.database, name, 'due');
      return [
        () => table.create(),
        () => table.add({ id: 'a', key: 'a', text: '1' }),
        () => table.failing({}),
        () => table.count(),
      ];
    },
    limits(name) {
      const store = new SqlStore(limitTable(here.database, name), '', {});
      return [() => store.charge([{ key: 'a', cost: 1, times: 1 }], 10)];
    },
  };

  it.each(Object.entries(parts))(
    '%s: rejects a newer table format, and assumes format 1 if none is recorded',
    async (part, open) => {
      const ofPart = `WHERE name LIKE 'of_${part}%'`;
      await open(`Of_${part}`)[0]!();
      expect(await run(`SELECT DISTINCT format FROM quorate_formats ${ofPart}`)).toEqual([{ format: 1 }]);
      await run(`UPDATE quorate_formats SET format = 2 ${ofPart}`);
      const calls = open(`Of_${part}`);
      const refusal = { code: 'unknown-format', message: expect.stringMatching(/of_\w+ has format 2, .* 1; install/) };
      for (const call of calls) await expect(call()).rejects.toMatchObject(refusal);
      await run(`DELETE FROM quorate_formats ${ofPart}`);
      for (const call of calls) await call();
    },
  );

  it('checks the format once, and ignores the formats of other tables', async () => {
    for (const table of ['ours', 'theirs']) await new BranchFence(here.database, { table }).createTable();
    await run("UPDATE quorate_formats SET format = 2 WHERE name = 'theirs'");
    const sent: string[] = [];
    const fence = new BranchFence(
      intercept(here.database, (text, send) => (sent.push(text), send())),
      { table: 'ours' },
    );
    await Promise.all(['a', 'b', 'c'].map((id) => fence.doneIn(id)));
    await fence.doneIn('d');
    expect(sent.filter((text) => text.startsWith('SELECT name, format'))).toHaveLength(1);
  });

  it('retries a hung table format check, and caches a successful check', async () => {
    const clock = new VirtualClock();
    const retryConflicts = vi
      .fn()
      .mockReturnValueOnce(new Promise(() => {}))
      .mockResolvedValue(undefined);
    const database = Object.create(here.database, {
      clock: { value: clock },
      retryConflicts: { value: retryConflicts },
    });
    const table = limitTable(database, 'hanging');
    void table.checkFormat();
    for (let i = 0; i < 3; i++) {
      await clock.run(100);
      await table.checkFormat();
    }
    expect(retryConflicts).toHaveBeenCalledTimes(2);
  });

  it('stores the format in the same schema as the table', async () => {
    await run(here.dialect === 'sqlite' ? "ATTACH ':memory:' AS apart" : 'CREATE SCHEMA apart');
    await limitTable(here.database, 'apart.limits').create();
    await run("UPDATE apart.quorate_formats SET format = 3 WHERE name = 'limits'");
    await expect(limitTable(here.database, 'apart.limits').create()).rejects.toThrow('format 3');
  });
}
