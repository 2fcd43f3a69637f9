import { describe, expect, it } from 'vitest';
import { z } from 'zod';
import { exactOutput } from '../../../src/traffic/rpc/compat-exact.ts';

type Row = Record<string, unknown>;

const secret = 'x';
const doubled = z.number().transform((n) => 2 * n);
/** A schema that reads every field, and parses the field `from` as `to`. */
const renaming = (to: z.ZodType) => z.preprocess((row: Row) => ({ ...row, to: row['from'] }), z.object({ to }));
const records = (count: number, value: unknown) =>
  Object.fromEntries(Array.from({ length: count }, (_, at) => [`k${at}`, value]));

class Decimal {
  readonly #text = '1.5';
  toJSON(): string {
    return this.#text;
  }
}

class Entity {
  readonly n = 1;
  readonly secret = secret;
  toJSON(): object {
    return { n: this.n, secret: this.secret };
  }
}

describe('exactOutput', () => {
  it.each<[string, z.ZodType, unknown]>([
    ['changes a number', doubled, 1],
    ['shifts a date', z.date().transform((at) => new Date(+at + 1)), new Date(5)],
    ['turns a number into a date', z.number().transform((ms) => new Date(ms)), 5],
    ['produces a bigint', z.coerce.bigint(), '5'],
    ['turns an array into an object', z.array(z.number()).transform((list) => Object.fromEntries(list.entries())), [1]],
    ['turns an object into an array', z.object({ a: z.number() }).transform(({ a }) => [a]), { a: 1 }],
    ['turns an empty object into a Map', z.object({}).transform(() => new Map()), {}],
    ['drops the last item', z.array(z.number()).transform((list) => list.slice(0, -1)), [1, 2, 3]],
    ['throws on its own result', z.unknown().transform((text) => (text as string).split(',')), 'a,b'],
  ])('returns the untransformed value of a field whose schema %s', async (_, value, original) => {
    const schema = z.object({ id: z.number(), none: z.null(), missing: z.number().optional(), value });
    const row = { id: 1, none: null, value: original };
    for (const output of [row, { ...row, secret }]) expect(await exactOutput(schema, output)).toStrictEqual(row);
  });

  it.each<[string, z.ZodType, unknown, unknown]>([
    ['an entity with `toJSON`', z.object({ n: doubled }), new Entity(), { n: 1 }],
    [
      'an object with a decimal',
      z.object({ n: doubled, price: z.unknown() }),
      { n: 1, price: new Decimal(), secret },
      { n: 1, price: '1.5' },
    ],
    ['an object without a prototype', z.object({ n: doubled }), { __proto__: null, n: 1, secret }, { n: 1 }],
    [
      'an object whose `toJSON` the schema reads',
      z.custom<Entity>().transform((row) => ({ a: row.n, b: typeof row.toJSON })),
      { n: 1, secret, toJSON: () => ({ secret }) },
      { n: 1 },
    ],
    [
      'an object that the schema reads twice',
      z.object({ in: z.object({ a: doubled }) }).and(z.object({ in: z.object({ b: doubled }) })),
      { in: { a: 1, b: 2, secret } },
      { in: { a: 1, b: 2 } },
    ],
    [
      'nested objects that the schema copies',
      renaming(renaming(doubled)),
      { from: { from: 1, secret }, secret },
      { from: { from: 1 } },
    ],
    [
      'an object whose field the schema blanks',
      z.preprocess((row: Row) => ({ ...row, secret: undefined }), z.object({ n: doubled, secret: z.undefined() })),
      { n: 1, secret },
      { n: 1 },
    ],
    [
      'a list that the schema truncates',
      z.preprocess((list: unknown[]) => list.slice(0, 2), z.array(doubled)),
      [1, 2, secret],
      [1, 2],
    ],
  ])('strips everything that the schema does not need from %s', async (_, schema, output, expected) => {
    expect(JSON.stringify(await exactOutput(schema, output))).toBe(JSON.stringify(expected));
  });

  it.each([undefined, null])(
    'omits a field from only those items in which the schema replaces it with %s',
    async (hidden) => {
      const user = z.preprocess(
        (row: Row) => ({ ...row, contact: row['isPublic'] === true ? row['email'] : hidden }),
        z.object({ isPublic: z.boolean(), contact: z.string().nullish() }),
      );
      const rows = [true, false].map((isPublic) => ({ isPublic, email: 'ann' }));
      expect(await exactOutput(z.array(user), rows)).toEqual([rows[0], { isPublic: false }]);
    },
  );

  it('omits a field from one object even if its sibling needs a field of that name', async () => {
    const b = z.preprocess((row: Row) => ({ ...row, to: row['id'] }), z.object({ to: doubled }));
    const row = { from: 1, id: 2 };
    expect(await exactOutput(z.object({ a: renaming(doubled), b }), { a: row, b: row })).toEqual({
      a: { from: 1 },
      b: { id: 2 },
    });
  });

  it.each<[string, z.ZodType, unknown, unknown]>([
    ['is renamed', renaming(z.unknown()), { from: records(501, 1), secret }, { from: records(501, 1) }],
    [
      'has converted entries',
      z.record(z.string(), renaming(doubled)),
      records(501, { from: 1, secret }),
      records(501, { from: 1 }),
    ],
  ])('accepts a record of more than 500 entries that %s', async (_, schema, output, expected) => {
    expect(await exactOutput(schema, output)).toEqual(expected);
  });

  it('throws if it would have to test more than 500 fields to find the unneeded ones', async () => {
    await expect(exactOutput(renaming(doubled), { from: 1, ...records(500, 1) })).rejects.toThrow(TypeError);
  });
});
