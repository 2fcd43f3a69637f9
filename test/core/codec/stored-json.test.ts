import { expect, it } from 'vitest';
import { z } from 'zod';
import {
  checkStorable,
  parseStored,
  stringifyStored,
  validateStored,
  withoutDateMarks,
} from '../../../src/core/codec/stored-json.ts';

const at = new Date('2020-01-02T03:04:05.678Z');
const VALUES = [
  ['a date', at],
  ['nested dates', { list: [{ at }], far: new Date(8.64e15), ancient: new Date(-1e14) }],
  ['an ISO string beside a date', { at, text: at.toISOString() }],
  ['a string that spells a stored date', { at, text: stringifyStored(at), inner: stringifyStored(at).slice(1, -1) }],
  ['an ISO string as a key', { [at.toISOString()]: at }],
] as const;

it.each(VALUES)('restores %s', (_, value) => {
  expect(parseStored(stringifyStored(value))).toStrictEqual(value);
});

it.each(VALUES)('another JSON parser reads %s as if `JSON.stringify` had written it', (_, value) => {
  expect(JSON.parse(stringifyStored(value))).toStrictEqual(JSON.parse(JSON.stringify(value)));
  expect(withoutDateMarks(stringifyStored(value))).toBe(JSON.stringify(value));
});

it('reads the stored form of a date', () => {
  expect(parseStored(String.raw`["2020-01-02T03:04:05.678\u005a","2020-01-02T03:04:05.678Z","\u005a"]`)).toStrictEqual([
    at,
    at.toISOString(),
    'Z',
  ]);
});

it.each([
  ['dates', z.date(), at],
  ['strings', z.iso.datetime(), at.toISOString()],
  ['either', z.union([z.string(), z.date()]), at],
  ['dates with a fallback', z.date().catch(new Date(0)), at],
  ['dates with a transform', z.date().transform(Number), Number(at)],
  ['converted strings', z.coerce.string(), at.toISOString()],
  ['parsed strings', z.preprocess((text) => new Date(String(text)), z.date()), at],
  ['split strings', z.preprocess((text: string) => text.split('T')[0], z.string()), '2020-01-02'],
])('a schema of %s accepts a stored date', async (_, field, expected) => {
  expect(await validateStored(z.object({ at: field }), { at })).toEqual({ value: { at: expected } });
});

it.each([z.date(), z.iso.datetime()])('the issues of a schema name the invalid field, and no date', async (field) => {
  const { issues } = await validateStored(z.object({ at: field, id: z.number() }), { at, id: '1' });
  expect(issues).toMatchObject([{ path: ['id'] }]);
});

it.each([
  ['a URL', new URL('https://example.com')],
  ['a function', () => {}],
])('refuses %s, and names its path', (problem, part) => {
  expect(() => checkStorable('the input', { at, list: [part] })).toThrow(new RegExp(`${problem}.*at list\\[0\\]`));
});

it('a date that a schema rejects is reported with its own issue, and not as a string', async () => {
  const { issues } = await validateStored(z.date().min(new Date('2030-01-01')), at);
  expect(issues).toMatchObject([{ code: 'too_small' }]);
});
