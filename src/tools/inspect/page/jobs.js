import { element } from './dom.js';
import { renderCounts, formatTimestamp, renderMore, buttonFactory, shortened, renderTable } from './counts.js';
import { link, renderFacts, renderPage, renderStateFilter, renderText, renderTitle } from './details.js';
import { capitalize, duration, round } from './words.js';

/** @typedef {import('../kinds/jobs.js').QueueView} QueueView */
/** @typedef {import('./counts.js').ButtonFactory} ButtonFactory */
/** @typedef {import('../views/jobs.js').JobRow} JobRow */
/** @typedef {import('./details.js').ViewContext} ViewContext */

const STATES = /** @type {const} */ (['waiting', 'delayed', 'running', 'done', 'dead']);

/**
 * Renders the queues of a `Jobs`, with their problems, schedules, jobs and dead letters.
 *
 * @param {string} name
 * @param {{ status: import('../kinds/jobs.js').JobsView, commands?: object }} part
 */
export function renderJobs(name, { status, commands }) {
  const { queues, moreQueues } = status;
  const button = buttonFactory(name, commands);
  const context = { route: { part: name }, button };
  return renderCounts(status, 'queues', queues.length, [
    queues.flatMap((queue) => renderProblems(queue, name)),
    renderTable(
      ['queue', 'waiting', 'delayed', 'oldest', 'running', 'done', 'dead', '', ''],
      queues.map((queue) => queueRow(queue, context)),
    ),
    renderMore(moreQueues),
    renderSchedules(queues, button),
    queues.filter(({ deadLetters }) => deadLetters.length > 0).map((queue) => renderDeadLetters(queue, context)),
    queues.map((queue) => renderJobList(queue, context)),
  ]);
}

/**
 * @param {QueueView} queue
 * @param {string} part
 */
function renderProblems({ name: queue, problems = [], failing, starved }, part) {
  return problems.map(({ reason, message }) => {
    const job = { failing, starved }[reason];
    const details = job ? link({ part, view: 'job', queue, id: job.id }, 'Show the job') : null;
    return element('p', { class: 'stalled' }, `${capitalize(message)}.`, details && [' ', details]);
  });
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
function renderJobList({ name: queue, jobs = [], running, waiting, done }, context) {
  if (jobs.length === 0) return null;
  const count = running + waiting + done;
  const suffix = count > jobs.length ? `: ${jobs.length} of ${round(count)}` : '';
  const title = link({ ...context.route, view: 'jobs', queue, state: jobs[0]?.state }, `Jobs in ${queue}`);
  return element('div', {}, element('h3', {}, title, suffix), renderJobTable(queue, jobs, context));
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
  return rows.length > 0 && renderTable(['schedule', 'queue', 'when', 'last', 'next', 'missed', 'skipped', ''], rows);
}

/**
 * @param {QueueView} queue
 * @param {ViewContext} context
 */
function renderDeadLetters({ name: queue, dead, deadLetters }, { route, button }) {
  const letters = deadLetters.map(({ id, key, attempts, finishedAt, input, error, stack }) => {
    const facts = [
      `${attempts} ${attempts === 1 ? 'attempt' : 'attempts'}`,
      `dead since ${formatTimestamp(finishedAt)}`,
      ...(key === null ? [] : [`key ${key}`]),
    ];
    return element(
      'details',
      {},
      element('summary', {}, element('bdi', {}, id), ': ', element('bdi', {}, error)),
      element(
        'p',
        {},
        link({ ...route, view: 'job', queue, id }, 'Details'),
        ': ',
        facts.join(', '),
        ' ',
        button('retry', { queue, id }),
        ' ',
        button('remove', { queue, id }),
      ),
      [input, stack || error].map((text) => text !== '' && element('pre', {}, text)),
    );
  });
  const suffix = dead > letters.length ? `: the newest ${letters.length} of ${round(dead)}` : '';
  const title = link({ ...route, view: 'jobs', queue, state: 'dead' }, `Dead in ${queue}`);
  return element('div', {}, element('h3', {}, title, `${suffix} `, button('retry-all', { queue })), letters);
}

/**
 * Renders a page of the jobs in one state.
 *
 * @param {{ jobs: readonly JobRow[], next: string | null }} page
 * @param {ViewContext} context
 */
export function renderJobPage({ jobs, next }, { route, button }) {
  const queue = `${route['queue']}`;
  return [
    renderTitle('Jobs in', queue, route['state'] === 'dead' && jobs.length > 0 && button('retry-all', { queue })),
    renderStateFilter(route, STATES),
    renderPage(route, jobs.length > 0 && renderJobTable(queue, jobs, { route, button }), next),
  ];
}

/**
 * Renders one job.
 *
 * @param {import('../views/jobs.js').JobDetails} job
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
      Key: job.key,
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
