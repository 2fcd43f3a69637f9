import { element } from './dom.js';
import { jobsOf } from './jobs.js';
import { streamsOf } from './streams.js';
import { transactionsOf } from './transactions.js';
import { capital, inWords, named, round, time } from './words.js';

/** The maximum number of rows shown per table. `/status` has the full list. */
const MAX_ROWS = 50;

/** Status fields whose keys are ids (of members, programs, servers or errors), not field names. */
const BY_ID = ['addresses', 'roundTripSeconds', 'perMember', 'from', 'targets', 'errors'];

/**
 * Returns a part's heading. A camelCase name is split into words; any other name is treated as an id and left as is.
 *
 * @param {string} name
 * @param {{ kind: string }} part
 * @param {Record<string, { kind: string }>} all
 */
export function headingOf(name, { kind }, all) {
  const isOnlyOne = Object.values(all).filter((other) => other.kind === kind).length === 1;
  if (kind === 'coordination' && isOnlyOne) return 'Locks, elections and services';
  return /^[a-z]{2,}([A-Z][a-z]+)*$/.test(name) ? capital(inWords(name)) : name;
}

/**
 * Renders the status of a part, below its heading.
 *
 * @param {string} name
 * @param {{ kind: string, status: any }} part
 */
export function statusOf(name, part) {
  const { kind, status } = part;
  if (kind === 'jobs' && Array.isArray(status?.queues) && 'moreQueues' in status) return jobsOf(name, part);
  if (kind === 'streams' && Array.isArray(status?.streams) && 'moreGroups' in status) return streamsOf(name, part);
  if (kind === 'transactions' && Array.isArray(status?.store?.counts)) {
    const { store: _, ...own } = status;
    return element('div', {}, transactionsOf(name, part), element('h3', {}, 'In this process'), valueOf(own));
  }
  if (kind === 'coordination' && Array.isArray(status?.locks) && Array.isArray(status.services)) {
    const tables = [status.locks, status.services].filter((rows) => rows.length > 0).map(tableOf);
    return tables.length > 0 ? element('div', {}, tables) : element('p', { class: 'none' }, 'There are none.');
  }
  if (!isObject(status) || !Array.isArray(status[name]) || !status[name].some(isObject)) return valueOf(status);
  const { [name]: rows, ...rest } = status; // the heading already names these rows
  return element('div', {}, valueOf(rows), valueOf(rest));
}

/**
 * Shows any value: a list of objects as a table, an object as names and values.
 *
 * @param {unknown} value
 * @param {string} [name] - the value's key in its parent object
 * @returns {HTMLElement}
 */
function valueOf(value, name = '') {
  if (Array.isArray(value) && value.length > 0 && value.every(isObject)) return tableOf(value);
  if (isObject(value)) return listOf(value, name);
  return element('p', {}, text('', value));
}

/**
 * @param {unknown} value
 * @returns {value is Record<string, unknown>}
 */
function isObject(value) {
  return typeof value === 'object' && value !== null && !Array.isArray(value);
}

/**
 * Returns a key's label, and the field name that selects its value's format (empty for an id). JSON does not
 * distinguish ids from field names, so keys are never capitalised, and only camelCase keys are split into words.
 *
 * @param {string} key
 * @param {string} within - the name of the object that contains the key
 */
function keyOf(key, within) {
  if (BY_ID.includes(within)) return { label: key, name: '' };
  return { label: /^[a-z]+([A-Z][a-z]+)+$/.test(key) ? named(key).label : key, name: key };
}

/**
 * @param {Record<string, unknown>} object
 * @param {string} within - the object's name
 */
function listOf(object, within) {
  const rows = Object.entries(object).map(([key, value]) => {
    const { label, name } = keyOf(key, within);
    const isNested = isObject(value) ? Object.keys(value).length > 0 : Array.isArray(value) && value.some(isObject);
    const shown = isNested ? valueOf(value, name) : text(name, value);
    return element('div', { class: isNested ? 'nested' : null }, element('dt', {}, label), element('dd', {}, shown));
  });
  return element('dl', {}, rows);
}

/** @param {readonly Record<string, unknown>[]} rows */
function tableOf(rows) {
  const names = [...new Set(rows.flatMap((row) => Object.keys(row)))];
  const head = names.map((name) => element('th', { scope: 'col' }, keyOf(name, '').label));
  const body = rows.slice(0, MAX_ROWS).map((row) => {
    return element(
      'tr',
      {},
      names.map((name) => element('td', {}, text(name, row[name]))),
    );
  });
  const more = rows.length > MAX_ROWS && element('p', {}, `and ${round(rows.length - MAX_ROWS)} more`);
  const table = element('table', {}, element('thead', {}, element('tr', {}, head)), element('tbody', {}, body));
  return element('div', { class: 'wide' }, table, more);
}

/**
 * Formats a value as a short string.
 *
 * @param {string} name
 * @param {unknown} value
 * @returns {string}
 */
function text(name, value) {
  if (typeof value === 'number') return named(name).write(value);
  if (typeof value === 'string') return /^\d{4}-\d\d-\d\dT[\d:.]+Z$/.test(value) ? time(value) : value;
  if (typeof value === 'boolean') return value ? 'yes' : 'no';
  const within = Object.entries(value ?? {}).filter(([, one]) => one !== null && one !== false);
  const words = within.map(([key, one]) => {
    if (Array.isArray(value)) return text(name, one);
    const shown = keyOf(key, name);
    return `${shown.label} ${text(shown.name, one)}`;
  });
  return words.join(', ') || '–';
}
