/**
 * Renders the status of any component ("part") on the status page. Known kinds get their own view, and other JSON is
 * shown as generic tables and lists.
 */
import { element } from './dom.js';
import { renderJobs } from './jobs.js';
import { renderStreams } from './streams.js';
import { renderTransactions } from './transactions.js';
import { capitalize, toWords, fieldFormat, round, formatTime } from './words.js';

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
  return /^[a-z]{2,}([A-Z][a-z]+)*$/.test(name) ? capitalize(toWords(name)) : name;
}

/**
 * Returns a part's kind if it is jobs, streams or sagas. The status is checked too, since a custom part may use any kind.
 *
 * @param {{ kind: string, status: any }} part
 */
export function knownKindOf({ kind, status }) {
  if (kind === 'jobs' && Array.isArray(status?.queues) && 'moreQueues' in status) return kind;
  if (kind === 'streams' && Array.isArray(status?.streams) && 'moreGroups' in status) return kind;
  return kind === 'transactions' && Array.isArray(status?.store?.counts) ? kind : null;
}

/**
 * Renders the status of a part, below its heading.
 *
 * @param {string} name
 * @param {{ kind: string, status: any }} part
 */
export function renderStatus(name, part) {
  const { kind, status } = part;
  const knownKind = knownKindOf(part);
  if (knownKind === 'jobs') return renderJobs(name, part);
  if (knownKind === 'streams') return renderStreams(name, part);
  if (knownKind === 'transactions') {
    const { store: _, ...localStatus } = status;
    return element(
      'div',
      {},
      renderTransactions(name, part),
      Object.keys(localStatus).length > 0 &&
        element('details', {}, element('summary', {}, 'In this process'), renderValue(localStatus)),
    );
  }
  if (kind === 'coordination' && Array.isArray(status?.locks) && Array.isArray(status.services)) {
    const tables = [status.locks, status.services].filter((rows) => rows.length > 0).map(renderTable);
    return tables.length > 0 ? element('div', {}, tables) : element('p', { class: 'none' }, 'There are none.');
  }
  if (!isObject(status) || !Array.isArray(status[name]) || !status[name].some(isObject)) return renderValue(status);
  const { [name]: rows, ...rest } = status; // the heading already names these rows
  return element('div', {}, renderValue(rows), renderValue(rest));
}

/**
 * Shows any value: a list of objects as a table, an object as names and values.
 *
 * @param {unknown} value
 * @param {string} [name] - the value's key in its parent object
 * @returns {HTMLElement}
 */
function renderValue(value, name = '') {
  if (Array.isArray(value) && value.length > 0 && value.every(isObject)) return renderTable(value);
  if (isObject(value)) return renderObject(value, name);
  return element('p', {}, formatValue('', value));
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
 * @param {string} parentName - the name of the object that contains the key
 */
function describeKey(key, parentName) {
  if (BY_ID.includes(parentName)) return { label: key, name: '' };
  return { label: /^[a-z]+([A-Z][a-z]+)+$/.test(key) ? fieldFormat(key).label : key, name: key };
}

/**
 * @param {Record<string, unknown>} object
 * @param {string} objectName - the object's name
 */
function renderObject(object, objectName) {
  const rows = Object.entries(object).map(([key, value]) => {
    const { label, name } = describeKey(key, objectName);
    const isNested = isObject(value) ? Object.keys(value).length > 0 : Array.isArray(value) && value.some(isObject);
    const content = isNested ? renderValue(value, name) : formatValue(name, value);
    return element('div', { class: isNested ? 'nested' : null }, element('dt', {}, label), element('dd', {}, content));
  });
  return element('dl', {}, rows);
}

/** @param {readonly Record<string, unknown>[]} rows */
function renderTable(rows) {
  const names = [...new Set(rows.flatMap((row) => Object.keys(row)))];
  const head = names.map((name) => element('th', { scope: 'col' }, describeKey(name, '').label));
  const body = rows.slice(0, MAX_ROWS).map((row) => {
    return element(
      'tr',
      {},
      names.map((name) => element('td', {}, formatValue(name, row[name]))),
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
function formatValue(name, value) {
  if (typeof value === 'number') return fieldFormat(name).write(value);
  if (typeof value === 'string') return /^\d{4}-\d\d-\d\dT[\d:.]+Z$/.test(value) ? formatTime(value) : value;
  if (typeof value === 'boolean') return value ? 'yes' : 'no';
  const entries = Object.entries(value ?? {}).filter(([, item]) => item !== null && item !== false);
  const words = entries.map(([key, item]) => {
    if (Array.isArray(value)) return formatValue(name, item);
    const field = describeKey(key, name);
    return `${field.label} ${formatValue(field.name, item)}`;
  });
  return words.join(', ') || '–';
}
