import { element } from './dom.js';
import { countedOf, momentOf, moreOf, offerOf, shortened, tableOf } from './counts.js';
import { capital, duration, round } from './words.js';

/** @typedef {import('../kinds/jobs.js').QueueView} QueueView */
/** @typedef {import('./counts.js').ButtonFactory} ButtonFactory */

/**
 * Renders the queues of a `Jobs`, with their problems, schedules, jobs and dead letters.
 *
 * @param {string} name
 * @param {{ status: import('../kinds/jobs.js').JobsView, commands?: object }} part
 */
export function jobsOf(name, { status, commands }) {
  const { queues, moreQueues } = status;
  const offer = offerOf(name, commands);
  return countedOf(status, 'queues', queues.length, [
    queues.flatMap(({ problems = [] }) =>
      problems.map(({ message }) => element('p', { class: 'stalled' }, `${capital(message)}.`)),
    ),
    tableOf(
      ['queue', 'waiting', 'of these delayed', 'oldest', 'running', 'done', 'dead', '', ''],
      queues.map((queue) => rowOf(queue, offer)),
    ),
    moreOf(moreQueues),
    schedulesOf(queues, offer),
    queues.filter(({ deadLetters }) => deadLetters.length > 0).map((queue) => deadLettersOf(queue, offer)),
    queues.map((queue) => listOf(queue, offer)),
  ]);
}

/**
 * @param {QueueView} queue
 * @param {ButtonFactory} offer
 */
function rowOf({ name, isPaused, waiting, delayed, oldestMs, oldestDueMs = oldestMs, running, done, dead }, offer) {
  return [
    isPaused ? `${name} (paused)` : name,
    ...[waiting, delayed].map(round),
    oldestDueMs > 0 ? duration(oldestDueMs) : '–',
    ...[running, done, dead].map(round),
    offer(isPaused ? 'resume' : 'pause', { queue: name }),
    offer('clear', { queue: name }),
  ];
}

/**
 * @param {QueueView} queue
 * @param {ButtonFactory} offer
 */
function listOf({ name: queue, jobs = [], running, waiting, done }, offer) {
  if (jobs.length === 0) return null;
  const rows = jobs.map(({ id, state, key, attempts, runAt, finishedAt, waitsFor, isDelayed, progress, error }) => [
    shortened(id),
    state,
    shortened(key ?? ''),
    round(attempts),
    momentOf(finishedAt ?? runAt),
    waitsFor,
    shortened(progress),
    shortened(error),
    isDelayed && offer('run-now', { queue, id }),
    state !== 'done' && offer('cancel', { queue, id }),
  ]);
  const count = running + waiting + done;
  const part = count > rows.length ? `: ${rows.length} of ${round(count)}` : '';
  const names = ['job', 'state', 'key', 'attempts', 'due or done', 'waits for', 'progress', 'last error', '', ''];
  return element('div', {}, element('h3', {}, `Jobs in ${queue}${part}`), tableOf(names, rows));
}

/**
 * @param {readonly QueueView[]} queues
 * @param {ButtonFactory} offer
 */
function schedulesOf(queues, offer) {
  const rows = queues.flatMap(({ name: queue, schedules, moreSchedules }) => [
    ...schedules.map(({ name, when, last, next, missed, skipped, overdueMs }) => [
      name,
      queue,
      when,
      momentOf(last),
      overdueMs === undefined ? momentOf(next) : `overdue by ${duration(overdueMs)}`,
      round(missed),
      round(skipped),
      offer('unschedule', { queue, name }),
    ]),
    ...(moreSchedules > 0 ? [[`and ${round(moreSchedules)} more`, queue]] : []),
  ]);
  return rows.length > 0 && tableOf(['schedule', 'queue', 'when', 'last', 'next', 'missed', 'skipped', ''], rows);
}

/**
 * @param {QueueView} queue
 * @param {ButtonFactory} offer
 */
function deadLettersOf({ name: queue, dead, deadLetters }, offer) {
  const letters = deadLetters.map(({ id, key, attempts, finishedAt, input, error, stack }) => {
    const facts = [
      `${attempts} ${attempts === 1 ? 'attempt' : 'attempts'}`,
      `dead since ${momentOf(finishedAt)}`,
      ...(key === null ? [] : [`key ${key}`]),
    ];
    return element(
      'details',
      {},
      element('summary', {}, element('bdi', {}, id), ': ', element('bdi', {}, error)),
      element('p', {}, facts.join(', '), ' ', offer('retry', { queue, id }), ' ', offer('remove', { queue, id })),
      [input, stack || error].map((text) => text !== '' && element('pre', {}, text)),
    );
  });
  const part = dead > letters.length ? `: the newest ${letters.length} of ${round(dead)}` : '';
  return element('div', {}, element('h3', {}, `Dead in ${queue}${part} `, offer('retry-all', { queue })), letters);
}
