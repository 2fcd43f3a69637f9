/** Text labels for the operations in the timeline of a linearizability check. */
import { tryOrUndefined } from '../../../core/callback-results.ts';
import { canonicalText } from './canonical.ts';
import type { HistoryOperation } from './history.ts';

/** Describes an operation in a few words: `put "a" 1`, `read → 2`. */
export type Describe<Input, Output> = (operation: HistoryOperation<Input, Output>) => string;

/**
 * The default label of an operation: its name and arguments, then its result. It expects an input with `op`, as in the
 * built-in models, and prints any other input as it is.
 */
export function describeOperation(operation: HistoryOperation<unknown, unknown>): string {
  const call = describeInput(operation.input);
  if (operation.outcome !== 'ok' || operation.output === undefined) return call;
  return `${call} → ${describeOutput(operation.output)}`;
}

function describeInput(input: unknown): string {
  if (!isObject(input) || typeof input['op'] !== 'string') return textOf(input);
  const { op, ...rest } = input;
  return [op, ...Object.values(rest).map(textOf)].join(' ');
}

/** Formats an output, unwrapping `{ found, value }` and `{ value }`. */
function describeOutput(output: unknown): string {
  if (!isObject(output)) return textOf(output);
  if (output['found'] === false) return 'nothing';
  return 'value' in output ? textOf(output['value']) : textOf(output);
}

function isObject(value: unknown): value is Readonly<Record<string, unknown>> {
  return typeof value === 'object' && value !== null && !Array.isArray(value);
}

function textOf(value: unknown): string {
  return tryOrUndefined(() => canonicalText(value)) ?? String(value);
}

/** Truncates a string to `length` characters. */
export function truncate(text: string, length: number): string {
  return text.length <= length ? text : `${text.slice(0, length - 1)}…`;
}

/** Escapes a string for HTML or SVG. */
export function escapeXml(text: string): string {
  // Replace characters that XML forbids, since a broken store's response may contain them.
  const plain = text.replace(/[\u0000-\u0008\u000b\u000c\u000e-\u001f\ufffe\uffff]/g, '\ufffd');
  return plain.replaceAll('&', '&amp;').replaceAll('<', '&lt;').replaceAll('>', '&gt;').replaceAll('"', '&quot;');
}
