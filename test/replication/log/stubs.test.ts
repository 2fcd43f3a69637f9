import { runInThisContext } from 'node:vm';
import { expect, it } from 'vitest';
import { returnsPlaceholder, ignoresArgument } from '../../../src/replication/log/stubs.ts';

/** Compiles a method from a string, because the TypeScript compiler would rewrite its source. */
const method = (source: string) => runInThisContext(`({ ${source} }).m`) as () => unknown;

it.each([
  ['m() {}', true],
  ['async m(_chunks) { /* later */ }', true],
  ['m: async function (chunks) { // later\n return; }', true],
  ['m: _ => Promise.resolve()', true],
  ['m() { sum = 0; }', true],
  ['m: c => c.read()', false],
  ['m(...all) { return read(...all); }', false],
  ['m() { return read.apply(this, arguments); }', false],
  ['m(c) { return put("http://a", c); }', false],
  ['m: (c => read(c)).bind(null)', false],
])('`ignoresArgument` for the method source %j returns %s', (source, expected) => {
  expect(ignoresArgument(method(source))).toBe(expected);
});

it.each([
  ["m: () => [Buffer.from('{}')]", true],
  ['*m() { yield Uint8Array.of(0); }', true],
  ['m() { return [new TextEncoder().encode("none")]; }', true],
  ['m: () => [Uint8Array.of(sum)]', false],
  ["m: () => [Buffer.from('{' + sum + '}')]", false],
  ["m: () => [Buffer.from('v1'), bytes]", false],
])('`returnsPlaceholder` for the method source %j returns %s', (source, expected) => {
  expect(returnsPlaceholder(method(source))).toBe(expected);
});
