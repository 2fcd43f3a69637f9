/** The building blocks of the status page's lists and detail views. Each view has its address in the URL's query. */
import { element } from './dom.js';
import { capitalize } from './words.js';

/** @typedef {import('./dom.js').Child} Child */
/** @typedef {Readonly<Record<string, string | null | undefined>>} Route */
/** @typedef {{ route: Route, button: import('./counts.js').ButtonFactory }} ViewContext */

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
    element('h2', {}, `${noun} `, element('bdi', {}, name)),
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
 */
export function renderStateFilter(route, states) {
  const links = states.map((state) => {
    const attributes = {
      href: urlOf({ ...route, state, after: null }),
      'aria-current': state === route['state'] && 'page',
    };
    return element('a', attributes, capitalize(state));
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
    table || element('p', { class: 'none' }, 'There are none.'),
    element('nav', { 'aria-label': 'Pages' }, links),
  );
}
