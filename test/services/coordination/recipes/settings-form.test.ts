import { expect, it } from 'vitest';
import { z } from 'zod';
import { memoryStore, Settings } from '../../../../src/entries/coordination.ts';

let generated = 0;
const salt = z.number().default(() => ++generated);
const seconds = z.number().transform((count) => count * 1000);

async function setAndRead(schema: z.ZodType, input: unknown) {
  await using store = memoryStore();
  const open = () => new Settings(store, 'shop', { initial: input, check: (value) => schema.parse(value) });
  const { value: written } = await open().set(input);
  return { written, read: (await open().get()).value, stored: (await open().history())[0]!.value };
}

it.each<[string, z.ZodType, unknown]>([
  ['a date', z.coerce.date().default(() => new Date(++generated)), undefined],
  ['a URL', z.string().transform((url) => new URL(url)), 'https://example.com'],
  ['a set', z.array(z.string()).transform((names) => new Set(names)), ['a']],
  ['a null', z.null(), null],
  [
    'a generated URL',
    z
      .string()
      .default(() => `https://example.com/${++generated}`)
      .transform((url) => new URL(url)),
    undefined,
  ],
  ['a bigint', z.coerce.bigint(), '7'],
  ['a date that cannot be read from JSON', z.date().default(new Date(0)), undefined],
  ['a converted number', seconds, 5],
  ['a list of converted items', z.array(z.object({ salt, seconds })), [{ seconds: 1 }, { salt: 0, seconds: 2 }]],
])(
  'readers get the default that `check` generated during `set`, when the settings also contain %s',
  async (_, other, value) => {
    const { written, read } = await setAndRead(z.object({ salt, other }), { other: value });
    expect(read).toEqual(written);
  },
);

it('settings with a date are stored without the fields that `check` removed', async () => {
  const { stored } = await setAndRead(z.object({ since: z.coerce.date() }), { since: 0, password: 'x' });
  expect(stored).toEqual({ since: new Date(0).toJSON() });
});

it('a default date is stored even if it is constant and `check` converts another field', async () => {
  const since = z.coerce.date().default(() => new Date(0));
  const { stored } = await setAndRead(z.object({ since, seconds, limit: z.number().default(3) }), { seconds: 5 });
  expect(stored).toEqual({ since: new Date(0).toJSON(), seconds: 5 });
});

it('a value whose `toJSON` hides its content is stored in its input form', async () => {
  const key = z.string().transform((text) => ({ reveal: () => text, toJSON: () => 'hidden' }));
  expect((await setAndRead(z.object({ salt, key }), { key: 'k' })).stored).toMatchObject({ key: 'k' });
});

it('a generated default is not stored if `check` would transform it again on reading', async () => {
  const delay = salt.transform((count) => count * 1000);
  expect((await setAndRead(z.object({ delay }), {})).stored).toEqual({});
});

it.each([[new Date(0)], [new URL('https://example.com')], [new Set(['a'])]])(
  'the default %o keeps its type if `check` cannot restore it from JSON',
  async (other) => {
    const merge = z.looseObject({}).transform((value) => ({ other, nested: { salt: ++generated, other }, ...value }));
    expect((await setAndRead(merge, {})).read).toEqual({ other, nested: { salt: expect.any(Number), other } });
  },
);

it('plain settings are stored as `check` returned them', async () => {
  const schema = z.object({ name: z.string().trim(), limit: z.number().default(3) });
  expect((await setAndRead(schema, { name: ' a ' })).stored).toEqual({ name: 'a', limit: 3 });
});

it('a date that `check` shifts is shifted only once', async () => {
  const until = z.coerce.date().transform((date) => new Date(date.getTime() + 1000));
  expect((await setAndRead(z.object({ until }), { until: 0 })).read).toEqual({ until: new Date(1000) });
});

it('of two generated defaults, only the default that `check` leaves unchanged on reading is stored', async () => {
  const delay = salt.transform((count) => count * 1000);
  expect((await setAndRead(z.object({ salt, delay }), {})).stored).toEqual({ salt: expect.any(Number) });
});

it.each([
  ['restores it', z.coerce.date()],
  ['requires it', z.date()],
  ['accepts anything', z.unknown()],
])('a reader gets a date from settings whose check %s', async (_, until) => {
  await using store = memoryStore();
  const open = () =>
    new Settings(store, 'shop', { initial: {}, check: (value) => z.object({ until }).partial().parse(value) });
  await open().set({ until: new Date(0) });
  expect((await open().get()).value).toEqual({ until: new Date(0) });
});

it('a check that requires a date converts another field only once', async () => {
  await using store = memoryStore();
  const schema = z.object({ until: z.date(), price: z.number().transform((euros) => 100 * euros) });
  const initial = { until: new Date(0), price: 0 };
  const settings = new Settings(store, 'shop', { initial, check: (value) => schema.parse(value) });
  await settings.set({ until: new Date(1), price: 5 });
  expect((await settings.get()).value).toEqual({ until: new Date(1), price: 500 });
});

it('a field that a release adds to `initial` and requires in `check` has its initial value', async () => {
  await using store = memoryStore();
  await new Settings(store, 'shop', { initial: { price: 0 } }).set({ price: 5 });
  const schema = z.object({ price: z.number(), fee: z.number() });
  const settings = new Settings(store, 'shop', {
    initial: { price: 0, fee: 1 },
    check: (value) => schema.parse(value),
  });
  expect((await settings.get()).value).toEqual({ price: 5, fee: 1 });
});
