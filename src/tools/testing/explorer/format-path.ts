import { isMap, isSet } from '../../../core/realms.ts';
import { describePlain } from './plain.ts';
import type { Step } from './space.ts';

/**
 * Formats a path as numbered lines: each action, and below it the changes that it made. For states that are objects,
 * only the changed fields are shown.
 */
export function formatPath<State>(path: readonly Step<State>[], loopsTo: number | null = null): string {
  const width = String(path.length).length;
  const indent = ' '.repeat(width + 2);
  const lines = path.map(({ action, state }, i) => {
    const changes = describeChanges(i === 0 ? undefined : path[i - 1]!.state, state);
    return [`${String(i + 1).padStart(width)}. ${action}`, ...changes.map((line) => indent + line)].join('\n');
  });
  if (loopsTo !== null) lines.push(`then back to step ${loopsTo + 1}, in an endless loop`);
  return lines.join('\n');
}

/** Longer lines are truncated. */
const MAX_LINE_LENGTH = 240;

/**
 * Returns one line per changed field. Descends into an object if the old value was an object too, or if its text is too
 * long.
 */
function describeChanges(before: unknown, after: unknown, name = ''): readonly string[] {
  if (before === after) return [];
  const text = describePlain(after);
  if (isPlainObject(after) && (isPlainObject(before) || name === '' || text.length > MAX_LINE_LENGTH)) {
    const previous = isPlainObject(before) ? before : {};
    const pathOf = (field: string): string => (name === '' ? field : `${name}.${field}`);
    return Object.keys(after).flatMap((field) => describeChanges(previous[field], after[field], pathOf(field)));
  }
  if (text === describePlain(before)) return [];
  return [shorten(name === '' ? text : `${name}: ${text}`)];
}

function shorten(line: string): string {
  return line.length > MAX_LINE_LENGTH ? `${line.slice(0, MAX_LINE_LENGTH - 3)}...` : line;
}

function isPlainObject(value: unknown): value is Record<string, unknown> {
  if (typeof value !== 'object' || value === null) return false;
  return !Array.isArray(value) && !isSet(value) && !isMap(value) && !ArrayBuffer.isView(value);
}
