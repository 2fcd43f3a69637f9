import { element } from './dom.js';
import { commandButton } from './steer.js';
import { duration, moment, round } from './words.js';

/** @typedef {import('../kinds/jobs.js').QueueView} QueueView */
/** @typedef {(command: string, values: Record<string, string>) => HTMLElement | null} Offer */

/** Counts that are older say so. */
const FRESH_MS = 2000;

/**
 * The queues of a `Jobs`, their schedules and their dead letters.
 *
 * @param {string} name
 * @param {{ status: import('../kinds/jobs.js').JobsView, commands?: object }} part
 */
export function jobsOf(name, { status: { engine, problem, ageMs, queues, moreQueues }, commands }) {
  if (problem !== null) return element('p', { class: 'error' }, `${engine}: ${problem}`);
  if (queues.length === 0) return element('p', { class: 'none' }, `There are no queues on ${engine}.`);
  /** @type {Offer} */
  const offer = (command, values) => (commands === undefined ? null : commandButton(name, command, values));
  return element(
    'div',
    { class: 'jobs' },
    ageMs > FRESH_MS && element('p', { class: 'error' }, `Counted ${duration(ageMs)} ago.`),
    tableOf(
      ['queue', 'waiting', 'of these delayed', 'oldest', 'running', 'done', 'dead', ''],
      queues.map((queue) => rowOf(queue, offer)),
    ),
    moreQueues > 0 && element('p', {}, `and ${round(moreQueues)} more`),
    schedulesOf(queues),
    queues.filter(({ deadLetters }) => deadLetters.length > 0).map((queue) => deadLettersOf(queue, offer)),
  );
}

/**
 * @param {readonly string[]} names
 * @param {readonly (readonly import('./dom.js').Child[])[]} rows
 */
function tableOf(names, rows) {
  const head = names.map((name) => element('th', { scope: 'col' }, name));
  const body = rows.map((row) => element('tr', {}, ...row.map((cell) => element('td', {}, cell))));
  const table = element('table', {}, element('thead', {}, element('tr', {}, head)), element('tbody', {}, body));
  return element('div', { class: 'wide' }, table);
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

/** @param {number | null} at */
function momentOf(at) {
  return at === null ? '–' : moment(new Date(at).toISOString());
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
