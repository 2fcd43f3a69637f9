// Jobs on SQL that a user's transaction has completed, cancelled and removed. The handler that completed its job hangs.
import { holds, KEEP_MS, never, plain, same } from '../tools.js';

const IDS = ['completed', 'cancelled', 'removed'];
const queueOf = (jobs) => jobs.queue('refunds', { keep: { done: { maxAgeMs: KEEP_MS }, dead: { maxAgeMs: KEEP_MS } } });

export const stored = [/refunded 30/];

export async function make({ jobs, database }) {
  const refunds = queueOf(jobs);
  for (const id of IDS) await refunds.add(30, { id, key: 'ann' });
  await new Promise((resolve) =>
    refunds.work((job) => {
      const finish = async (query) => {
        await refunds.complete(job, { query, result: `refunded ${job.input}` });
        await refunds.cancel('cancelled', { query });
        await refunds.remove('removed', { query });
      };
      resolve(database.transaction(finish));
      return never();
    }),
  );
  const [completed, cancelled] = await Promise.all(IDS.map((id) => refunds.get(id)));
  holds([completed, cancelled], [{ state: 'done' }, { state: 'dead' }], 'the jobs after the transaction');
  return plain([{ state: 'done', result: completed.result }, { state: 'dead', error: cancelled.error }, null]);
}

export async function check({ jobs }, expected) {
  const refunds = queueOf(jobs);
  holds(await Promise.all(IDS.map((id) => refunds.get(id))), expected, 'the jobs');
  const handled = [];
  refunds.work(({ id }) => void handled.push(id));
  await refunds.add(5, { id: 'next', key: 'ann' });
  await refunds.result('next', { signal: AbortSignal.timeout(45_000) });
  same(handled, ['next'], 'the jobs of the key that were left');
}
