/**
 * Minimal DOM helpers for the status page, which create elements and update them in place.
 *
 * @typedef {Node | string | null | false | undefined} Child
 */

import { escapeCharacter, escapeId } from './words.js';

/** The characters that reorder the text after them. Even `<bdi>` does not contain them all. */
const DIRECTION_CONTROLS = /[\u202a-\u202e\u2066-\u2069]/g;

/**
 * Creates an element. An attribute set to `true` has no value; `null`, `false` and `undefined` omit it.
 *
 * @template {keyof HTMLElementTagNameMap} Tag
 * @param {Tag} tag
 * @param {Readonly<Record<string, string | number | boolean | null | undefined>>} [attributes]
 * @param {...(Child | readonly Child[])} children
 * @returns {HTMLElementTagNameMap[Tag]}
 */
export function element(tag, attributes = {}, ...children) {
  const created = document.createElement(tag);
  for (const [name, value] of Object.entries(attributes)) {
    if (value !== null && value !== undefined && value !== false)
      created.setAttribute(name, value === true ? '' : `${value}`);
  }
  for (const child of children.flat())
    if (child) created.append(typeof child === 'string' ? child.replace(DIRECTION_CONTROLS, escapeCharacter) : child);
  return created;
}

/** Renders an id or a key, with its spaces and invisible characters. @param {string} id */
export function renderId(id) {
  return element('bdi', { class: 'id' }, escapeId(id));
}

/**
 * Updates an element to match the new children. Unchanged nodes are kept, which preserves focus and selection.
 *
 * @param {Element} current
 * @param {...(Child | readonly Child[])} children
 */
export function show(current, ...children) {
  const next = element('div', {}, ...children);
  patchChildren(current, next);
}

/**
 * @param {Node} current
 * @param {Node} next
 */
function patchChildren(current, next) {
  const wanted = [...next.childNodes];
  while (current.childNodes.length > wanted.length) current.lastChild?.remove();
  for (const [index, child] of wanted.entries()) {
    const old = current.childNodes[index];
    if (old === undefined) current.appendChild(child);
    else if (old.nodeName !== child.nodeName) current.replaceChild(child, old);
    else patch(old, child);
  }
}

/**
 * @param {Node} current
 * @param {Node} next
 */
function patch(current, next) {
  if (!(current instanceof Element) || !(next instanceof Element)) {
    if (current.nodeValue !== next.nodeValue) current.nodeValue = next.nodeValue;
    return;
  }
  // Preserve `open`: the user decides whether a section is expanded, until the page changes its default.
  const hasSameDefault = current.hasAttribute('data-open') === next.hasAttribute('data-open');
  const preserved = current instanceof HTMLDetailsElement && hasSameDefault ? ['open'] : [];
  for (const { name } of [...current.attributes]) {
    if (!next.hasAttribute(name) && !preserved.includes(name)) current.removeAttribute(name);
  }
  for (const { name, value } of next.attributes)
    if (current.getAttribute(name) !== value && !preserved.includes(name)) current.setAttribute(name, value);
  patchChildren(current, next);
}
