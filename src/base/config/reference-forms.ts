/** What stands between `${` and `}`. */
export interface Form {
  readonly name: string;
  /** `:` is our own default; the others are those of the shell, such as `:-` and `?`. Empty for a plain name. */
  readonly operator: string;
  /** What follows the operator. */
  readonly word: string;
}

/** Whether a name is written as variables are: in capitals. */
export function isVariableName(name: string): boolean {
  return /^[A-Z_][A-Z\d_]*$/.test(name);
}

/** `${SHA:0:7}` cuts a text. Times, pairs of ports and ratios, such as `12:30`, `80:8080` and `${ratio:16:9}`, are defaults. */
function isSubstring(name: string, word: string): boolean {
  return /^0:[1-9]\d?$/.test(word) || (isVariableName(name) && /^ ?-?\d\d?: ?-?\d$/.test(word));
}

/**
 * Splits a reference; null for a form of the shell that changes a value, such as `${A%x}`.
 *
 * @param exists - whether a setting or a variable has a name: such a name may have any sign in it
 */
export function formOf(reference: string, exists: (name: string) => boolean): Form | null {
  const [, written = '', operator = '', word = ''] = /^([^:]*)(:[-+=?]?)?([^]*)$/.exec(reference) ?? [];
  const name = written.trim();
  const [start, head = '', sign = ''] = /^\s*(\w*)([-+=?#%/^,@[!*])/.exec(written) ?? [];
  if (start === undefined || exists(name) || (sign === '-' && isHyphenated(name, head, word)))
    return operator === ':' && isSubstring(name, word) ? null : { name, operator, word };
  return head !== '' && '-+=?'.includes(sign)
    ? { name: head, operator: sign, word: reference.slice(start.length) }
    : null;
}

/** Tells the name in `${max-size:5}` from the default in `${HOST-db}` and `${api-http://api}`. */
function isHyphenated(name: string, head: string, word: string): boolean {
  if (!/^[\p{L}\d_.-]+$/u.test(name) || word.startsWith('//')) return false;
  if (isVariableName(head)) return word !== '' && /^[A-Z_-]+$/.test(name);
  return true;
}
