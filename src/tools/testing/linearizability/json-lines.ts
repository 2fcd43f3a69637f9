import { InvalidOptionError, MalformedError } from '../../../core/errors.ts';
import { readText } from '../../../core/text.ts';
import type { HistoryOperation } from './history.ts';
import type { KeyValueInput, KeyValueOutput } from './models.ts';

/** An operation in the history of a key-value store. */
export type KeyValueOperation = HistoryOperation<KeyValueInput, KeyValueOutput>;

type Fields = Readonly<Record<string, unknown>>;

const NS_PER_MS = 1e6;

/**
 * Parses the history of a key-value store from JSON lines, as the replicated key-value example writes them with
 * `--history`:
 * `{"type":"call","id","timeNs","process","op":"put"|"get","key","value"}` and
 * `{"type":"return","id","timeNs","outcome":"ok"|"failed"|"unknown","found","value"}`.
 *
 * Lines must be in the order of the events; equal times are adjusted to keep that order. A call without a return has an
 * unknown outcome. A get with `replica` is assigned to a process of that name. Times are converted to milliseconds.
 * Empty lines and unknown fields are ignored.
 *
 * @throws `MalformedError` naming the line; `InvalidOptionError` if `lines` is one string instead of a list of lines
 */
export function parseKeyValueHistory(lines: Iterable<string>): KeyValueOperation[] {
  if (typeof lines === 'string')
    throw new InvalidOptionError('lines', lines, 'a list of lines, such as text.split("\\n")');
  const operations: KeyValueOperation[] = [];
  const open = new Map<number, number>();
  let lineNumber = 0;
  let previousTime = -Infinity;
  for (const line of lines) {
    lineNumber++;
    if (line.trim() === '') continue;
    const fields = parseLine(line, lineNumber);
    const { type, id, timeNs } = fields;
    if (typeof id !== 'number') throw malformed(lineNumber, 'needs a number as "id"');
    if (typeof timeNs !== 'number' || !Number.isFinite(timeNs)) {
      throw malformed(lineNumber, 'needs a number as "timeNs"');
    }
    const at: number = Math.max(timeNs / NS_PER_MS, nextTime(previousTime));
    previousTime = at;
    if (type === 'call') open.set(id, operations.push(parseCall(fields, at, lineNumber)) - 1);
    else if (type === 'return') applyReturn(operations, open, { id, fields, at, number: lineNumber });
    else throw malformed(lineNumber, 'needs "call" or "return" as "type"');
  }
  return operations;
}

/** Returns the next later time: one nanosecond later, or the smallest representable step for large values. */
function nextTime(at: number): number {
  return at === -Infinity ? at : at + Math.max(1 / NS_PER_MS, Math.abs(at) * Number.EPSILON);
}

function parseLine(line: string, lineNumber: number): Fields {
  const text = readText(line);
  try {
    const value: unknown = JSON.parse(text);
    if (typeof value === 'object' && value !== null) return value as Fields;
  } catch {
    // reported below
  }
  throw malformed(lineNumber, 'is not a JSON object');
}

function parseCall(fields: Fields, calledAt: number, lineNumber: number): KeyValueOperation {
  const { op, key, value, process, replica } = fields;
  const caller = typeof replica === 'string' ? replica : process;
  if (typeof caller !== 'number' && typeof caller !== 'string') throw malformed(lineNumber, 'has no "process"');
  if (typeof key !== 'string') throw malformed(lineNumber, 'needs a string as "key"');
  if (op === 'put' && value === undefined) throw malformed(lineNumber, 'has no "value" to put');
  if (op !== 'put' && op !== 'get') throw malformed(lineNumber, 'needs "put" or "get" as "op"');
  const input: KeyValueInput = op === 'put' ? { op, key, value } : { op, key };
  return { process: caller, input, calledAt, outcome: 'unknown', returnedAt: null };
}

/** A parsed `return` line. */
interface ReturnLine {
  readonly id: number;
  readonly fields: Fields;
  readonly at: number;
  readonly number: number;
}

function applyReturn(operations: KeyValueOperation[], open: Map<number, number>, line: ReturnLine): void {
  const { id, fields, at, number: lineNumber } = line;
  const index = open.get(id);
  if (index === undefined)
    throw malformed(lineNumber, `returns from call ${id}, which was never made or has already returned`);
  open.delete(id);
  const { process, input, calledAt } = operations[index]!;
  const common = { process, input, calledAt, returnedAt: at };
  const { outcome, found, value } = fields;
  if (outcome === 'failed' || outcome === 'unknown') operations[index] = { ...common, outcome };
  else if (outcome !== 'ok') throw malformed(lineNumber, 'needs "ok", "failed" or "unknown" as "outcome"');
  else if (input.op !== 'get') operations[index] = { ...common, outcome, output: undefined };
  else if (typeof found !== 'boolean') throw malformed(lineNumber, 'needs true or false as "found"');
  else operations[index] = { ...common, outcome, output: { found, value } };
}

function malformed(line: number, problem: string): MalformedError {
  return new MalformedError(`line ${line} of the history ${problem}`);
}
