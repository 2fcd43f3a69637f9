/** Loads and renders the view that the page's URL names: a list, one item, or the result of a search. */
import { buttonFactory } from './counts.js';
import { urlOf } from './details.js';
import { element } from './dom.js';
import { renderJob, renderJobPage } from './jobs.js';
import { search } from './search.js';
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

/** The id or key that the current view searches for. */
export const searchTerm = viewName === 'find' && (route['id'] ?? '');

/** How many of the next polls read the view again. */
let staleReads = 0;

/** Makes {@link loadView} read from the server: at once, and again when workers have acted on the command. */
export function invalidateView() {
  staleReads = 2;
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
    if (content === null || viewName in liveViews || staleReads > 0) {
      staleReads = Math.max(staleReads - 1, 0);
      content = await (searchTerm === false ? readView(parts) : search(parts, searchTerm));
    }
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

/** @param {unknown} error */
function renderError(error) {
  return element('p', { class: 'error' }, `${capitalize(/** @type {Error} */ (error).message)}.`);
}
