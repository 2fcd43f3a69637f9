import { readFileSync } from 'node:fs';
import { DatabaseSync } from 'node:sqlite';
import { beforeEach, describe, expect, it } from 'vitest';
import {
  BranchFence,
  FinalError,
  inDatabase,
  saga,
  sqliteDatabase,
  TransactionTable,
  type Branch,
} from '../../../../src/entries/transaction.ts';
import { Scene } from './scene.ts';

describe('an open saga of 0.1.0, which recorded `inDatabase` steps only in their fence', () => {
  let scene: Scene;
  let store: TransactionTable;
  let fence: BranchFence;

  beforeEach(async () => {
    scene = new Scene();
    const handle = new DatabaseSync(':memory:');
    handle.exec(readFileSync(new URL('stored-sagas.sql', import.meta.url), 'utf8'));
    // Moves the stored times to the present, so that the sagas never time out.
    handle.exec(`UPDATE quorate_transactions SET began = ${Date.now()}, due = ${Date.now()}`);
    handle.exec('UPDATE quorate_fence SET created = CURRENT_TIMESTAMP');
    const database = sqliteDatabase(handle, { clock: scene.clock });
    [store, fence] = [new TransactionTable(database), new BranchFence(database)];
    await scene.settle(store.createTables().then(() => fence.createTable()));
    return () => handle.close();
  });

  /** A `db` step runs in the database, and `tcc` is a reservation. `pass` and `refuse` are outcomes of `ship`. */
  function branchOf(name: string): Branch<unknown> {
    if (name === 'refuse') return { run: () => Promise.reject(new FinalError('no')), cancel() {} };
    if (name === 'pass') return { run: () => name, cancel() {} };
    const work = { run: scene.logAction(name), cancel: scene.logAction(`cancel ${name}`) };
    if (name.startsWith('db')) return inDatabase(fence, work);
    return name === 'tcc' ? { ...work, confirm: scene.logAction('confirm tcc') } : work;
  }

  /** Resumes a stored saga with the named steps. Resolves with its result, or the code of its error. */
  async function resume(id: string, names: string): Promise<unknown> {
    const order = saga(id, async (step) => {
      const results = [];
      for (const name of names.split(' '))
        results.push(await step(name.replace(/refuse|pass/, 'ship'), branchOf(name)));
      return results.join(' ');
    });
    // The database counts leases in real time.
    const coordinator = scene.open([order], { store, leaseMs: 3_600_000 });
    const end = await scene.settle(coordinator.result(id)).catch((error: { code: string }) => error.code);
    await scene.settle(coordinator.close());
    return end;
  }

  it.each([
    ['pass', 'db1 tcc call db2 pass', ['confirm tcc']],
    ['refuse', 'transaction-aborted', ['cancel db2', 'cancel call', 'cancel tcc', 'cancel db1']],
  ])('repeats no completed step, and confirms or cancels each once (last step: %s)', async (last, end, finished) => {
    expect(await resume('db1-tcc', `db1 tcc call db2 ${last}`)).toBe(end);
    expect(scene.log).toEqual(['call', 'db2', ...finished]);
    expect(scene.problems).toEqual([]);
  });

  it.each(['call db1 db2', 'db2', 'db3 db2'])(
    'needs attention in an abort if a completed step was removed from the code (new steps: %s)',
    async (names) => {
      expect(await resume('aborting', `${names} pass`)).toBe('needs-attention');
      expect(scene.problems.join()).toContain('db1 was done');
      const idle = scene.open([], { store });
      await scene.settle(idle.operator.retry('aborting').then(() => idle.close()));
      expect(await resume('aborting', 'db1 db2 pass')).toBe('transaction-aborted');
      expect(scene.log.filter((line) => line.startsWith('cancel db')).sort()).toEqual(['cancel db1', 'cancel db2']);
    },
  );

  it.each(['tcc', 'call'])('pauses if its function no longer calls the step %s', async (name) => {
    expect(await resume(`${name}-db2`, 'db2 pass')).toBe('needs-attention');
    expect(scene.problems).toEqual([expect.stringContaining(`no longer calls ${name};`)]);
  });
});
