import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import ts from 'typescript';
import { expect, it, onTestFinished } from 'vitest';
import { Comparison } from './lib/compare.mjs';

/** Compares two versions of the declaration of a type `T`, which an exported function returns. */
function breaksBetween(...versions: [before: string, now: string]): string[] {
  const folder = mkdtempSync(join(tmpdir(), 'quorate-compare-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const files = versions.map((_, at) => join(folder, `${at}.d.ts`));
  files.forEach((file, at) => writeFileSync(file, `export ${versions[at]}; export function open(): T;`));
  const program = ts.createProgram(files, { strict: true, types: [], lib: ['lib.es5.d.ts'] });
  const checker = program.getTypeChecker();
  const [before, now] = files.map((file) => {
    const symbols = checker.getExportsOfModule(checker.getSymbolAtLocation(program.getSourceFile(file)!)!);
    return new Map(symbols.map((symbol) => [symbol.name, symbol]));
  });
  const comparison = new Comparison(ts, program, [folder], true);
  comparison.compareEntry('entry', before!, now!);
  return [...comparison.found.keys()];
}

it.each([
  ['a: X', 'string', 'T.a'],
  ['a?: X', 'string | number', 'T.a'],
  ['a(): Promise<X>', 'string', 'T.a()'],
  ['a(): Record<string, X>', 'string', 'T.a()[]'],
  ['a(b: (c: X[]) => void): void', 'string', 'T.a(b)(c)'],
  ['a(b?: X): void', 'string | number', 'T.a(b)'],
])('reports a break when type X becomes `any` in %s', (member, type, where) => {
  const withType = (text: string) => `interface T { ${member.replace('X', text)} }`;
  expect(breaksBetween(withType(type), withType('any'))).toEqual([`${where} was ${type}, is any now`]);
  expect(breaksBetween(withType('any'), withType('any'))).toEqual([]);
});

it.each([
  ['interface T { a: 1 }', 'interface T { a: 1; b(): void }', 'T.b'],
  ['type T = { a: { b: 1 } }', 'type T = { a: { b: 1; c: 1 } }', 'T.a.c'],
  ['interface T { a: 1 }', 'interface T extends PromiseLike<1> { a: 1 }', 'T.then'],
])('reports a new required member when %s becomes %s', (before, now, where) => {
  expect(breaksBetween(before, now)).toEqual([`${where} is new and required`]);
});

it.each([
  ['an optional member', 'interface T { a: 1 }', 'interface T { a: 1; b?: 1 }'],
  [
    'an internal parameter',
    'class T {\n/** @internal */ constructor() }',
    'class T {\n/** @internal */ constructor(a: 1) }',
  ],
  [
    'an optional member in a union',
    'type T<I = 1> = { i: I } & ({ a: 1 } | { b: 1 })',
    'type T<I = 1> = { i: I } & ({ a: 1; c?: 1 } | { b: 1 })',
  ],
  ['members of a class', 'class T { #private }', 'class T { #private; b(): void; static c: 1 }'],
])('accepts the addition of %s', (_, before, now) => {
  expect(breaksBetween(before, now)).toEqual([]);
});

const OVERLOADS = 'a(b: { c: 1 }): 1; a(b: string, d?: (e: 1) => void): 2';
const breaksOfOverloads = (now: string) => breaksBetween(`interface T { ${OVERLOADS} }`, `interface T { ${now} }`);

it.each([
  ['takes no old call', 'a(b: number): 3'],
  ['gives old calls the same result', 'a(b: "x", d?: (e: 1) => void): 2'],
  ['has a conditional parameter', 'a<S>(b: [S] extends [never] ? never : string, d?: (e: 1) => void): 2'],
])('accepts a new first overload that %s', (_, added) => {
  expect(breaksOfOverloads(`${added}; ${OVERLOADS}`)).toEqual([]);
});

it.each([
  ['a(b: "x"): 3', 'T.a() was 2, is 3 now'],
  ['a(b: { c?: 1 }): 3', 'T.a() was 1, is 3 now'],
  ['a<B>(b: B): 1', 'T.a() was 2, is 1 now'],
  ['a(...b: string[]): 1', 'T.a() was 2, is 1 now'],
  ['a(b: "x", d?: (e: 3) => void): 2', 'T.a(d)(e) was 1, is 3 now'],
])('reports the new first overload %s, which captures old calls and changes them', (added, expected) => {
  expect(breaksOfOverloads(`${added}; ${OVERLOADS}`)).toContain(expected);
});

it.each([
  ['result', OVERLOADS.replace('2', '4')],
  ['parameter', OVERLOADS.replace('string', '"x"')],
  ['position', OVERLOADS.split(';').reverse().join(';')],
])('reports an old overload whose %s changes when another is added', (_, changed) => {
  expect(breaksOfOverloads(`a(b: number): 3; ${changed}`)).not.toEqual([]);
});
