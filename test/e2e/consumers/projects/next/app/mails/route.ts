import { Mutex } from 'quorate/coordination';
import { TimeoutError } from 'quorate/core';
import { inspect } from 'quorate/inspect';
import { Aggregate } from 'quorate/stream';
import { getApp, getMails } from '../../lib/app'; // the test copies this file from the guide

// The app comes from the copy of the package in instrumentation.ts, and these imports from another copy.
export async function POST() {
  const [app, mails] = [await getApp(), await getMails()];
  inspect(app);
  const job = await new Mutex(app.store, 'mails').run(() => mails.add('ann'));
  const rules = { initial: () => 0, decide: (n: number) => n, evolve: (sum: number, n: number) => sum + n };
  const { state } = await new Aggregate(app.streams.stream<number>('sums', { versioned: true }), rules).execute(
    'key',
    1,
  );
  const idle = app.jobs.queue<string>('idle');
  const error = await idle.result((await idle.add('ben')).id, { timeoutMs: 50 }).catch((cause: unknown) => cause);
  return Response.json({ result: await mails.result(job.id), sum: state, isTimeout: error instanceof TimeoutError });
}
