/*
 * Recognises placeholders for `snapshot` and `restore` by their source text. Calling them cannot tell: `restore` would
 * replace the live state, and an empty snapshot is right for an empty state.
 */

type Method = (...parameters: never[]) => unknown;

// These match source text without white space.
const NO_PARAMETER = /^[\w$]*\(\)/;
const HEAD = /^[\w$*]*(\([\w$]*\)(=>)?|=>)/;
const NO_WORK = /^(|undefined|void0|null|Promise\.resolve\(\))$/;
const NO_BYTES = /^\[?(|newUint8Array(\(0?\))?|Buffer\.alloc\(0\))\]?$/;
const RETURNED_ASSIGNMENT = /(=>|return)\(?([\w$.#]+=[^=>]|Object\.assign\([\w$.#]+,)/;
const LITERAL_BYTES =
  /^(yield|\[)?(newUint8Array|Uint8Array\.of|Buffer\.(from|alloc)|newTextEncoder\(\)\.encode)\((\d+|\[\d+\]|'[^']+'|"[^"]+")\)\]?$/;

function sourceOf(method: Method): string {
  return Function.prototype.toString.call(method);
}

/** The body, without comments, white space, braces and `return`. */
function bodyOf(method: Method): string {
  const code = sourceOf(method).replace(/\/\*[^]*?\*\/|\/\/.*|\s/g, '');
  return code.replace(HEAD, '').replace(/^\{(return)?|;?\}$/g, '');
}

/** Whether a function certainly does not use its argument, as `restore() {}`. */
export function ignoresArgument(method: Method): boolean {
  const source = sourceOf(method).replace(/\s/g, '');
  if (/arguments|\[nativecode\]|\[bytecode\]/.test(source)) return false;
  return NO_PARAMETER.test(source) || NO_WORK.test(bodyOf(method));
}

/** Whether a function certainly gives no bytes, as `snapshot: () => []`. */
export function givesNoBytes(method: Method): boolean {
  return NO_BYTES.test(bodyOf(method));
}

/** Whether a function seems to return a value only because it assigns it, as `async (c) => (state = await json(c))`. */
export function returnsAssignment(method: Method): boolean {
  return RETURNED_ASSIGNMENT.test(sourceOf(method).replace(/\s/g, ''));
}

/** Whether a function gives a literal, as `snapshot: () => [Buffer.from('{}')]`. Such bytes hold no state. */
export function givesPlaceholder(method: Method): boolean {
  return LITERAL_BYTES.test(bodyOf(method)) && !givesNoBytes(method);
}

/** Whether an async function has a `return` before it looks at its argument, and a `for await` after that. */
export function mayReturnBeforeLoop(method: Method): boolean {
  return /^async\b[^(]*\(\s*(\w+)\s*\)(?:(?!\b\1\b)[^])*\breturn\b[^]*\bfor\s+await\b/.test(sourceOf(method));
}
