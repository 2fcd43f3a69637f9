/** Loads and renders the view that the page's URL names: a list, one item, or the result of a search. */
import { buttonFactory } from './counts.js';
import { link, renderTitle, urlOf } from './details.js';
import { element } from './dom.js';
import { renderJob, renderJobPage } from './jobs.js';
import { fetchJson } from './source.js';
import { setCommandTarget } from './steer.js';
import { renderDeadLetter, renderDeadLetterPage, renderGroup } from './streams.js';
import { renderTransaction, renderTransactionPage } from './transactions.js';
import { capitalize } from './words.js';

/** @typedef {import('./dom.js').Child} Child */
/** @typedef {Record<string, (data: any, context: import('./details.js').ViewContext) => Child[]>} Renderers */

/** The detail views, which are read again at each poll. @type {Renderers} */
const liveViews = { job: renderJob, transaction: renderTransaction, group: renderGroup };

/** The views that are read again only after a command, so that rows do not move under the pointer. @type {Renderers} */
const staticViews = {
  jobs: renderJobPage,
  transactions: renderTransactionPage,
  'dead-letters': renderDeadLetterPage,
  'dead-letter': renderDeadLetter,
};

const route = Object.fromEntries(new URLSearchParams(location.search));

/** The name of the current view; empty on the overview. */
export const viewName =
  Object.keys({ ...liveViews, ...staticViews, find: null }).find((name) => name === route['view']) ?? '';

/** The cached content of the current view. @type {Child[] | null} */
let content = null;

/** Makes the next {@link loadView} read from the server. */
export function invalidateView() {
  content = null;
}

/** The names of the parts that can find an id. @param {Record<string, any>} parts */
function searchableParts(parts) {
  return Object.keys(parts).filter((name) => ['jobs', 'streams', 'transactions'].includes(parts[name].kind));
}

/** @param {Record<string, any>} parts */
export function renderSearchField(parts) {
  const input = { type: 'search', 'aria-label': 'Find by id', placeholder: 'Job, saga or dead letter id' };
  return searchableParts(parts).length > 0 && [element('input', input), element('button', {}, 'Find')];
}

/** @param {HTMLFormElement} form */
export function installSearch(form) {
  form.addEventListener('submit', (event) => {
    event.preventDefault();
    const id = form.querySelector('input')?.value.trim();
    if (id) location.assign(urlOf({ view: 'find', id }));
  });
}

/**
 * Returns the current view, or the reason why it cannot be read.
 *
 * @param {Record<string, any>} parts
 */
export async function loadView(parts) {
  const section = (/** @type {Child[]} */ children) =>
    element(
      'section',
      { class: 'view counts' },
      element('nav', {}, element('a', { href: './' }, 'Overview')),
      children,
    );
  try {
    if (content === null || viewName in liveViews)
      content = await (viewName === 'find' ? search(parts) : readView(parts));
    return section(content).cloneNode(true);
  } catch (error) {
    return section([renderError(error)]);
  }
}

/** @param {Record<string, any>} parts */
async function readView(parts) {
  const { part = '', view: _, ...query } = route;
  const data = await fetchJson(`views/${encodeURIComponent(part)}/${viewName}${urlOf(query)}`);
  setCommandTarget(part, { [part]: parts[part] }, '');
  const render = /** @type {Renderers[string]} */ (liveViews[viewName] ?? staticViews[viewName]);
  return render(data, { route, button: buttonFactory(part, parts[part].commands) });
}

/** Asks each part for the id, and opens a single match at once. @param {Record<string, any>} parts */
async function search(parts) {
  const { id } = route;
  const links = [];
  const searchProblems = [];
  for (const part of searchableParts(parts)) {
    try {
      /** @type {import('../views/view.js').SearchResult} */
      const { matches, isComplete } = await fetchJson(`views/${part}/find${urlOf({ id })}`);
      links.push(...matches.map(({ title, query }) => link({ part, ...query }, title)));
      if (!isComplete)
        searchProblems.push(element('p', { class: 'stalled' }, `There is too much in ${part} to search it all.`));
    } catch (error) {
      searchProblems.push(renderError(error, `the search in ${part} failed: `));
    }
  }
  if (links[0] && links.length === 1 && searchProblems.length === 0) location.replace(links[0].href);
  const items = links.map((match) => element('li', {}, match));
  const none = element('p', { class: 'none' }, 'No job, saga or dead letter was found with this id.');
  return [renderTitle('Results for', id), items.length > 0 ? element('ul', {}, items) : none, ...searchProblems];
}

/** @param {unknown} error */
function renderError(error, prefix = '') {
  return element('p', { class: 'error' }, `${capitalize(prefix + /** @type {Error} */ (error).message)}.`);
}
