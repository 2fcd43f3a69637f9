/**
 * Converts settings that arrive as strings, such as environment variables, to the types that the schema expects. A
 * Standard Schema does not expose its types, so this works by trial and error: each rejected string is replaced by its
 * candidate values in turn, until the schema accepts one.
 */
import type { SchemaIssue, SchemaResult, StandardSchema } from '../../core/standard-schema.ts';
import type { ConfigValues } from './source.ts';
import { findTooDeep, isGroup, createReplacer, valueAt, type Path } from './tree.ts';

const NUMBER = /^[+-]?(\d+\.?\d*|\.\d+)(e[+-]?\d+)?$/i;
const BOOLEANS: Readonly<Record<string, boolean>> = {
  true: true,
  yes: true,
  on: true,
  1: true,
  false: false,
  no: false,
  off: false,
  0: false,
};

/** The coercion attempts for one string that the schema rejects. */
interface CoercionAttempts {
  /** The candidate values: the string itself, then its possible coercions. */
  readonly candidates: readonly unknown[];
  /** The schema's error message for each candidate tried so far. */
  readonly errorMessages: string[];
}

/**
 * Returns a string followed by its possible coercions: number, boolean, JSON and, always last, a list. Environment
 * variables are always strings, and users quote numbers. The order decides the result where a union accepts several.
 */
export function coercionsOf(value: unknown): unknown[] {
  if (typeof value !== 'string') return [value];
  const text = value.trim();
  const number = NUMBER.test(text) ? Number(text) : NaN;
  const isExact = Number.isFinite(number) && (!Number.isInteger(number) || Number.isSafeInteger(number));
  const lower = text.toLowerCase();
  return [
    value,
    ...(isExact ? [number] : []),
    ...(Object.hasOwn(BOOLEANS, lower) ? [BOOLEANS[lower]] : []),
    ...(/^[[{]/.test(text) ? parseJsonCandidates(text) : []),
    ENCLOSED.test(text) ? value : listOf(text),
  ];
}

/**
 * Matches text in brackets or quotes, such as `['a','b']`, but no IPv6 address. Splitting it at commas would leave
 * those characters in the items, so the string itself takes the place of the list.
 */
const ENCLOSED = /^(?:\[(?![\da-f]*:[\da-f]*:)[^]*\]|\{[^]*\}|"[^]*"|'[^]*')$/i;

function listOf(text: string): string[] {
  const items = text.split(',').map((item) => item.trim());
  return items.at(-1) === '' ? items.slice(0, -1) : items;
}

/**
 * Picks the candidate whose error to report, after the schema has rejected all candidates.
 *
 * For example, the port `"99999"` fails with "expected a number" both as a string (the first candidate) and as a list
 * (the last). Such similar messages suggest a type mismatch, so the error for the number 99999 (the second candidate),
 * "too large", is more helpful.
 */
function bestForError({ candidates, errorMessages }: CoercionAttempts): unknown {
  const [first = '', last = ''] = [errorMessages[0], errorMessages.at(-1)];
  const commonPrefixLength = Array.from(first).findIndex((letter, i) => letter !== last[i]);
  const isAboutType = commonPrefixLength < 0 || commonPrefixLength > first.length / 2;
  return isAboutType && candidates.length > 2 ? candidates[1] : candidates[0];
}

/** Matches string and number literals in JSON. */
const LITERAL = /"(?:[^"\\]|\\.)*"?|[\d.e+-]+/gi;

/**
 * Parses JSON into a list of zero or one candidates. Unsafe integers, such as long ids, become strings to avoid
 * rounding.
 */
function parseJsonCandidates(text: string): unknown[] {
  const isRounded = (literal: string): boolean => /^-?\d+$/.test(literal) && !Number.isSafeInteger(Number(literal));
  try {
    const value: unknown = JSON.parse(
      text.replace(LITERAL, (literal) => (isRounded(literal) ? `"${literal}"` : literal)),
    );
    return findTooDeep(value) === undefined ? [value] : [];
  } catch {
    return [];
  }
}

/** The result of validating the settings with coercion. */
export interface CoercedResult<Output> {
  readonly result: SchemaResult<Output>;
  /** The schema's input: the settings after coercion. */
  readonly input: unknown;
}

/** The path of the setting that an issue refers to. */
export function pathOf({ path = [] }: SchemaIssue): Path {
  return path.map((part) => String(typeof part === 'object' ? part.key : part));
}

/**
 * Validates settings. A string that the schema rejects is coerced to a number, boolean or list, and validated again. A
 * string that the schema accepts is never coerced.
 *
 * @param rename - converts the names in a coerced value to the schema's spelling
 */
export async function validateCoercing<Output>(
  schema: StandardSchema<unknown, Output>,
  settings: ConfigValues,
  rename: (candidate: unknown, path: Path) => unknown,
): Promise<CoercedResult<Output>> {
  let input: unknown = settings;
  const attemptsByPath = new Map<string, CoercionAttempts>();
  const searchedGroups = new Set<string>();
  for (;;) {
    // A schema may return any thenable.
    const result = await schema['~standard'].validate(input);
    if (result.issues === undefined) return { result, input };
    const issuesByPath = new Map(result.issues.map((issue) => [JSON.stringify(pathOf(issue)), issue]));
    const replaceAt = createReplacer(); // copy again in each round: the schema may keep or freeze its input
    const newPaths = [...issuesByPath].flatMap(([key, issue]) => (attemptsByPath.has(key) ? [] : [pathOf(issue)]));
    const objectKeys = await findObjects(schema, input, newPaths);
    let hasChanged = false;
    for (const [key, issue] of issuesByPath) {
      const path = pathOf(issue);
      const attempts = attemptsByPath.getOrInsertComputed(key, () => {
        const candidates = coercionsOf(valueAt(input, path));
        return { candidates: objectKeys.has(key) ? candidates.with(-1, candidates[0]) : candidates, errorMessages: [] };
      });
      const triedCount = attempts.errorMessages.push(issue.message);
      if (attempts.candidates.length === 1 || triedCount > attempts.candidates.length) continue;
      const candidate =
        triedCount < attempts.candidates.length ? attempts.candidates[triedCount] : bestForError(attempts);
      input = replaceAt(input, path, rename(candidate, path));
      hasChanged = true;
    }
    if (hasChanged) continue;
    // No single string has a coercion left to try. Try combinations of coercions in the first rejected object.
    const [first = ''] = issuesByPath.keys();
    const coerced =
      first === '' || searchedGroups.has(first)
        ? undefined
        : await coerceGroup(schema, input, pathOf(issuesByPath.get(first)!));
    searchedGroups.add(first);
    if (coerced === undefined) return { result, input };
    input = coerced;
  }
}

/**
 * Finds the strings in whose place the schema expects an object, and returns their paths as JSON. They must not become
 * lists: valibot and arktype accept a list as an object, and would lose the text. Zod does not.
 */
async function findObjects(schema: StandardSchema, input: unknown, paths: readonly Path[]): Promise<Set<string>> {
  const strings = paths.filter((path) => typeof valueAt(input, path) === 'string');
  if (strings.length === 0 || schema['~standard'].vendor === 'zod') return new Set();
  const replaceAt = createReplacer();
  const { issues } = await tryValidate(
    schema,
    strings.reduce((all, path) => replaceAt(all, path, {}), input),
  );
  if (issues?.length === 0) return new Set();
  const rejected = new Set(issues?.map((issue) => JSON.stringify(pathOf(issue))));
  const isAccepted = (path: Path): boolean => path.every((_, i) => !rejected.has(JSON.stringify(path.slice(0, i + 1))));
  return new Set(strings.filter(isAccepted).map((path) => JSON.stringify(path)));
}

/** The maximum number of coercion combinations to try for one group. */
const MAX_COMBINATIONS = 1024;

/**
 * Tries combinations of coercions for the strings in the object at path `group`, and returns the first input in which
 * the schema accepts that object. Needed for unions, which reject a whole object without naming the invalid field.
 */
async function coerceGroup(schema: StandardSchema, input: unknown, group: Path): Promise<unknown> {
  const value = valueAt(input, group);
  if (typeof value === 'string') return undefined;
  const strings = stringsIn(value, group).map(([path, text]) => ({
    path,
    candidates: likeliestFirst(coercionsOf(text)),
  }));
  if (strings.length === 0) return undefined;
  const isInGroup = (issue: SchemaIssue): boolean => group.every((name, i) => (pathOf(issue)[i] ?? name) === name);
  let budget = MAX_COMBINATIONS;
  for (let changes = 0; changes <= strings.length; changes++) {
    for (const combination of combinations(
      strings.map(({ candidates }) => candidates),
      changes,
    )) {
      if (budget-- === 0) return undefined;
      const replaceAt = createReplacer();
      const tried = strings.reduce(
        (all, { path }, i) => replaceAt(all, path, combination.get(i) ?? strings[i]!.candidates[0]),
        input,
      );
      const { issues } = await tryValidate(schema, tried);
      if (issues === undefined || (issues.length > 0 && !issues.some(isInGroup))) return tried;
    }
  }
  return undefined;
}

/** Puts numbers and booleans before the raw string, unless the number would lose digits, as `007` and `1.10` do. */
function likeliestFirst([text, ...others]: readonly unknown[]): unknown[] {
  if (typeof others[0] === 'number' && `${others[0]}` !== text) return [text, ...others];
  return [...others.slice(0, -1), text, others.at(-1)];
}

/**
 * Yields every combination in which exactly `changes` of the strings use an alternative coercion instead of their most
 * likely one. A combination maps the index of each such string to the chosen value.
 */
function* combinations(strings: readonly unknown[][], changes: number, from = 0): Generator<Map<number, unknown>> {
  if (changes === 0) yield new Map();
  for (let at = from; changes > 0 && at < strings.length; at++)
    for (const candidate of strings[at]!.slice(1))
      for (const others of combinations(strings, changes - 1, at + 1)) yield others.set(at, candidate);
}

/** All strings in a value, with their paths. */
export function stringsIn(value: unknown, path: Path): [Path, string][] {
  if (typeof value === 'string') return [[path, value]];
  if (!Array.isArray(value) && !isGroup(value)) return [];
  return Object.entries(value).flatMap(([name, part]) => stringsIn(part, [...path, name]));
}

/**
 * Runs the schema on a speculative input. An exception counts as a validation failure, because a transform in the
 * schema may throw on an unexpected type.
 */
export async function tryValidate<Value>(
  schema: StandardSchema<unknown, Value>,
  input: unknown,
): Promise<SchemaResult<Value>> {
  try {
    return await schema['~standard'].validate(input);
  } catch {
    return { issues: [] };
  }
}
