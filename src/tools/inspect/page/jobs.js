import { element } from './dom.js';
import { countedOf, momentOf, moreOf, offerOf, tableOf } from './counts.js';
import { duration, round } from './words.js';

/** @typedef {import('../kinds/jobs.js').QueueView} QueueView */
/** @typedef {import('./counts.js').Offer} Offer */

/**
 * The queues of a `Jobs`, their schedules and their dead letters.
 *
 * @param {string} name
 * @param {{ status: import('../kinds/jobs.js').JobsView, commands?: object }} part
 */
export function jobsOf(name, { status, commands }) {
  const { queues, moreQueues } = status;
  const offer = offerOf(name, commands);
  return countedOf(status, 'queues', queues.length, [
    tableOf(
      ['queue', 'waiting', 'of these delayed', 'oldest', 'running', 'done', 'dead', ''],
      queues.map((queue) => rowOf(queue, offer)),
    ),
    moreOf(moreQueues),
    schedulesOf(queues),
    queues.filter(({ deadLetters }) => deadLetters.length > 0).map((queue) => deadLettersOf(queue, offer)),
  ]);
}

/**
 * @param {QueueView} queue
 * @param {Offer} offer
 */
function rowOf({ name, isPaused, waiting, delayed, oldestMs, running, done, dead }, offer) {
  return [
    isPaused ? `${name} (paused)` : name,
    ...[waiting, delayed].map(round),
    oldestMs > 0 ? duration(oldestMs) : '–',
    ...[running, done, dead].map(round),
    offer(isPaused ? 'resume' : 'pause', { queue: name }),
  ];
}

/** @param {readonly QueueView[]} queues */
function schedulesOf(queues) {
  const rows = queues.flatMap(({ name: queue, schedules, moreSchedules }) => [
    ...schedules.map(({ name, when, last, next, missed, skipped }) => {
      return [name, queue, when, momentOf(last), momentOf(next), round(missed), round(skipped)];
    }),
    ...(moreSchedules > 0 ? [[`and ${round(moreSchedules)} more`, queue]] : []),
  ]);
  return rows.length > 0 && tableOf(['schedule', 'queue', 'when', 'last', 'next', 'missed', 'skipped'], rows);
}

/**
 * @param {QueueView} queue
 * @param {Offer} offer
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
