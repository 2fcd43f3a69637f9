import { systemClock } from '../../../core/system.ts';
import { MAX_BATCH } from '../../../services/jobs/engine.ts';
import type { Jobs } from '../../../services/jobs/jobs.ts';
import {
  changeJobs,
  explainJobs,
  requireQueue,
  missingJob,
  removeSchedule,
  retryDead,
  runRetriesNow,
} from '../../../services/jobs/operate.ts';
import { mostOverdue, problemsOf, type QueueReport } from '../../../services/jobs/problems.ts';
import type { Queue } from '../../../services/jobs/queue.ts';
import { withEngine } from '../engines.ts';
import { helpText } from '../help.ts';
import { moveJobs } from '../move/jobs.ts';
import { printMoveReport } from '../move/report.ts';
import { createPrinter, shutdownSignal, type Streams, type PrintResult } from '../shell.ts';
import { escapeControls } from '../terminal.ts';
import type { JobsCommand, QueueAction } from './arguments.ts';
import { JOB_ENGINES } from './connect.ts';
import { jobRow, jobsText, jobText, problemsText, queuesText, schedulesText } from './text.ts';

/**
 * `jobs list` shows why a job is waiting for at most this many jobs, because the lookup costs one request per job key.
 */
const MAX_EXPLAINED = 1000;

/**
 * Runs a `quorate jobs` command on the engine at `command.at`, or prints the help if `command` is `null`. Returns the
 * exit code.
 */
export async function runJobsCommand(command: JobsCommand | null, { out, error }: Streams): Promise<number> {
  if (command === null) {
    out(helpText('jobs'));
    return 0;
  }
  const print = createPrinter(command.json, { out });
  return withEngine(command.at, JOB_ENGINES, async (jobs) => {
    if (command.type === 'move')
      return withEngine(command.to, JOB_ENGINES, (to) => move(jobs, to, command, { out, error }));
    if (command.type !== 'queue') {
      const names =
        command.queue === undefined ? await jobs.queues() : [(await requireQueue(jobs, command.queue)).name];
      const queues = names.map((name) => jobs.queue(name));
      return command.type === 'schedules' ? listSchedules(queues, print) : showQueues(queues, command, print, error);
    }
    const { queue: name, mayBeNew, action } = command;
    const queue = mayBeNew ? jobs.queue(name) : await requireQueue(jobs, name, hintFor(action));
    if (action.type !== 'list') await runAction(jobs, queue, action, print, error);
    else if (await list(queue, action, print))
      error(`quorate: there may be more than these ${action.limit}; raise --limit\n`);
    return 0;
  });
}

/** Moves jobs to another engine. Returns the exit code: 1 if anything is left on the old engine. */
async function move(
  from: Jobs,
  to: Jobs,
  { queue, unsafe, json }: JobsCommand & { type: 'move' },
  streams: Streams,
): Promise<number> {
  // The old engine may not list a queue that an earlier move has emptied.
  if (queue !== undefined && !(await to.queues()).includes(queue)) await requireQueue(from, queue);
  const queues = queue === undefined ? await from.queues() : [queue];
  let code = 0;
  for await (const report of moveJobs(from.engine, to.engine, queues, { unsafe, signal: shutdownSignal() }))
    code = Math.max(code, printMoveReport(report, json, streams));
  if (queues.length === 0 && !json) streams.out('there is no queue to move\n');
  if (queues.length < MAX_BATCH) return code;
  streams.error(`quorate: an engine lists only ${MAX_BATCH} queues; move any further ones by name\n`);
  return 1;
}

function hintFor({ type }: QueueAction): { readonly remedy?: string } {
  return type === 'add' || type === 'pause' ? { remedy: 'if the name is right, add --create' } : {};
}

/** Shows queues or their problems. Returns the exit code: only `check` fails because of a problem. */
async function showQueues(
  queues: readonly Queue[],
  { type, json }: JobsCommand,
  print: PrintResult,
  error: Streams['error'],
): Promise<number> {
  const reports: QueueReport[] = [];
  for (const queue of queues) {
    const [counts, health, schedules] = await Promise.all([queue.counts(), queue.health(), queue.schedules()]);
    reports.push({ name: queue.name, ...counts, ...health, overdueSchedule: mostOverdue(schedules) });
  }
  const problems = reports.flatMap((report) =>
    problemsOf(report).map((problem) => ({ queue: report.name, ...problem })),
  );
  if (type === 'check') {
    print(problems, problemsText(problems) || 'no queue is held up\n');
    return problems.length > 0 ? 1 : 0;
  }
  print(reports, queuesText(reports));
  if (!json) error(problemsText(problems));
  return 0;
}

async function listSchedules(queues: readonly Queue[], print: PrintResult): Promise<number> {
  const all = [];
  for (const queue of queues)
    for (const schedule of await queue.schedules()) all.push({ queue: queue.name, ...schedule });
  print(all, schedulesText(all));
  return 0;
}

/** Prints a queue's jobs. Returns whether the limit was reached. */
async function list(
  queue: Queue,
  { states, limit, key }: QueueAction & { type: 'list' },
  print: PrintResult,
): Promise<boolean> {
  const rows: string[][] = [];
  for (const state of states) {
    for (let after: string | null | undefined; after !== null && rows.length < limit;) {
      const page = await queue.list(state, {
        key,
        after: after ?? null,
        limit: Math.min(limit - rows.length, MAX_BATCH),
      });
      const jobs = rows.length < MAX_EXPLAINED ? await explainJobs(queue, page.jobs) : page.jobs;
      print(jobs, ''); // print JSON page by page, so that large inputs are not retained
      rows.push(...jobs.map(jobRow));
      after = page.next;
    }
  }
  print([], jobsText(rows));
  return rows.length === limit;
}

async function runAction(
  jobs: Jobs,
  queue: Queue,
  action: Exclude<QueueAction, { type: 'list' }>,
  print: PrintResult,
  error: Streams['error'],
): Promise<void> {
  const printDone = (data: object, text: string): void =>
    print([{ ok: true, queue: queue.name, ...data }], `${escapeControls(text)}\n`);
  const printCount = (result: Record<string, number>): void => {
    const [verb, count] = Object.entries(result)[0]!;
    printDone(result, `${verb} ${count} ${count === 1 ? 'job' : 'jobs'}`);
  };
  switch (action.type) {
    case 'show': {
      const job = await queue.get(action.id);
      if (job === null) throw missingJob(queue, action.id);
      const explained = await explainJobs(queue, [job]);
      return print(explained, jobText(explained[0]!));
    }
    case 'add': {
      const added = await queue.add(action.input, action.options);
      return printDone(
        added,
        added.isNew ? `added ${added.id}` : `${queue.name} already has a job ${added.id}; nothing was added`,
      );
    }
    case 'pause':
      await queue.pause();
      return printDone({ isPaused: true }, `${queue.name} is paused; running jobs will finish`);
    case 'resume':
      await queue.resume();
      return printDone({ isPaused: false }, `${queue.name} is resumed`);
    case 'retry-all':
      return printCount({ retried: await retryDead(queue) });
    case 'run-now-all': {
      const onProgress = (text: string): void => error(`quorate: ${text}\n`);
      return printCount({ advanced: await runRetriesNow(jobs, queue, { clock: systemClock, onProgress }) });
    }
    case 'clear':
      return printCount({ removed: await queue.clear(action.state) });
    case 'unschedule':
      await removeSchedule(queue, action.name);
      return printDone({ unscheduled: action.name }, `removed the schedule ${action.name}; its jobs stay`);
    default:
      return printCount(await changeJobs(queue, action.type, action.ids));
  }
}
