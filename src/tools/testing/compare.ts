/** Deep comparison and short formatting of values, for the assertion messages of the test kits. */
import { isBytes } from '../../core/bytes.ts';
import { isDate } from '../../core/date.ts';
import { isMap, isSet } from '../../core/realms.ts';
import { isError } from '../../core/reason.ts';

/** The maximum length of a value in an error message. */
const SHOWN_CHARACTERS = 200;

/** Formats a value for an error message, truncated if long. Linear in the size of the value. */
export function show(value: unknown): string {
  const text = render(value);
  return text.length > SHOWN_CHARACTERS ? `${text.slice(0, SHOWN_CHARACTERS - 3)}...` : text;
}

/**
 * Describes the first difference between two values; `null` if they are equal. Supports the types found in messages and
 * states: primitives, byte arrays, dates, arrays, plain objects, maps and sets (in order). 0 equals -0, NaN equals NaN,
 * and an undefined field equals a missing field. Linear in the size of the values.
 */
export function findDifference(expected: unknown, actual: unknown, path = ''): string | null {
  if (Object.is(expected, actual) || expected === actual) return null;
  if (isBytes(expected) && isBytes(actual)) return differentBytes(expected, actual, path);
  const [expectedParts, actualParts] = [partsOf(expected), partsOf(actual)];
  if (expectedParts === null || actualParts === null || expectedParts.kind !== actualParts.kind)
    return mismatchText(expected, actual, path);
  for (const key of new Set([...expectedParts.parts.keys(), ...actualParts.parts.keys()])) {
    const found = findDifference(expectedParts.parts.get(key), actualParts.parts.get(key), `${path}${pathStep(key)}`);
    if (found !== null) return found;
  }
  return expectedParts.kind === 'object' || expectedParts.parts.size === actualParts.parts.size
    ? null
    : mismatchText(expected, actual, path);
}

interface Parts {
  readonly kind: 'array' | 'object' | 'map' | 'set' | 'date';
  readonly parts: ReadonlyMap<string | number, unknown>;
}

function partsOf(value: unknown): Parts | null {
  if (typeof value !== 'object' || value === null || isBytes(value)) return null;
  if (Array.isArray(value)) return { kind: 'array', parts: new Map(value.entries()) };
  if (isMap(value)) return { kind: 'map', parts: new Map([...value].entries()) };
  if (isSet(value)) return { kind: 'set', parts: new Map([...value].entries()) };
  if (isDate(value)) return { kind: 'date', parts: new Map([['time', value.getTime()]]) };
  return { kind: 'object', parts: new Map(Object.entries(value)) };
}

function differentBytes(expected: Uint8Array, actual: Uint8Array, path: string): string | null {
  const same = expected.length === actual.length && expected.every((byte, i) => byte === actual[i]);
  return same ? null : mismatchText(expected, actual, path);
}

function mismatchText(expected: unknown, actual: unknown, path: string): string {
  return `${path === '' ? '' : `at ${path}: `}expected ${show(expected)}, saw ${show(actual)}`;
}

function pathStep(key: string | number): string {
  return typeof key === 'number' ? `[${key}]` : `.${key}`;
}

function render(value: unknown): string {
  if (typeof value === 'string') return JSON.stringify(value);
  if (typeof value === 'bigint') return `${value}n`;
  if (typeof value === 'function') return 'a function';
  if (typeof value !== 'object' || value === null) return String(value);
  if (isBytes(value)) return renderBytes(value);
  if (isError(value)) return `${value.name}: ${value.message}`;
  if (Array.isArray(value)) return `[${renderAll(value)}]`;
  if (isMap(value) || isSet(value)) return `${value.constructor.name}(${renderAll([...value])})`;
  return `{${renderAll(Object.entries(value), ([key, part]) => `${key}: ${render(part)}`)}}`;
}

/** Renders a list, skipping items that would be truncated anyway. */
function renderAll<T>(parts: readonly T[], renderItem: (part: T) => string = render): string {
  const shown = parts.slice(0, SHOWN_CHARACTERS / 2).map(renderItem);
  return (parts.length > shown.length ? [...shown, '...'] : shown).join(', ');
}

function renderBytes(bytes: Uint8Array): string {
  const shown = bytes
    .subarray(0, 16)
    .toHex()
    .replace(/..(?!$)/g, '$& ');
  return `${bytes.length} bytes <${shown}${bytes.length > 16 ? ' ...' : ''}>`;
}
