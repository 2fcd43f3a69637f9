import { isBytes } from '../bytes.ts';
import { QuorateError } from '../errors.ts';
import { isPlain } from '../is-plain.ts';
import { isEncodableText, LONE_SURROGATE } from './utf8.ts';

/**
 * A value cannot be encoded: it is too large, is nested too deeply, or contains an unsupported type. The supported
 * types are null, booleans, finite numbers, strings, byte arrays, arrays and plain objects. Code `not-encodable`. This
 * is a bug in the program that made the value. Invalid input from outside causes a `MalformedError` instead.
 */
export class NotEncodableError extends QuorateError {
  static override get name(): string {
    return 'NotEncodableError';
  }

  /** @internal */
  override ofQuorate?(): void {}

  /** Where the offending part is, for example `entries[3].data`; empty for the value itself. */
  readonly path: string;

  constructor(path: string, problem: string, cause?: unknown) {
    super('not-encodable', `${path === '' ? 'the value' : path} ${problem}`, { cause });
    this.path = path;
  }
}

/** The path of a field, or of an item of an array. */
export function pathTo(path: string, key: string | number): string {
  if (typeof key === 'number') return `${path}[${key}]`;
  return path === '' ? key : `${path}.${key}`;
}

/**
 * Finds the path and the reason after a value has failed to encode. This second traversal runs only on failure, so the
 * encoder need not track paths.
 */
export function explainFailure(value: unknown, maxDepth: number, cause: unknown): NotEncodableError {
  return (
    findProblem(value, '', maxDepth, cause) ?? new NotEncodableError('', `cannot be encoded: ${String(cause)}`, cause)
  );
}

function findProblem(value: unknown, path: string, depthLeft: number, cause: unknown): NotEncodableError | null {
  if (depthLeft === 0) return new NotEncodableError(path, 'is nested too deep, or holds itself', cause);
  const problem = problemOf(value);
  if (problem !== null) return new NotEncodableError(path, problem, cause);
  if (typeof value !== 'object' || value === null || isBytes(value)) return null;
  const checkChild = (child: unknown, name: string): NotEncodableError | null =>
    findProblem(child, name, depthLeft - 1, cause);
  if (Array.isArray(value)) {
    for (let i = 0; i < value.length; i++) {
      const found = checkChild(value[i], pathTo(path, i));
      if (found !== null) return found;
    }
    return null;
  }
  for (const [key, child] of Object.entries(value)) {
    const name = pathTo(path, key);
    if (key === '__proto__') return new NotEncodableError(name, 'is a key that is not allowed', cause);
    if (child === undefined) continue;
    if (!isEncodableText(key)) return new NotEncodableError(path, `has a key that ${LONE_SURROGATE}`, cause);
    const found = checkChild(child, name);
    if (found !== null) return found;
  }
  return null;
}

function problemOf(value: unknown): string | null {
  switch (typeof value) {
    case 'boolean':
      return null;
    case 'string':
      return isEncodableText(value) ? null : LONE_SURROGATE;
    case 'number':
      return Number.isFinite(value) ? null : `is ${value}; numbers must be finite`;
    case 'object':
      if (value === null || Array.isArray(value) || isBytes(value) || isPlain(value)) return null;
      return `is a ${value.constructor?.name || 'special object'}; it must be null, a boolean, a finite number, a string, a Uint8Array, an array or a plain object`;
    case 'undefined':
      return 'is undefined; only fields of objects may be, and those are left out';
    default:
      return `is a ${typeof value}, which has no encoded form`;
  }
}
