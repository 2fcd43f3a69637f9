import { element } from './dom.js';
import { jobsOf } from './jobs.js';
import { streamsOf } from './streams.js';
import { transactionsOf } from './transactions.js';
import { capital, inWords, named, round, time } from './words.js';

/** How many rows of a list are shown: the others are at `/status`. */
const MAX_ROWS = 50;

/** Values of the library whose keys are ids: of members, programs, servers and errors. */
const BY_ID = ['addresses', 'roundTripSeconds', 'perMember', 'from', 'targets', 'errors'];

/**
 * The heading of a part: a name that is made of words is written as such, and others are ids.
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
 * The status of a part, below its heading.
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
  const { [name]: rows, ...rest } = status; // the heading has said what they are
  return element('div', {}, valueOf(rows), valueOf(rest));
}

/**
 * Shows any value: a list of objects as a table, an object as names and values.
 *
 * @param {unknown} value
 * @param {string} [name] - what it is called in the object around it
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
 * What a key is shown as, and the name of its value: none for an id. JSON does not tell ids from names of fields, so no key gets a capital
 * letter, and only one in camel case is written in words.
 *
 * @param {string} key
 * @param {string} within - the name of its object
 */
function keyOf(key, within) {
  if (BY_ID.includes(within)) return { label: key, name: '' };
  return { label: /^[a-z]+([A-Z][a-z]+)+$/.test(key) ? named(key).label : key, name: key };
}

/**
 * @param {Record<string, unknown>} object
 * @param {string} within - its name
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
 * A value in a few words.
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
