/** The status page's search. It shows everything with one id or key, and the buttons that repair it. */
import { buttonFactory } from './counts.js';
import { link, renderTitle, urlOf } from './details.js';
import { element, renderId } from './dom.js';
import { describeJobMatch } from './jobs.js';
import { fetchJson } from './source.js';
import { setCommandTarget } from './steer.js';
import { describeRecordMatch } from './streams.js';
import { describeSagaMatch } from './transactions.js';
import { capitalize, round } from './words.js';

/** @typedef {import('./details.js').Finding & { route: import('./details.js').Route | null }} RoutedFinding */

/** @type {Record<string, (match: any, button: import('./counts.js').ButtonFactory) => import('./details.js').Finding>} */
const describers = { jobs: describeJobMatch, streams: describeRecordMatch, transactions: describeSagaMatch };

/** How many of the places that were not searched are named. */
const MAX_NAMED_GAPS = 8;

/** A single match opens at once, but not after a repair. */
let isFirstSearch = true;

/** The rows so far. They keep their place after a repair, so that no other row moves under the pointer. @type {Map<string, RoutedFinding>} */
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
  const results = await Promise.all(searchableParts(parts).map((name) => searchPart(name, parts[name], id)));
  const findings = results.flatMap((result) => result.findings).sort((a, b) => +b.isProblem - +a.isProblem);
  if (findings.length === 0 && id.trim() !== id && id.trim() !== '') return search(parts, id.trim());
  const gaps = results.flatMap((result) => result.gaps);
  const errors = results.flatMap(({ error }) => (error ? element('p', { class: 'error' }, error) : []));
  if (isFirstSearch && findings[0] && findings.length === 1 && gaps.length + errors.length === 0)
    location.replace(urlOf(findings[0].route ?? {}));
  isFirstSearch = false;
  const goneState = gaps.length + errors.length === 0 ? 'resolved' : 'not found again';
  const gone = { state: goneState, isProblem: false, facts: [], error: '', buttons: [] };
  for (const [key, row] of rows) rows.set(key, { ...row, ...gone, route: null });
  for (const finding of findings) rows.set(`${urlOf(finding.route ?? {})} ${finding.id}`, finding);
  const problems = findings.filter(({ isProblem }) => isProblem).length;
  const summary =
    rows.size === 0
      ? 'No job, saga, stuck record or dead letter was found with this id or key.'
      : `${round(rows.size)} found, ${round(problems)} with a problem.`;
  return [
    renderTitle('Results for', id, element('span', { class: 'none' }, summary)),
    ...errors,
    renderGaps(gaps),
    element('ul', {}, Array.from(rows.values(), renderFinding)),
  ];
}

/**
 * @param {string} name
 * @param {{ kind: string, commands?: object }} part
 * @param {string} id
 * @returns {Promise<{ findings: RoutedFinding[], gaps: readonly string[], error?: string }>}
 */
async function searchPart(name, part, id) {
  setCommandTarget(name, { [name]: part }, '');
  const describe = /** @type {(typeof describers)[string]} */ (describers[part.kind]);
  const button = buttonFactory(name, part.commands);
  try {
    /** @type {import('../views/view.ts').SearchResult} */
    const { matches, isComplete, unsearched } = await fetchJson(
      `views/${encodeURIComponent(name)}/find${urlOf({ id, keys: 'true' })}`,
    );
    return {
      findings: matches.map((match) => ({ ...describe(match, button), route: { part: name, ...match.query } })),
      gaps: isComplete || unsearched.length > 0 ? unsearched : [`some of ${name}`],
    };
  } catch (error) {
    return { findings: [], gaps: [], error: `The search in ${name} failed: ${/** @type {Error} */ (error).message}.` };
  }
}

/** @param {readonly string[]} gaps */
function renderGaps(gaps) {
  const more = gaps.length > MAX_NAMED_GAPS ? `; and ${round(gaps.length - MAX_NAMED_GAPS)} more` : '';
  const text = `This result is partial. Not searched: ${gaps.slice(0, MAX_NAMED_GAPS).join('; ')}${more}.`;
  return gaps.length > 0 && element('p', { class: 'stalled' }, text);
}

/** @param {RoutedFinding} finding */
function renderFinding({ noun, id, route, state, isProblem, facts, error, stack, buttons }) {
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
        ` ${noun} `,
        route ? link(route, renderId(id)) : renderId(id),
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
