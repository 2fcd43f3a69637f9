/** The building blocks of the status page's lists and detail views. Each view has its address in the URL's query. */
import { element, renderId } from './dom.js';
import { capitalize } from './words.js';

/** @typedef {import('./dom.js').Child} Child */
/** @typedef {Readonly<Record<string, string | null | undefined>>} Route */
/** @typedef {{ route: Route, button: import('./counts.js').ButtonFactory }} ViewContext */

/**
 * A search result, as the page shows it.
 *
 * @typedef {object} Finding
 * @property {string} noun - such as `job in mail`
 * @property {string} [id] - absent if it was not read again
 * @property {string} state
 * @property {boolean} isProblem
 * @property {readonly (string | false)[]} facts
 * @property {string} error
 * @property {string} stack
 * @property {readonly Child[]} buttons
 */

/** Returns the query string of a view. @param {Route} route */
export function urlOf(route) {
  return `?${new URLSearchParams(Object.entries(route).flatMap(([name, value]) => (value ? [[name, value]] : [])))}`;
}

/**
 * @param {Route} route
 * @param {Child} content
 */
export function link(route, content) {
  return element('a', { href: urlOf(route) }, content);
}

/**
 * @param {string} noun - such as `Job`
 * @param {Child} name
 * @param {...Child} buttons
 */
export function renderTitle(noun, name, ...buttons) {
  return element(
    'div',
    { class: 'title' },
    element('h2', {}, `${noun} `, typeof name === 'string' ? renderId(name) : name),
    element('p', { class: 'actions' }, buttons),
  );
}

/** Renders labelled values, and omits the empty ones. @param {Record<string, Child>} facts */
export function renderFacts(facts) {
  const rows = Object.entries(facts).map(
    ([label, value]) => value && element('div', {}, element('dt', {}, label), element('dd', {}, value)),
  );
  return element('dl', {}, rows);
}

/**
 * Renders a long text below a heading, unless it is empty.
 *
 * @param {string} heading
 * @param {string | null} text - `null` if the reader may not see it
 */
export function renderText(heading, text) {
  const hidden = element(
    'p',
    { class: 'none' },
    'Hidden by the option payloads. Without a token, that is the default.',
  );
  return (
    text !== '' && element('div', {}, element('h3', {}, heading), text === null ? hidden : element('pre', {}, text))
  );
}

/**
 * Renders a link to the first page of each state.
 *
 * @param {Route} route
 * @param {readonly string[]} states
 * @param {Readonly<Record<string, string>>} [labels] - the names of the states, where they differ
 */
export function renderStateFilter(route, states, labels = {}) {
  const links = states.map((state) => {
    const attributes = {
      href: urlOf({ ...route, state, after: null }),
      'aria-current': state === route['state'] && 'page',
    };
    return element('a', attributes, capitalize(labels[state] ?? state));
  });
  return element('nav', { 'aria-label': 'States' }, links);
}

/**
 * Renders one page of a list, with links to the first and the next page.
 *
 * @param {Route} route
 * @param {HTMLElement | false} table - `false` if the page is empty
 * @param {string | null} next
 */
export function renderPage(route, table, next) {
  const links = [
    route['after'] && link({ ...route, after: null }, 'First page'),
    next && link({ ...route, after: next }, 'Next page'),
  ];
  return element(
    'div',
    {},
    table || element('p', { class: 'none' }, links.some(Boolean) ? 'There are none on this page.' : 'There are none.'),
    element('nav', { 'aria-label': 'Pages' }, links),
  );
}
