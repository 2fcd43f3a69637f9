import { isBytes } from '../../../core/bytes.ts';
import { MalformedError } from '../../../core/errors.ts';
import { isPlain } from '../../../core/is-plain.ts';

/**
 * Returns a canonical string for plain data: two values give the same string exactly if they are equal. Plain data is
 * null, undefined, booleans, numbers, bigints, strings, bytes, and arrays and plain objects of these. The order of
 * fields is ignored, and so are fields that are `undefined`. Use it for keys of states and for labels, not for storage:
 * there is no parser. Takes linear time.
 *
 * @throws `MalformedError` for a value that is not plain data, such as a map or a function
 */
export function canonicalText(value: unknown): string {
  switch (typeof value) {
    case 'string':
      return JSON.stringify(value);
    case 'bigint':
      return `${value}n`;
    case 'object':
      return value === null ? 'null' : canonicalObject(value);
    case 'function':
    case 'symbol':
      throw new MalformedError(`a ${typeof value} is not plain data`);
    default:
      return Object.is(value, -0) ? '0' : String(value); // -0 and 0 are one value; NaN and infinities keep their names
  }
}

/** Whether two plain values are structurally equal. */
export function isSame(a: unknown, b: unknown): boolean {
  if (a === b) return true;
  return typeof a === 'object' && typeof b === 'object' ? canonicalText(a) === canonicalText(b) : Object.is(a, b);
}

function canonicalObject(value: object): string {
  if (Array.isArray(value)) return `[${value.map(canonicalText).join(',')}]`;
  if (isBytes(value)) return `bytes(${value.toHex()})`;
  if (!isPlain(value)) throw new MalformedError('a class instance is not plain data');
  const fields = Object.entries(value).filter(([, content]) => content !== undefined);
  fields.sort(([a], [b]) => (a < b ? -1 : 1));
  return `{${fields.map(([name, content]) => `${JSON.stringify(name)}:${canonicalText(content)}`).join(',')}}`;
}
