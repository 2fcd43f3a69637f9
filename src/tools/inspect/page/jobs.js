import { element, renderId } from './dom.js';
import {
  renderCounts,
  formatTimestamp,
  renderMore,
  buttonFactory,
  plural,
  renderDeadProblem,
  renderProblem,
  shortened,
  renderTable,
} from './counts.js';
import { link, renderFacts, renderPage, renderStateFilter, renderText, renderTitle } from './details.js';
import { capitalize, duration, round } from './words.js';

/** @typedef {import('../kinds/jobs.ts').QueueView} QueueView */
/** @typedef {import('./counts.js').ButtonFactory} ButtonFactory */
/** @typedef {import('../views/jobs.ts').JobRow} JobRow */
/** @typedef {import('./details.js').ViewContext} ViewContext */

const STATES = /** @type {const} */ (['waiting', 'delayed', 'running', 'done', 'dead']);

/** With more schedules than this, their table is collapsed. */
const VISIBLE_SCHEDULES = 5;

/**
 * Renders the queues of a `Jobs`, with their schedules and unfinished jobs.
 *
 * @param {string} name
 * @param {{ status: import('../kinds/jobs.ts').JobsView, commands?: object }} part
 */
export function renderJobs(name, { status, commands }) {
  const { queues, moreQueues } = status;
  const button = buttonFactory(name, commands);
  const context = { route: { part: name }, button };
  return renderCounts(status, 'queues', queues.length, [
    renderTable(
      ['queue', 'waiting', 'delayed', 'oldest', 'running', 'done', 'dead', '', ''],
      queues.map((queue) => queueRow(queue, context)),
    ),
    renderMore(moreQueues),
    renderSchedules(queues, button),
    queues.map((queue) => renderJobList(queue, context)),
  ]);
}

/**
 * Renders the problems and the dead jobs of all queues.
 *
 * @param {import('../kinds/jobs.ts').JobsView} status
 * @param {ViewContext} context
 */
export function renderJobProblems({ queues }, context) {
  const { route, button } = context;
  return queues.flatMap((view) => {
    const { name: queue, problems = [], failing, starved, blockedKey } = view;
    const stalls = problems.map(({ reason, message }) => {
      const job = { failing, starved }[reason];
      const details = job
        ? link({ ...route, view: 'job', queue, id: job.id }, 'Show the job')
        : reason === 'blocked-key' && link({ view: 'find', id: blockedKey?.key }, 'Show its jobs');
      return renderProblem(
        [`${capitalize(message)}. `, details],
        reason === 'failing' && runRetriesButton(queue, button),
      );
    });
    return view.deadLetters.length > 0 ? [...stalls, renderDeadLetters(view, context)] : stalls;
  });
}

/**
 * @param {string} queue
 * @param {ButtonFactory} button
 */
function runRetriesButton(queue, button) {
  return button('run-now-all', { queue }, 'Run all retries now');
}

/**
 * @param {import('../views/jobs.ts').JobMatch} match
 * @param {ButtonFactory} button
 * @returns {import('./details.js').Finding}
 */
export function describeJobMatch({ job, query: { queue = '' } }, button) {
  const { id, state, attempts, isDelayed, waitsFor, runAt, finishedAt } = job;
  const isFailing = state === 'waiting' && job.error !== '' && attempts > 0;
  return {
    noun: `job in ${queue}`,
    id,
    state: isFailing ? 'failing' : isDelayed ? 'delayed' : state,
    isProblem: isFailing || state === 'dead',
    facts: [
      attempts > 0 && plural(attempts, 'attempt'),
      waitsFor && `waits for ${waitsFor}${isDelayed ? ` at ${formatTimestamp(runAt)}` : ''}`,
      finishedAt !== null && `${state} since ${formatTimestamp(finishedAt)}`,
    ],
    error: state === 'done' ? '' : job.error,
    stack: job.stack,
    buttons: jobButtons(queue, job, button),
  };
}

/**
 * @param {QueueView} queue
 * @param {ViewContext} context
 */
function queueRow(queue, { route, button }) {
  const { name, isPaused, oldestMs, oldestDueMs = oldestMs } = queue;
  const [waiting, delayed, ...others] = STATES.map((state) =>
    link({ ...route, view: 'jobs', queue: name, state }, round(queue[state])),
  );
  return [
    isPaused ? `${name} (paused)` : name,
    waiting,
    delayed,
    oldestDueMs > 0 ? duration(oldestDueMs) : '–',
    ...others,
    button(isPaused ? 'resume' : 'pause', { queue: name }),
    button('clear', { queue: name }),
  ];
}

/**
 * @param {QueueView} queue
 * @param {ViewContext} context
 */
function renderJobList({ name: queue, jobs = [], running, waiting, problems = [] }, context) {
  const unfinished = jobs.filter(({ state }) => state !== 'done');
  if (unfinished.length === 0) return null;
  const count = running + waiting;
  const suffix = count > unfinished.length ? `: ${unfinished.length} of ${round(count)}` : '';
  const retry = unfinished.find(({ isDelayed, error }) => isDelayed && error !== '');
  // The list explains a blocked key, since it shows the job that holds the key.
  const isOpen = problems.some(({ reason }) => reason === 'blocked-key');
  return element(
    'details',
    { open: isOpen, 'data-open': isOpen },
    element(
      'summary',
      {},
      `Running and waiting in ${queue}${suffix}`,
      retry && ['. Retrying after: ', element('bdi', {}, retry.error)],
    ),
    renderJobTable(queue, unfinished, context),
    retry && runRetriesButton(queue, context.button),
  );
}

/**
 * @param {string} queue
 * @param {readonly JobRow[]} jobs
 * @param {ViewContext} context
 */
function renderJobTable(queue, jobs, { route: { part }, button }) {
  const rows = jobs.map((job) => [
    link({ part, view: 'job', queue, id: job.id }, shortened(job.id)),
    job.isDelayed ? 'delayed' : job.state,
    shortened(job.key ?? ''),
    round(job.attempts),
    formatTimestamp(job.finishedAt ?? job.runAt),
    job.waitsFor,
    shortened(job.progress),

    ...jobButtons(queue, job, button),
  ]);
  return renderTable(
    ['job', 'state', 'key', 'attempts', 'due or done', 'waits for', 'progress', '', ''],
    rows,
    jobs.map(({ error }) => error),
  );
}

/**
 * @param {string} queue
 * @param {JobRow} job
 * @param {ButtonFactory} button
 */
function jobButtons(queue, { id, state, isDelayed }, button) {
  if (state === 'dead') return [button('retry', { queue, id }), null];
  return [isDelayed && button('run-now', { queue, id }), state !== 'done' && button('cancel', { queue, id })];
}

/**
 * @param {readonly QueueView[]} queues
 * @param {ButtonFactory} button
 */
function renderSchedules(queues, button) {
  const rows = queues.flatMap(({ name: queue, schedules, moreSchedules }) => [
    ...schedules.map(({ name, when, last, next, missed, skipped, overdueMs }) => [
      name,
      queue,
      when,
      formatTimestamp(last),
      overdueMs === undefined ? formatTimestamp(next) : `overdue by ${duration(overdueMs)}`,
      round(missed),
      round(skipped),
      button('unschedule', { queue, name }),
    ]),
    ...(moreSchedules > 0 ? [[`and ${round(moreSchedules)} more`, queue]] : []),
  ]);
  if (rows.length === 0) return null;
  const table = renderTable(['schedule', 'queue', 'when', 'last', 'next', 'missed', 'skipped', ''], rows);
  return rows.length <= VISIBLE_SCHEDULES ? table : element('details', {}, element('summary', {}, 'Schedules'), table);
}

/**
 * @param {QueueView} queue
 * @param {ViewContext} context
 */
function renderDeadLetters({ name: queue, dead, deadLetters }, { route, button }) {
  const letters = deadLetters.map(({ id, key, attempts, finishedAt, input, error, stack }) => {
    const facts = `${plural(attempts, 'attempt')}, dead since ${formatTimestamp(finishedAt)}`;
    return element(
      'details',
      {},
      element('summary', {}, renderId(key ?? id), ': ', element('bdi', {}, error)),
      element(
        'p',
        {},
        link({ ...route, view: 'job', queue, id }, 'Details'),
        ': ',
        facts,
        key !== null && [', id ', renderId(id)],
        ' ',
        button('retry', { queue, id }),
        ' ',
        button('remove', { queue, id }),
      ),
      [input, stack || error].map((text) => text !== '' && element('pre', {}, text)),
    );
  });
  const count = link({ ...route, view: 'jobs', queue, state: 'dead' }, plural(dead, 'dead job'));
  return renderDeadProblem([`The queue ${queue} has `, count, '.'], letters, button('retry-all', { queue }));
}

/**
 * Renders a page of the jobs in one state.
 *
 * @param {{ jobs: readonly JobRow[], next: string | null }} page
 * @param {ViewContext} context
 */
export function renderJobPage({ jobs, next }, { route, button }) {
  const queue = `${route['queue']}`;
  const retryAll = route['state'] === 'dead' ? button('retry-all', { queue }) : null;
  const hasRetries = route['state'] === 'delayed' || jobs.some(({ isDelayed, attempts }) => isDelayed && attempts > 0);
  return [
    renderTitle('Jobs in', queue, jobs.length > 0 && (hasRetries ? runRetriesButton(queue, button) : retryAll)),
    renderStateFilter(route, STATES),
    renderPage(route, jobs.length > 0 && renderJobTable(queue, jobs, { route, button }), next),
  ];
}

/**
 * Renders one job.
 *
 * @param {import('../views/jobs.ts').JobDetails} job
 * @param {ViewContext} context
 */
export function renderJob(job, { route: { part, queue }, button }) {
  const { id, state } = job;
  const target = { queue: `${queue}`, id };
  return [
    renderTitle('Job', id, ...jobButtons(target.queue, job, button), button('remove', target)),
    renderFacts({
      Queue: link({ part, view: 'jobs', queue, state }, queue),
      State: job.isDelayed ? 'delayed' : state,
      'Waits for': job.waitsFor,
      Attempts: round(job.attempts),
      Key: job.key !== null && link({ view: 'find', id: job.key }, renderId(job.key)),
      Priority: job.priority !== 0 && String(job.priority),
      Added: formatTimestamp(job.addedAt),
      Due: state === 'waiting' && formatTimestamp(job.runAt),
      Finished: job.finishedAt !== null && formatTimestamp(job.finishedAt),
    }),
    renderText('Last error', job.error),
    renderText('Input', job.input),
    renderText('Progress', job.progress),
    renderText('Result', job.result),
    renderText('Stack trace', job.stack),
  ];
}
