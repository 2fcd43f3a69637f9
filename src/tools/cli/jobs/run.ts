import { MAX_BATCH } from '../../../services/jobs/engine.js';
import type { Jobs } from '../../../services/jobs/jobs.js';
import { changeJobs, knownQueue, missingJob, retryDead } from '../../../services/jobs/operate.js';
import type { Queue } from '../../../services/jobs/queue.js';
import { withEngine } from '../engines.js';
import { helpOf } from '../help.js';
import { teller, type Streams, type Tell } from '../shell.js';
import { asText } from '../terminal.js';
import type { JobsCommand, QueueAction } from './arguments.js';
import { JOB_ENGINES } from './connect.js';
import { jobRow, jobsText, jobText, queuesText, schedulesText } from './text.js';

/** Runs a command of `quorate jobs`, or prints its help for `null`. Returns the exit code. */
export async function runJobsCommand(command: JobsCommand | null, { out, error }: Streams): Promise<number> {
  if (command === null) {
    out(helpOf('jobs'));
    return 0;
  }
  const tell = teller(command.json, { out });
  await withEngine(command.at, JOB_ENGINES, async (jobs) => {
    if (command.type !== 'queue') return overview(jobs, command, tell);
    const { queue: name, mayBeNew, action } = command;
    const queue = mayBeNew ? jobs.queue(name) : await knownQueue(jobs, name, hintFor(action));
    if (action.type !== 'list') return act(queue, action, tell);
    if (await list(queue, action, tell))
      error(`quorate: there may be more than these ${action.limit}; raise --limit\n`);
  });
  return 0;
}

function hintFor({ type }: QueueAction): { readonly remedy?: string } {
  return type === 'add' || type === 'pause' ? { remedy: 'if the name is right, add --create' } : {};
}

async function overview(jobs: Jobs, { type, queue }: JobsCommand, tell: Tell): Promise<void> {
  const names = queue === undefined ? await jobs.queues() : [(await knownQueue(jobs, queue)).name];
  if (type === 'queues') {
    const all = [];
    for (const name of names) all.push({ name, ...(await jobs.queue(name).counts()) });
    return tell(all, queuesText(all));
  }
  const all = [];
  for (const name of names) all.push(...(await jobs.queue(name).schedules()).map((one) => ({ queue: name, ...one })));
  tell(all, schedulesText(all));
}

/** Says whether it stopped at the limit. */
async function list(queue: Queue, { states, limit }: QueueAction & { type: 'list' }, tell: Tell): Promise<boolean> {
  const rows: string[][] = [];
  for (const state of states) {
    for (let after: string | null | undefined; after !== null && rows.length < limit;) {
      const page = await queue.list(state, { after: after ?? null, limit: Math.min(limit - rows.length, MAX_BATCH) });
      tell(page.jobs, ''); // at once, so that large inputs are not kept
      rows.push(...page.jobs.map(jobRow));
      after = page.next;
    }
  }
  tell([], jobsText(rows));
  return rows.length === limit;
}

async function act(queue: Queue, action: Exclude<QueueAction, { type: 'list' }>, tell: Tell): Promise<void> {
  const done = (data: object, text: string): void =>
    tell([{ ok: true, queue: queue.name, ...data }], `${asText(text)}\n`);
  const counted = (what: string, count: number): void =>
    done({ [what]: count }, `${what} ${count} ${count === 1 ? 'job' : 'jobs'}`);
  switch (action.type) {
    case 'show': {
      const job = await queue.get(action.id);
      if (job === null) throw missingJob(queue, action.id);
      return tell([job], jobText(job));
    }
    case 'add': {
      const added = await queue.add(action.input, action.options);
      return done(
        added,
        added.isNew ? `added ${added.id}` : `${queue.name} already has a job ${added.id}; nothing was added`,
      );
    }
    case 'pause':
      await queue.pause();
      return done({ isPaused: true }, `${queue.name} is paused; running jobs will finish`);
    case 'resume':
      await queue.resume();
      return done({ isPaused: false }, `${queue.name} is resumed`);
    case 'retry-all':
      return counted('retried', await retryDead(queue));
    case 'retry':
      return counted('retried', await changeJobs(queue, 'retry', action.ids));
    case 'remove':
      return counted('removed', await changeJobs(queue, 'remove', action.ids));
  }
}
