/*
 * Compatibility: a released program may have a real `snapshot` and a stub such as `restore() {}`. Its state survives a
 * restart only because its log is never compacted. Calling `restore` to find that out would replace the live state, so
 * this file reads source text. Its only effect is that a log is kept. Add no case.
 */

type Method = (...parameters: never[]) => unknown;

// These match source text without white space.
const NO_PARAMETER = /^[\w$]*\(\)/;
const HEAD = /^[\w$*]*(\([\w$]*\)(=>)?|=>)/;
const NO_WORK = /^(|undefined|void0|null|Promise\.resolve\(\))$/;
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

/** Whether a function gives a literal, as `snapshot: () => [Buffer.from('{}')]`. Such bytes hold no state. */
export function givesPlaceholder(method: Method): boolean {
  return LITERAL_BYTES.test(bodyOf(method));
}
