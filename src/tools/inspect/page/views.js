/** Reads and renders the view that the page's URL names: a list, one item, or the result of a search. */
import { buttonFactory } from './counts.js';
import { urlOf } from './details.js';
import { element } from './dom.js';
import { renderJob, renderJobPage } from './jobs.js';
import { search } from './search.js';
import { fetchJson, hasCode } from './source.js';
import { setCommandTarget } from './steer.js';
import { renderDeadLetter, renderDeadLetterPage, renderGroup } from './streams.js';
import { renderTransaction, renderTransactionPage } from './transactions.js';
import { capitalize, formatTime } from './words.js';

/** @typedef {import('./dom.js').Child} Child */

/** @type {Record<string, (data: any, context: import('./details.js').ViewContext) => Child[]>} */
const renderers = {
  jobs: renderJobPage,
  job: renderJob,
  transactions: renderTransactionPage,
  transaction: renderTransaction,
  group: renderGroup,
  'dead-letters': renderDeadLetterPage,
  'dead-letter': renderDeadLetter,
};

/** What the view of one item says once the item is gone. @type {Record<string, string>} */
const goneTexts = {
  job: 'This job is no longer in its queue.',
  transaction: 'This saga is no longer stored.',
  'dead-letter': 'This record is no longer a dead letter.',
};

const route = Object.fromEntries(new URLSearchParams(location.search));

/** The name of the current view; empty on the overview. */
export const viewName = [...Object.keys(renderers), 'find'].find((name) => name === route['view']) ?? '';

/** The id or key that the current view searches for. */
export const searchTerm = viewName === 'find' && (route['id'] ?? '');

/** When the view was last read without an error. @type {number | null} */
let seenAt = null;

/**
 * Reads the current view, and returns it or the reason why it cannot be read. Nothing is cached: each poll calls this.
 *
 * @param {Record<string, any>} parts
 */
export async function loadView(parts) {
  const content = await (searchTerm === false ? readView(parts) : search(parts, searchTerm)).catch(renderError);
  const home = element('nav', {}, element('a', { href: './' }, 'Overview'));
  return element('section', { class: 'view counts' }, home, content);
}

/** @param {Record<string, any>} parts */
async function readView(parts) {
  const { part = '', view: _, ...query } = route;
  const data = await fetchJson(`views/${encodeURIComponent(part)}/${viewName}${urlOf(query)}`);
  seenAt = Date.now();
  setCommandTarget(part, { [part]: parts[part] }, '');
  const render = /** @type {(typeof renderers)[string]} */ (renderers[viewName]);
  return render(data, { route, button: buttonFactory(part, parts[part].commands) });
}

/** @param {Error} error */
function renderError(error) {
  const goneText = goneTexts[viewName];
  return goneText && seenAt !== null && hasCode(error, 'not-found')
    ? element('p', {}, `${goneText} It was last seen at ${formatTime(seenAt)}.`)
    : element('p', { class: 'error' }, `${capitalize(error.message)}.`);
}
