/**
 * A parsed reference in a setting: the text between `${` and `}`. Both `${name:default}` and shell forms such as
 * `${NAME:-default}` are supported, so the parser uses heuristics for ambiguous input.
 */
export interface ParsedReference {
  readonly name: string;
  /**
   * The operator after the name: `:` for a default, as in `${port:8080}`, or a shell operator such as `:-` or `?`.
   * Empty for a plain name.
   */
  readonly operator: string;
  /** The text after the operator. */
  readonly operand: string;
}

/** Whether a name is in upper case, like an environment variable. */
export function isVariableName(name: string): boolean {
  return /^[A-Z_][A-Z\d_]*$/.test(name);
}

/**
 * Detects the shell's substring syntax, as in `${SHA:0:7}`. Times, port pairs and ratios, such as `12:30`, `80:8080`
 * and `${ratio:16:9}`, are default values instead.
 */
function isSubstring(name: string, operand: string): boolean {
  return /^0:[1-9]\d?$/.test(operand) || (isVariableName(name) && /^ ?-?\d\d?: ?-?\d$/.test(operand));
}

/**
 * Parses a reference. Returns null for shell syntax that transforms a value, such as `${A%x}`.
 *
 * @param exists - whether a setting or variable has this name. An existing name may contain operator characters
 */
export function parseReference(reference: string, exists: (name: string) => boolean): ParsedReference | null {
  // Split at the first colon, as in `name:default` or `NAME:-default`.
  const [, rawName = '', operator = '', operand = ''] = /^([^:]*)(:[-+=?]?)?([^]*)$/.exec(reference) ?? [];
  const name = rawName.trim();
  // The part before the colon may contain a shell operator that has no colon, as in `NAME-default` or `NAME%suffix`.
  const [start, leadingWord = '', symbol = ''] = /^\s*(\w*)([-+=?#%/^,@[!*])/.exec(rawName) ?? [];
  if (start === undefined || exists(name) || (symbol === '-' && isHyphenated(name, leadingWord, operand)))
    return operator === ':' && isSubstring(name, operand) ? null : { name, operator, operand };
  return leadingWord !== '' && '-+=?'.includes(symbol)
    ? { name: leadingWord, operator: symbol, operand: reference.slice(start.length) }
    : null;
}

/**
 * Distinguishes the hyphenated name in `${max-size:5}` from the default values in `${HOST-db}` and `${api-http://api}`.
 */
function isHyphenated(name: string, leadingWord: string, operand: string): boolean {
  if (!/^[\p{L}\d_.-]+$/u.test(name) || operand.startsWith('//')) return false;
  if (isVariableName(leadingWord)) return operand !== '' && /^[A-Z_-]+$/.test(name);
  return true;
}
