/** Rendering helpers shared by the job, stream and transaction sections of the status page. */
import { element } from './dom.js';
import { commandButton } from './steer.js';
import { duration, escapeId, formatDateTime, round } from './words.js';

/** @typedef {import('./dom.js').Child} Child */
/** @typedef {(command: string, values: Record<string, string>, label?: string) => HTMLElement | null} ButtonFactory */

/** Counts older than this are shown with their age. */
const FRESH_MS = 2000;

/** How many dead jobs or dead letters the overview shows for each queue or group. */
const DEAD_SAMPLES = 2;

/**
 * Renders an engine's counts, or the reason why there are none.
 *
 * @param {import('../kinds/engine-reader.ts').EngineView} status
 * @param {string} noun - such as `queues`
 * @param {number} count - how many of them there are
 * @param {readonly (Child | readonly Child[])[]} content
 */
export function renderCounts({ engine, problem, ageMs }, noun, count, content) {
  if (problem !== null)
    return element('p', { class: 'error' }, problem.includes(engine) ? problem : `${engine}: ${problem}`);
  const none = element('p', { class: 'none' }, `There are no ${noun} on ${engine}.`);
  return element('div', { class: 'counts' }, renderAge(ageMs), ...(count === 0 ? [none] : content));
}

/** Says how old an engine's counts are, unless they were just read. @param {number} ageMs */
export function renderAge(ageMs) {
  return ageMs > FRESH_MS && element('p', { class: 'error' }, `Counted ${duration(ageMs)} ago.`);
}

/**
 * Returns a factory for a part's command buttons. The factory returns `null` if commands are disabled (no token is
 * set).
 *
 * @param {string} name
 * @param {object | undefined} commands
 * @returns {ButtonFactory}
 */
export function buttonFactory(name, commands) {
  return (command, values, label) => (commands === undefined ? null : commandButton(name, command, values, label));
}

/**
 * @param {readonly string[]} names
 * @param {readonly (readonly Child[])[]} rows
 * @param {readonly string[]} [notes] - one note per row, shown below that row
 */
export function renderTable(names, rows, notes = []) {
  const head = names.map((name) => element('th', { scope: 'col' }, name));
  const body = rows.flatMap((row, index) => [
    element('tr', {}, ...row.map((cell, column) => element('td', { 'data-label': names[column] }, cell))),
    notes[index] &&
      element('tr', { class: 'note' }, element('td', { colspan: names.length }, element('bdi', {}, notes[index]))),
  ]);
  const table = element('table', {}, element('thead', {}, element('tr', {}, head)), element('tbody', {}, body));
  return element('div', { class: 'wide stacks' }, table);
}

/**
 * Renders one problem of the overview, with the buttons that repair it.
 *
 * @param {readonly Child[]} sentence
 * @param {...Child} buttons
 */
export function renderProblem(sentence, ...buttons) {
  const actions = element('p', { class: 'actions' }, buttons);
  return element('div', { class: 'problem' }, element('p', { class: 'stalled' }, sentence), actions);
}

/**
 * Renders the dead jobs of a queue, or the dead letters of a group, as one problem of the overview.
 *
 * @param {readonly Child[]} sentence
 * @param {readonly HTMLElement[]} samples
 * @param {Child} button
 */
export function renderDeadProblem(sentence, samples, button) {
  const text = element('div', {}, element('p', {}, sentence), samples.slice(0, DEAD_SAMPLES));
  return element('div', { class: 'problem' }, text, element('p', { class: 'actions' }, button));
}

/** Formats a count with its noun, such as `2 attempts`. @param {number} count @param {string} noun */
export function plural(count, noun) {
  return `${round(count)} ${noun}${count === 1 ? '' : 's'}`;
}

/** @param {number} count - how many rows are left out */
export function renderMore(count) {
  return count > 0 && element('p', {}, `and ${round(count)} more`);
}

/** @param {number | null} at */
export function formatTimestamp(at) {
  return at === null ? '–' : formatDateTime(new Date(at).toISOString());
}

/** @param {string} text - shown in full in a tooltip */
export function shortened(text) {
  return element('bdi', { class: 'short id', title: escapeId(text) }, escapeId(text));
}
