import { readdirSync, readFileSync } from 'node:fs';
import { expect, expectTypeOf, it } from 'vitest';
import { ERRORS } from '../../src/core/error-table.ts';
import { isQuorateError, QuorateError, type ErrorCode } from '../../src/entries/core.ts';

const src = new URL('../../src/', import.meta.url);
const sources = readdirSync(src, { recursive: true, encoding: 'utf8' })
  .filter((file) => file.endsWith('.ts') && !/(error-(table|meaning)|warning-codes)\.ts$/.test(file))
  .map((file) => readFileSync(new URL(file, src), 'utf8'))
  .join('\n');

/**
 * Patterns that find error codes in the source. A computed code must appear in a union type, a `code` variable or a doc
 * comment.
 */
const CODE_PATTERNS = [
  /\bnew (?:Quorate|Request|Journal|Refused)Error\(\s*((?:[^,'`]*'[a-z-]+')+)/g,
  /\bsuper\(\s*('[a-z-]+')/g,
  /\bisQuorateError\([\w.]+, ('[a-z-]+')/g,
  /\bcode: ('[a-z-]+')/g,
  /\bconst code = (?!isQuorateError)([^;]+);/g,
  /\btype (?:\w+Code|SessionRefusal) =([^;]+);/g,
  /\bthrow refusal\(\s*('[a-z-]+')/g,
  /\brefuse\((?:\d+|from, run, id), ('[a-z-]+')/g,
  /\b[Cc]ode (`[a-z-]+`)/g,
];

/**
 * Codes with no literal in the source: `invalid-output` is built from two words, and only user handlers throw
 * `permission-denied`.
 */
const IMPLICIT_CODES = ['invalid-input', 'invalid-output', 'permission-denied'];

it('the error table has a row for every code that the source can throw', () => {
  const matches = CODE_PATTERNS.flatMap((pattern) => [...sources.matchAll(pattern)].map(([, text]) => text!));
  const codes = new Set(matches.flatMap((text) => text.match(/(?<!== ['`])(?<=['`])[a-z-]+(?=['`])/g) ?? []));
  expect(codes.size).toBeGreaterThan(200);
  expect([...codes].filter((code) => !Object.hasOwn(ERRORS, code))).toEqual([]);
});

it('the error table has no unused rows', () => {
  const named = new Set([...IMPLICIT_CODES, ...sources.match(/(?<=')[a-z-]+(?=')/g)!]);
  const unused = Object.keys(ERRORS).filter((code) => !named.has(code));
  expect(unused).toEqual([]);
});

it('the error code type autocompletes known codes and still accepts custom codes', () => {
  class SoldOutError extends QuorateError {
    declare readonly code: 'sold-out';
  }
  const code: string = 'sold-out';
  expect(isQuorateError(new SoldOutError(code, 'no seat is left'), code)).toBe(true);
  expectTypeOf<Extract<QuorateError['code'], 'timeout'>>().toEqualTypeOf<'timeout'>();
  expectTypeOf<Extract<Parameters<typeof isQuorateError>[1], 'timeout'>>().toEqualTypeOf<'timeout'>();
  expectTypeOf<'sold-out'>().not.toExtend<ErrorCode>();
});
