import { element } from './dom.js';
import { renderCounts, formatTimestamp, renderMore, buttonFactory, shortened, renderTable } from './counts.js';
import { capitalize, duration, round } from './words.js';

/** @typedef {import('../kinds/jobs.js').QueueView} QueueView */
/** @typedef {import('./counts.js').ButtonFactory} ButtonFactory */

/**
 * Renders the queues of a `Jobs`, with their problems, schedules, jobs and dead letters.
 *
 * @param {string} name
 * @param {{ status: import('../kinds/jobs.js').JobsView, commands?: object }} part
 */
export function renderJobs(name, { status, commands }) {
  const { queues, moreQueues } = status;
  const button = buttonFactory(name, commands);
  return renderCounts(status, 'queues', queues.length, [
    queues.flatMap(({ problems = [] }) =>
      problems.map(({ message }) => element('p', { class: 'stalled' }, `${capitalize(message)}.`)),
    ),
    renderTable(
      ['queue', 'waiting', 'of these delayed', 'oldest', 'running', 'done', 'dead', '', ''],
      queues.map((queue) => queueRow(queue, button)),
    ),
    renderMore(moreQueues),
    renderSchedules(queues, button),
    queues.filter(({ deadLetters }) => deadLetters.length > 0).map((queue) => renderDeadLetters(queue, button)),
    queues.map((queue) => renderJobList(queue, button)),
  ]);
}

/**
 * @param {QueueView} queue
 * @param {ButtonFactory} button
 */
function queueRow({ name, isPaused, waiting, delayed, oldestMs, oldestDueMs = oldestMs, running, done, dead }, button) {
  return [
    isPaused ? `${name} (paused)` : name,
    ...[waiting, delayed].map(round),
    oldestDueMs > 0 ? duration(oldestDueMs) : '–',
    ...[running, done, dead].map(round),
    button(isPaused ? 'resume' : 'pause', { queue: name }),
    button('clear', { queue: name }),
  ];
}

/**
 * @param {QueueView} queue
 * @param {ButtonFactory} button
 */
function renderJobList({ name: queue, jobs = [], running, waiting, done }, button) {
  if (jobs.length === 0) return null;
  const rows = jobs.map(({ id, state, key, attempts, runAt, finishedAt, waitsFor, isDelayed, progress, error }) => [
    shortened(id),
    state,
    shortened(key ?? ''),
    round(attempts),
    formatTimestamp(finishedAt ?? runAt),
    waitsFor,
    shortened(progress),
    shortened(error),
    isDelayed && button('run-now', { queue, id }),
    state !== 'done' && button('cancel', { queue, id }),
  ]);
  const count = running + waiting + done;
  const suffix = count > rows.length ? `: ${rows.length} of ${round(count)}` : '';
  const names = ['job', 'state', 'key', 'attempts', 'due or done', 'waits for', 'progress', 'last error', '', ''];
  return element('div', {}, element('h3', {}, `Jobs in ${queue}${suffix}`), renderTable(names, rows));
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
 * @param {ButtonFactory} button
 */
function renderDeadLetters({ name: queue, dead, deadLetters }, button) {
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
      element('p', {}, facts.join(', '), ' ', button('retry', { queue, id }), ' ', button('remove', { queue, id })),
      [input, stack || error].map((text) => text !== '' && element('pre', {}, text)),
    );
  });
  const suffix = dead > letters.length ? `: the newest ${letters.length} of ${round(dead)}` : '';
  return element('div', {}, element('h3', {}, `Dead in ${queue}${suffix} `, button('retry-all', { queue })), letters);
}
