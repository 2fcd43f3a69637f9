import { runInThisContext } from 'node:vm';
import { expect, it } from 'vitest';
import {
  givesNoBytes,
  givesPlaceholder,
  ignoresArgument,
  mayReturnBeforeLoop,
  returnsAssignment,
} from '../../../src/replication/log/stubs.js';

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

it.each([
  ['m: async (c) => (state = await json(c))', true],
  ['async m(c) { return this.state = await json(c); }', true],
  ['m: (c) => json(c).then((read) => Object.assign(state, read))', true],
  ['m: (c) => json(c)', false],
  ['async m(c) { const state = await json(c); return state; }', false],
  ['m: async (c) => (await json(c)).filter((one) => one.kind === 1)', false],
])('%j returns an assignment: %s', (source, expected) => {
  expect(returnsAssignment(method(source))).toBe(expected);
});

it.each([
  ["m: () => [Buffer.from('{}')]", true],
  ['*m() { yield Uint8Array.of(0); }', true],
  ['m() { return [new TextEncoder().encode("none")]; }', true],
  ['m: () => [Uint8Array.of(sum)]', false],
  ["m: () => [Buffer.from('{' + sum + '}')]", false],
  ["m: () => [Buffer.from('v1'), bytes]", false],
  ['m: () => [new Uint8Array(0)]', false],
])('%j gives a placeholder: %s', (source, expected) => {
  expect(givesPlaceholder(method(source))).toBe(expected);
});

it.each([
  ['async m(c) { if (isFilled) return; for await (const one of c) put(one); }', true],
  ['async m(c) { if (!c.length) return; for await (const one of c) put(one); }', false],
  ['async m(c) { for await (const one of c) return one; }', false],
  ['m(c) { return void later(async () => { for await (const one of c) put(one); }); }', false],
])('%j may return before its loop: %s', (source, expected) => {
  expect(mayReturnBeforeLoop(method(source))).toBe(expected);
});
