/**
 * @typedef {Node | string | null | false | undefined} Child
 */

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
  const made = document.createElement(tag);
  for (const [name, value] of Object.entries(attributes)) {
    if (value !== null && value !== undefined && value !== false)
      made.setAttribute(name, value === true ? '' : `${value}`);
  }
  for (const child of children.flat()) if (child) made.append(child);
  return made;
}

/**
 * Updates an element to match the new children. Unchanged nodes are kept, which preserves focus and selection.
 *
 * @param {Element} shown
 * @param {...(Child | readonly Child[])} children
 */
export function show(shown, ...children) {
  const next = element('div', {}, ...children);
  patchChildren(shown, next);
}

/**
 * @param {Node} shown
 * @param {Node} next
 */
function patchChildren(shown, next) {
  const wanted = [...next.childNodes];
  while (shown.childNodes.length > wanted.length) shown.lastChild?.remove();
  for (const [at, child] of wanted.entries()) {
    const old = shown.childNodes[at];
    if (old === undefined) shown.appendChild(child);
    else if (old.nodeName !== child.nodeName) shown.replaceChild(child, old);
    else patch(old, child);
  }
}

/**
 * @param {Node} shown
 * @param {Node} next
 */
function patch(shown, next) {
  if (!(shown instanceof Element) || !(next instanceof Element)) {
    if (shown.nodeValue !== next.nodeValue) shown.nodeValue = next.nodeValue;
    return;
  }
  // Preserve `open`: the user decides whether a section is expanded.
  const own = shown instanceof HTMLDetailsElement ? ['open'] : [];
  for (const { name } of [...shown.attributes]) {
    if (!next.hasAttribute(name) && !own.includes(name)) shown.removeAttribute(name);
  }
  for (const { name, value } of next.attributes)
    if (shown.getAttribute(name) !== value) shown.setAttribute(name, value);
  patchChildren(shown, next);
}
