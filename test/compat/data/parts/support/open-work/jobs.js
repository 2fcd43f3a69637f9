// Postponed, debounced, crashed and moved jobs, and a job with its own id.
import { join } from 'node:path';
import { openApp } from 'quorate/app';
import { FinalError, RetryLaterError } from 'quorate/jobs';
import { commandLine } from '../command-line.js';
import { holds, KEEP_MS, MAX_DELAY_MS, never, plain, same, temporary, until } from '../tools.js';

const keep = { done: { maxAgeMs: KEEP_MS }, dead: { maxAgeMs: KEEP_MS } };
const WORKER = { ttlMs: 4000, onError() {} };
const DEBOUNCE = { key: 'post', delayMs: MAX_DELAY_MS, ifWaiting: 'replace' };

/** The stored outcome of a queue's only job in a state, as a custom engine sees it. */
async function outcomeOf({ engine }, queue, state) {
  const { jobs } = await engine.list(queue, { state, after: null, limit: 1 }, {});
  return JSON.parse(jobs[0]?.outcome || '{}');
}

async function moveDeadJobTo(url) {
  const sourceUrl = `sqlite:${join(temporary(), 'source.db')}`;
  const source = await openApp(sourceUrl);
  const queue = source.jobs.queue('moved', { keep });
  const error = Object.assign(new FinalError('no such address'), { stack: 'at send (mails.js:1:1)' });
  queue.work((job) => job.checkpoint({ page: 7 }).then(() => Promise.reject(error)), WORKER);
  await queue.add('mail', { id: 'dead' });
  await until('the job is dead', async () => (await queue.get('dead')).state === 'dead');
  await source.close();
  await commandLine({ QUORATE_URL: sourceUrl }).output('jobs', 'move', '--to', url, '--unsafe');
}

export const stored = ['hasOwnId', 'debounceMs', 'crashes', 'putOffUntil'];

export async function make({ jobs }, { url }) {
  if (!url.startsWith('quorate:')) await moveDeadJobTo(url); // the embedded engine cannot import a job's history
  await jobs.queue('drafts').add('draft', { id: 'draft', key: 'post', delayMs: MAX_DELAY_MS });
  await jobs.queue('debounced').add('first', DEBOUNCE);

  const postponed = jobs.queue('postponed', { keep });
  const delays = [1, KEEP_MS / 2];
  postponed.work(() => Promise.reject(new RetryLaterError({ delayMs: delays.shift() })), WORKER);
  await postponed.add(null, { id: 'job' });
  await until(
    'the job is postponed twice',
    async () => delays.length === 0 && (await postponed.get('job')).state === 'waiting',
  );

  // A claim that is never renewed stands in for a worker that crashed.
  const crashed = jobs.queue('crashed', { keep });
  await crashed.add(null, { id: 'job' });
  await jobs.engine.claim('crashed', { id: 'lost', isRepeat: false, maxJobs: 1, ttlMs: 100, limits: {} }, {});
  await new Promise((started) => crashed.work(() => (started(), never()), WORKER));
  return plain({ moved: await jobs.queue('moved').get('dead') });
}

export async function check({ jobs }, expected) {
  const moved = jobs.queue('moved', { keep });
  if (expected.moved !== null)
    holds(await moved.get('dead'), { ...expected.moved, state: 'dead', attempts: 1 }, 'the moved job');

  const [drafts, debounced] = [jobs.queue('drafts'), jobs.queue('debounced')];
  await drafts.add('final', DEBOUNCE);
  holds(await drafts.get('draft'), { input: 'draft' }, 'a job with its own id after a debounce');
  await debounced.add('second', DEBOUNCE);
  holds((await debounced.list('waiting')).jobs, [{ input: 'second' }], 'the debounced job');

  const postponed = jobs.queue('postponed', { keep });
  holds(await postponed.health(), { starved: { id: 'job', reason: 'retry-later' } }, 'the postponed job');
  await postponed.runNow('job');
  postponed.work(({ attempt }) => attempt, WORKER);
  same(await postponed.result('job'), 1, 'the attempt of a postponed job');

  const crashed = jobs.queue('crashed', { keep });
  crashed.work(() => outcomeOf(jobs, 'crashed', 'running'), WORKER);
  holds(await crashed.result('job'), { crashes: 2 }, 'the crash count');
}
