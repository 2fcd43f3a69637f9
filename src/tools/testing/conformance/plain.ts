import { isBytes } from '../../../core/bytes.ts';
import { isPlain } from '../../../core/is-plain.ts';
import { ConformanceError } from './case.ts';

/**
 * Asserts that the value is plain data.
 *
 * @param kind - a `message` must be serializable; a `state` may also contain non-finite numbers and `undefined`
 */
export function checkPlain(label: string, value: unknown, kind: 'message' | 'state', path = ''): void {
  if (value === null || typeof value === 'boolean' || typeof value === 'string') return;
  if (typeof value === 'number' && (kind === 'state' || Number.isFinite(value))) return;
  if (value === undefined && (kind === 'state' || path.includes('.'))) return; // an omitted field
  if (isBytes(value)) return;
  if (Array.isArray(value)) {
    return value.forEach((part, i) => checkPlain(label, part, kind, `${path}[${i}]`));
  }
  if (!isPlainObject(value)) {
    const description = typeof value === 'object' ? 'a class instance' : typeof value;
    throw new ConformanceError(`${label}: expected plain data${path === '' ? '' : ` at ${path}`}, saw ${description}`);
  }
  for (const [key, part] of Object.entries(value)) checkPlain(label, part, kind, `${path}.${key}`);
}

/** Deeply freezes and returns a value. Byte arrays are skipped, because they cannot be frozen. */
export function freezeDeep<T>(value: T): T {
  if (typeof value !== 'object' || value === null || isBytes(value)) return value;
  for (const part of Object.values(value)) freezeDeep(part);
  return Object.freeze(value);
}

function isPlainObject(value: unknown): value is object {
  return typeof value === 'object' && value !== null && isPlain(value);
}
