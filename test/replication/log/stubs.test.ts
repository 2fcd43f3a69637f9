import { runInThisContext } from 'node:vm';
import { expect, it } from 'vitest';
import { givesNoBytes, ignoresArgument } from '../../../src/replication/log/stubs.js';

/** From text, since the compiler would rewrite it. */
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
])('%j ignores its argument: %s', (source, expected) => {
  expect(ignoresArgument(method(source))).toBe(expected);
});

it.each([
  ['m: () => []', true],
  ['m() { return [new Uint8Array(0)]; }', true],
  ['async *m() {}', true],
  ['m: () => [bytes]', false],
  ['m() { if (isEmpty) return []; return list; }', false],
  ['m: (() => list).bind(null)', false],
])('%j gives no bytes: %s', (source, expected) => {
  expect(givesNoBytes(method(source))).toBe(expected);
});
