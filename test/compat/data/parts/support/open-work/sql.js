// Only on SQL: the tombstone of a removed job, the token of a keyed job, and a fence result with a bigint.
import assert from 'node:assert/strict';
import * as transaction from 'quorate/transaction';

/** The first releases have this class only under its old name. */
const Fence = transaction.BranchFence ?? transaction.Fence;

/** A tombstone lasts until the clock passes its token, which counts seconds since 2026. This one lasts until 2057. */
const TOKEN = 1e9;
const DEBIT = { transaction: 't-1', branch: 'debit', operation: 'run' };

async function nextToken(jobs, options) {
  const queue = jobs.queue('tokens');
  const worker = queue.work(({ token }) => Number(token));
  return queue.result((await queue.add(null, options)).id).finally(() => worker.close());
}

export const stored = [/token:[^\n]{0,20}reused/, /bigints:/];

export async function make({ jobs, database }, { prefix = 'quorate' }) {
  await nextToken(jobs, { id: 'reused' });
  await database.connection((query) => query(`UPDATE ${prefix}_jobs_jobs SET token = ${TOKEN} WHERE queue = 'tokens'`));
  await jobs.queue('tokens').remove('reused');
  const fence = new Fence(database);
  await fence.createTable();
  await fence.run(DEBIT, () => ({ left: 5n }));
  return { keyedToken: await nextToken(jobs, { key: 'ann' }) };
}

export async function check({ jobs, database }, { keyedToken }) {
  assert.ok((await nextToken(jobs, { id: 'reused' })) > TOKEN, 'the tokens of a reused id keep rising');
  assert.ok((await nextToken(jobs, { key: 'ann' })) > keyedToken, 'the tokens of a key keep rising');
  assert.deepEqual((await new Fence(database).run(DEBIT, () => 'ran again')).result, { left: 5n });
}
