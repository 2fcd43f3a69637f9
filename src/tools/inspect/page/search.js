/** The status page's search. It shows everything with one id or key, and the buttons that repair it. */
import { buttonFactory } from './counts.js';
import { link, renderTitle, urlOf } from './details.js';
import { element, renderId } from './dom.js';
import { describeJobMatch } from './jobs.js';
import { fetchJson, hasCode } from './source.js';
import { setCommandTarget } from './steer.js';
import { describeRecordMatch } from './streams.js';
import { describeSagaMatch } from './transactions.js';
import { capitalize, formatTime, round } from './words.js';

/** @typedef {import('../views/view.ts').Match} Match */
/**
 * An item of the result. `isKnown` is whether the last poll could read it; `seen` is its last state that was read.
 *
 * @typedef {Required<import('./details.js').Finding> & { part: string, item: Match['item'], route:
 *   import('./details.js').Route | null, isKnown: boolean, seen: string }} Row
 */

/** @type {Record<string, (match: any, button: import('./counts.js').ButtonFactory) => import('./details.js').Finding>} */
const describers = { jobs: describeJobMatch, streams: describeRecordMatch, transactions: describeSagaMatch };

/** How many of the places that were not searched are named. */
const MAX_NAMED_GAPS = 8;

/** How many items that have left the result of one part are still looked up. Older ones leave the screen. */
const MAX_LOOKUPS = 25;

/** The rows by item. They keep their place, so that none moves under the pointer. @type {Map<string, Row>} */
const rows = new Map();

/** The names of the parts that can be searched. @param {Record<string, any>} parts */
function searchableParts(parts) {
  return Object.keys(parts).filter((name) => Object.hasOwn(describers, parts[name].kind));
}

/**
 * @param {Record<string, any>} parts
 * @param {string | false | undefined} value - the current search
 */
export function renderSearchField(parts, value) {
  const placeholder = 'Id or key, such as order-123';
  const input = { type: 'search', 'aria-label': 'Find by id or key', placeholder, value };
  return searchableParts(parts).length > 0 && [element('input', input), element('button', {}, 'Find')];
}

/** @param {HTMLFormElement} form */
export function installSearch(form) {
  form.addEventListener('submit', (event) => {
    event.preventDefault();
    const id = form.querySelector('input')?.value;
    if (id) location.assign(urlOf({ view: 'find', id }));
  });
}

/**
 * Asks each part for an id or key. Spaces around it are ignored unless they match.
 *
 * @param {Record<string, any>} parts
 * @param {string} id
 * @returns {Promise<import('./dom.js').Child[]>}
 */
export async function search(parts, id) {
  const names = searchableParts(parts);
  let results = await Promise.all(names.map((name) => searchPart(name, parts[name], id)));
  if (id.trim() !== id && id.trim() !== '' && results.every(({ found }) => found.length === 0))
    results = await Promise.all(names.map((name) => searchPart(name, parts[name], id.trim())));
  const updates = await Promise.all(results.map((result) => withDeparted(result, parts[result.part])));
  for (const row of updates.flat().sort((a, b) => +b.isProblem - +a.isProblem)) rows.set(keyOf(row), row);
  const gaps = results.flatMap((result) => result.gaps);
  const failures = results.filter(({ error }) => error !== undefined);
  const summary = summarize(failures.length, names.length, gaps.length > 0);
  return [
    renderTitle('Results for', id, element('span', { class: failures.length > 0 ? 'error' : 'none' }, summary)),
    element(
      'div',
      {},
      failures.map(({ part, error }) => element('p', { class: 'error' }, `The search in ${part} failed: ${error}.`)),
      renderGaps(gaps),
    ),
    element('ul', {}, Array.from(rows.values(), renderRow)),
  ];
}

/** @param {Pick<Row, 'part' | 'item'>} row */
function keyOf({ part, item }) {
  return `${part} ${urlOf(item)}`;
}

/**
 * @param {number} failed - how many parts could not be searched
 * @param {number} searched
 * @param {boolean} hasGaps
 */
function summarize(failed, searched, hasGaps) {
  if (failed === searched) return 'The search could not run.';
  const known = [...rows.values()].filter(({ isKnown }) => isKnown);
  const isPartial = failed > 0 || hasGaps || known.length < rows.size;
  if (rows.size === 0 && !isPartial) return 'No job, saga or unfinished record has this in its id or key.';
  const counts = `${round(known.length)} found, ${round(known.filter(({ isProblem }) => isProblem).length)} with a problem`;
  return isPartial ? `Partial: ${known.length > 0 ? counts : 'nothing found in what was searched'}.` : `${counts}.`;
}

/** @typedef {{ part: string, found: Row[], gaps: readonly string[], error?: string }} PartResult */

/**
 * @param {string} name
 * @param {{ kind: string, commands?: object }} part
 * @param {string} id
 * @returns {Promise<PartResult>}
 */
async function searchPart(name, part, id) {
  setCommandTarget(name, { [name]: part }, '');
  try {
    /** @type {import('../views/view.ts').SearchResult} */
    const { matches, unsearched } = await fetchJson(`views/${encodeURIComponent(name)}/find${urlOf({ id })}`);
    return { part: name, found: matches.map((match) => toRow(name, part, match)), gaps: unsearched };
  } catch (error) {
    return { part: name, found: [], gaps: [], error: /** @type {Error} */ (error).message };
  }
}

/**
 * @param {string} name
 * @param {{ kind: string, commands?: object }} part
 * @param {Match} match
 * @returns {Row}
 */
function toRow(name, { kind, commands }, match) {
  const { item, query } = match;
  const finding = /** @type {(typeof describers)[string]} */ (describers[kind])(match, buttonFactory(name, commands));
  const id = finding.id ?? rows.get(keyOf({ part: name, item }))?.id ?? '';
  const seen = `last seen at ${formatTime(Date.now())}: ${finding.state}`;
  return { ...finding, id, part: name, item, route: { part: name, ...query }, isKnown: true, seen };
}

/**
 * Returns the rows of a part: its matches, and the earlier rows that have left the result, each looked up on its own.
 *
 * @param {PartResult} result
 * @param {{ kind: string, commands?: object }} part
 */
async function withDeparted({ part: name, found, error }, part) {
  const keys = new Set(found.map(keyOf));
  const departed = [...rows.values()].filter((row) => row.part === name && !keys.has(keyOf(row)));
  if (error !== undefined) return departed.map((row) => withoutDetails(row, false));
  for (const row of departed.splice(0, departed.length - MAX_LOOKUPS)) rows.delete(keyOf(row));
  const updated = [...found];
  let isReachable = true;
  for (const row of departed) {
    try {
      const match = isReachable && (await fetchJson(`views/${encodeURIComponent(name)}/match${urlOf(row.item)}`));
      updated.push(match ? toRow(name, part, match) : withoutDetails(row, false));
    } catch (error) {
      updated.push(withoutDetails(row, hasCode(error, 'not-found')));
      isReachable = hasCode(error, 'not-found') || hasCode(error, 'too-large');
    }
  }
  return updated;
}

/**
 * @param {Row} row
 * @param {boolean} isDeleted - whether the server said that the item does not exist; otherwise it could not be read
 * @returns {Row}
 */
function withoutDetails(row, isDeleted) {
  const empty = { isProblem: false, facts: [row.seen], error: '', buttons: [] };
  return isDeleted
    ? { ...row, ...empty, state: 'no longer stored', route: null, isKnown: true }
    : { ...row, ...empty, state: 'not known', isKnown: false };
}

/** @param {readonly string[]} gaps */
function renderGaps(gaps) {
  const more = gaps.length > MAX_NAMED_GAPS ? `; and ${round(gaps.length - MAX_NAMED_GAPS)} more` : '';
  const text = `This result is partial. Not searched: ${gaps.slice(0, MAX_NAMED_GAPS).join('; ')}${more}.`;
  return gaps.length > 0 && element('p', { class: 'stalled' }, text);
}

/** @param {Row} row */
function renderRow({ noun, id, route, state, isProblem, facts, error, stack, buttons }) {
  const message = element('bdi', {}, error);
  return element(
    'li',
    { class: isProblem ? 'problem' : 'problem fine' },
    element(
      'div',
      {},
      element(
        'p',
        {},
        element('b', {}, capitalize(state)),
        ' ',
        route ? link(route, renderId(id)) : renderId(id),
        element('span', { class: 'none' }, ` · ${noun}`),
      ),
      element('small', {}, capitalize(facts.filter(Boolean).join(', '))),
      error !== '' &&
        element(
          'details',
          {},
          element('summary', {}, message),
          element('pre', {}, stack.includes(error) ? stack : `${error}\n${stack}`),
        ),
    ),
    element('p', { class: 'actions' }, buttons),
  );
}
