/*
 * Compatibility: this file detects a state machine whose log must not be compacted. An existing program may have a real
 * `snapshot` and a stub such as `restore() {}`. Its state survives a restart only because its log is never compacted.
 * Calling `restore` to detect the stub would replace the live state, so this file inspects the source text. The only
 * effect of a match is that the log is kept. Do not add more patterns.
 */

type Method = (...parameters: never[]) => unknown;

// These patterns match source text with all whitespace removed.
const NO_PARAMETER = /^[\w$]*\(\)/;
const SIGNATURE = /^[\w$*]*(\([\w$]*\)(=>)?|=>)/;
const EMPTY_BODY = /^(|undefined|void0|null|Promise\.resolve\(\))$/;
/** Matches a body that only returns or yields constant bytes, such as `[Buffer.from('{}')]`. */
const LITERAL_BYTES =
  /^(yield|\[)?(newUint8Array|Uint8Array\.of|Buffer\.(from|alloc)|newTextEncoder\(\)\.encode)\((\d+|\[\d+\]|'[^']+'|"[^"]+")\)\]?$/;

function sourceOf(method: Method): string {
  return Function.prototype.toString.call(method);
}

/** A function's body, without comments, whitespace, braces and `return`. */
function bodyOf(method: Method): string {
  const code = sourceOf(method).replace(/\/\*[^]*?\*\/|\/\/.*|\s/g, '');
  return code.replace(SIGNATURE, '').replace(/^\{(return)?|;?\}$/g, '');
}

/** Whether a function certainly does not use its argument, like `restore() {}`. */
export function ignoresArgument(method: Method): boolean {
  const source = sourceOf(method).replace(/\s/g, '');
  if (/arguments|\[nativecode\]|\[bytecode\]/.test(source)) return false;
  return NO_PARAMETER.test(source) || EMPTY_BODY.test(bodyOf(method));
}

/** Whether a function returns a literal, like `snapshot: () => [Buffer.from('{}')]`. Such bytes hold no state. */
export function returnsPlaceholder(method: Method): boolean {
  return LITERAL_BYTES.test(bodyOf(method));
}
