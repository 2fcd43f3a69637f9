import type { SchemaIssue, SchemaResult, StandardSchema } from '../core/standard-schema.js';
import type { ConfigValues } from './source.js';
import { isGroup, replacerOf, valueAt, type Path } from './tree.js';

const NUMBER = /^[+-]?(\d+\.?\d*|\.\d+)(e[+-]?\d+)?$/i;
const SWITCHES: Readonly<Record<string, boolean>> = {
  true: true,
  yes: true,
  on: true,
  1: true,
  false: false,
  no: false,
  off: false,
  0: false,
};

/** What was tried for a text that the schema refuses. */
interface Trial {
  /** The text itself, and then what it may mean. */
  readonly readings: readonly unknown[];
  /** What the schema has against each. */
  readonly complaints: string[];
}

/**
 * The environment has only strings, and people put numbers in quotes. The last reading is a list. Compatibility: programs
 * rely on these readings and their order, so add none.
 */
export function readingsOf(value: unknown): unknown[] {
  if (typeof value !== 'string') return [value];
  const text = value.trim();
  const number = NUMBER.test(text) ? Number(text) : NaN;
  const isExact = Number.isFinite(number) && (!Number.isInteger(number) || Number.isSafeInteger(number));
  const lower = text.toLowerCase();
  return [
    value,
    ...(isExact ? [number] : []),
    ...(Object.hasOwn(SWITCHES, lower) ? [SWITCHES[lower]] : []),
    ...(/^[[{]/.test(text) ? jsonOf(text) : []),
    text === '' ? [] : text.split(',').map((item) => item.trim()),
  ];
}

/**
 * The reading whose complaint helps. When the text and the list are refused in the same words, the schema wants another type, and what it
 * has against the number is of use: that it is too large, and not that it is a text.
 */
function mostTelling({ readings, complaints }: Trial): unknown {
  const [first = '', last = ''] = [complaints[0], complaints.at(-1)];
  const common = Array.from(first).findIndex((letter, i) => letter !== last[i]);
  const isAboutType = common < 0 || common > first.length / 2;
  return isAboutType && readings.length > 2 ? readings[1] : readings[0];
}

/** Texts and numbers in JSON. */
const LITERAL = /"(?:[^"\\]|\\.)*"?|[\d.e+-]+/gi;

/** Whole numbers that would be rounded, such as ids, become texts. */
function jsonOf(text: string): unknown[] {
  const isRounded = (literal: string): boolean => /^-?\d+$/.test(literal) && !Number.isSafeInteger(Number(literal));
  try {
    return [JSON.parse(text.replace(LITERAL, (literal) => (isRounded(literal) ? `"${literal}"` : literal)))];
  } catch {
    return [];
  }
}

/** What a schema says, and the settings as they were read for it. */
export interface Checked<Output> {
  readonly result: SchemaResult<Output>;
  readonly read: unknown;
}

/** The names that lead to what an issue is about. */
export function pathOf({ path = [] }: SchemaIssue): Path {
  return path.map((part) => String(typeof part === 'object' ? part.key : part));
}

/**
 * Has a schema check settings. Where it refuses a text, the text is read as a number, a boolean or a list, and checked again; where it
 * takes the text, that stays one, whatever it looks like.
 *
 * @param rename - gives what was read from a text the names of the schema
 */
export async function check<Output>(
  schema: StandardSchema<unknown, Output>,
  settings: ConfigValues,
  rename: (reading: unknown, path: Path) => unknown,
): Promise<Checked<Output>> {
  let read: unknown = settings;
  const trials = new Map<string, Trial>();
  const fitted = new Set<string>();
  for (;;) {
    // A schema may answer with any thenable.
    const result = await schema['~standard'].validate(read);
    if (result.issues === undefined) return { result, read };
    const complaints = new Map(result.issues.map((issue) => [JSON.stringify(pathOf(issue)), issue]));
    const replaceAt = replacerOf(); // for each round: the schema may keep or freeze what it got
    let isOther = false;
    for (const [key, issue] of complaints) {
      const path = pathOf(issue);
      const trial = trials.get(key) ?? { readings: readingsOf(valueAt(read, path)), complaints: [] };
      trials.set(key, trial);
      const tried = trial.complaints.push(issue.message);
      if (trial.readings.length === 1 || tried > trial.readings.length) continue;
      const reading = tried < trial.readings.length ? trial.readings[tried] : mostTelling(trial);
      read = replaceAt(read, path, rename(reading, path));
      isOther = true;
    }
    if (isOther) continue;
    const [first = ''] = complaints.keys();
    const fitting =
      first === '' || fitted.has(first) ? undefined : await fitGroup(schema, read, pathOf(complaints.get(first)!));
    fitted.add(first);
    if (fitting === undefined) return { result, read };
    read = fitting;
  }
}

/** How many combinations of readings are tried for one group. */
const MAX_COMBINATIONS = 1024;

/** A union refuses a group as a whole, and does not say which text is wrong. Finds readings of its texts with which the group fits. */
async function fitGroup(schema: StandardSchema, read: unknown, group: Path): Promise<unknown> {
  const value = valueAt(read, group);
  if (typeof value === 'string') return undefined;
  const texts = textsIn(value, group).map(([path, text]) => ({ path, readings: likeliestFirst(readingsOf(text)) }));
  if (texts.length === 0) return undefined;
  const isInGroup = (issue: SchemaIssue): boolean => group.every((name, i) => (pathOf(issue)[i] ?? name) === name);
  let left = MAX_COMBINATIONS;
  for (let changes = 0; changes <= texts.length; changes++) {
    for (const combination of combinations(
      texts.map(({ readings }) => readings),
      changes,
    )) {
      if (left-- === 0) return undefined;
      const replaceAt = replacerOf();
      const tried = texts.reduce(
        (all, { path }, i) => replaceAt(all, path, combination.get(i) ?? texts[i]!.readings[0]),
        read,
      );
      const { issues } = await attempt(schema, tried);
      if (issues === undefined || (issues.length > 0 && !issues.some(isInGroup))) return tried;
    }
  }
  return undefined;
}

/** What looks like a number or a boolean most often is one, unless it would lose digits, as `007` and `1.10` do. */
function likeliestFirst([text, ...others]: readonly unknown[]): unknown[] {
  if (typeof others[0] === 'number' && `${others[0]}` !== text) return [text, ...others];
  return [...others.slice(0, -1), text, others.at(-1)];
}

/** All ways to take another reading than the first for so many texts, by the index of the text. */
function* combinations(texts: readonly unknown[][], changes: number, from = 0): Generator<Map<number, unknown>> {
  if (changes === 0) yield new Map();
  for (let at = from; changes > 0 && at < texts.length; at++)
    for (const reading of texts[at]!.slice(1))
      for (const others of combinations(texts, changes - 1, at + 1)) yield others.set(at, reading);
}

/** All texts in a value, with their paths. */
export function textsIn(value: unknown, path: Path): [Path, string][] {
  if (typeof value === 'string') return [[path, value]];
  if (!Array.isArray(value) && !isGroup(value)) return [];
  return Object.entries(value).flatMap(([name, part]) => textsIn(part, [...path, name]));
}

/** What a schema says of a guess. A transform may throw when it gets another type than it expects. */
export async function attempt<Value>(
  schema: StandardSchema<unknown, Value>,
  read: unknown,
): Promise<SchemaResult<Value>> {
  try {
    return await schema['~standard'].validate(read);
  } catch {
    return { issues: [] };
  }
}
