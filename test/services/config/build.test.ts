import { describe, expect, it } from 'vitest';
import { z } from 'zod';
import { defaults, openConfig, secret, type ConfigValues } from '../../../src/entries/config.ts';
import type { StandardSchema } from '../../../src/entries/core.ts';
import { ChangingSource } from './changing-source.ts';

/** Opens a config with one source per layer, and returns its validated value. */
async function read<Value>(schema: StandardSchema<unknown, Value>, ...layers: readonly ConfigValues[]): Promise<Value> {
  const config = await openConfig({ schema, sources: layers.map((values, i) => defaults(values, `layer ${i}`)) });
  return config.value;
}

/** A schema that accepts any value unchanged. */
const anySchema: StandardSchema<unknown, ConfigValues> = {
  '~standard': { version: 1, vendor: 'test', validate: (value) => ({ value: value as ConfigValues }) },
};

/** Creates a schema that rejects every value with a custom message. */
function rejectingSchema(message: (value: unknown) => string, path: readonly string[] = []): StandardSchema {
  const validate = (value: unknown) => ({ issues: [{ path, message: message(value) }] });
  return { '~standard': { version: 1, vendor: 'test', validate } };
}

describe('JSON inside a string setting', () => {
  it('keeps all digits of integers beyond the safe range', async () => {
    const schema = z.object({ ids: z.array(z.coerce.string()) });
    const ids = '[918756876419824312, "a\\"918756876419824312", 0.5000000000000000001]';
    expect(await read(schema, { ids })).toEqual({ ids: ['918756876419824312', 'a"918756876419824312', '0.5'] });
  });
});

describe('settings with changed sources, special names and unusual schemas', () => {
  it('a reloaded source keeps its precedence, drops deleted settings and updates references', async () => {
    const low = new ChangingSource({ host: 'a', port: 1, old: true });
    const sources = [low, defaults({ port: 2, url: 'http://${host}' })];
    const config = await openConfig({ schema: anySchema, sources });
    expect(config.value).toEqual({ host: 'a', port: 2, old: true, url: 'http://a' });
    low.said = { host: 'b', port: 3 };
    expect(await config.reload()).toEqual({ host: 'b', port: 2, url: 'http://b' });
  });

  it('rejects `__proto__`, and treats `constructor` as an ordinary name', async () => {
    const evil = JSON.parse('{ "a": { "__proto__": { "polluted": true } } }') as ConfigValues;
    await expect(read(anySchema, {}, evil)).rejects.toMatchObject({
      problems: [{ setting: 'a.__proto__', place: 'layer 1' }],
    });
    const value = await read(anySchema, { a: 1 }, { constructor: { prototype: { polluted: true } } });
    expect(Object.keys(value)).toEqual(['a', 'constructor']);
    expect({}).not.toHaveProperty('polluted');
  });

  it('supports a callable schema whose `validate` returns a thenable', async () => {
    const result = { issues: [{ message: 'wrong' }] };
    const then = (resolve: (value: unknown) => void): void => resolve(result);
    const schema = Object.assign(() => {}, { '~standard': { version: 1, vendor: 'test', validate: () => ({ then }) } });
    await expect(read(schema as unknown as StandardSchema, {})).rejects.toThrow(/: wrong$/);
  });
});

describe('references', () => {
  it('a reference expands inside a string or as a whole value', async () => {
    const values = {
      a: { port: 80, tags: ['x'] },
      url: 'http://h:${a.port}/${a.tags.0}',
      copy: '${a}',
      twice: '${url}!',
    };
    expect(await read(anySchema, values)).toEqual({
      a: { port: 80, tags: ['x'] },
      url: 'http://h:80/x',
      copy: { port: 80, tags: ['x'] },
      twice: 'http://h:80/x!',
    });
  });

  it('a reference falls back to its default, which may contain references', async () => {
    const values = {
      a: '${none:1}',
      b: '${none:}',
      c: '${none:${a}2}',
      d: '${none:{"x":1}}',
      e: '${empty:3}',
      empty: null,
    };
    expect(await read(anySchema, values)).toEqual({ a: '1', b: '', c: '12', d: '{"x":1}', e: '3', empty: null });
  });

  it('the default of a reference may be a negative number', async () => {
    expect(await read(z.object({ a: z.number() }), { a: '${none:--1}' })).toEqual({ a: -1 });
  });

  it('a doubled dollar sign escapes a reference', async () => {
    expect(await read(anySchema, { a: 'pa$${ss}', b: '$x $$ {y}', c: '$$${a}' })).toMatchObject({
      a: 'pa${ss}',
      b: '$x $$ {y}',
    });
  });

  it.each([
    ['a missing setting', { a: '${passw0rd}' }, 'a (layer 0): refers to an unknown setting or variable'],
    ['itself', { a: '${b}', b: 'x${a}' }, 'refers to itself'],
    ['its enclosing group', { a: { b: '${a}' } }, 'refers to itself'],
    ['a name with no closing brace', { a: 'x${b' }, 'without a closing }'],
    ['a group from inside a string', { a: 'x${b}', b: { c: 1 } }, 'inserts an object or a list into a string'],
  ])('a reference to %s is rejected', async (_, values, message) => {
    const refused = read(anySchema, values);
    await expect(refused).rejects.toThrow(message);
    await expect(refused).rejects.not.toThrow('passw0rd');
  });

  it('exponential expansion is rejected as too large', async () => {
    const doubled = Object.fromEntries(Array.from({ length: 60 }, (_, i) => [`a${i + 1}`, `\${a${i}}\${a${i}}`]));
    await expect(read(anySchema, { a0: 'xx', ...doubled })).rejects.toThrow('is too large after expansion');
    const lists = Object.fromEntries(Array.from({ length: 60 }, (_, i) => [`a${i + 1}`, [`\${a${i}}`, `\${a${i}}`]]));
    await expect(read(anySchema, { a0: 'xx', ...lists })).rejects.toThrow('is too large after expansion');
  });

  it('a chain of more than 100 references is rejected', async () => {
    const chain = (length: number): ConfigValues =>
      Object.fromEntries(Array.from({ length }, (_, i) => [`a${length - i}`, `\${a${length - i - 1}}`]));
    expect(await read(anySchema, { ...chain(100), a0: 1 })).toMatchObject({ a100: 1 });
    await expect(read(anySchema, { ...chain(101), a0: 1 })).rejects.toThrow('over 100 references');
    await expect(read(anySchema, { a: `${'${x:'.repeat(10_000)}${'}'.repeat(10_000)}` })).rejects.toThrow(
      'over 100 references',
    );
  });
});

describe('name matching and type coercion', () => {
  const schema = z.object({
    maxSize: z.number().max(1000),
    is_on: z.boolean().optional(),
    hosts: z.array(z.string()).optional(),
    country: z.string().optional(),
    servers: z.array(z.object({ Port: z.number() })).optional(),
    labels: z.record(z.string(), z.string()).optional(),
  });

  it.each(['maxSize', 'max_size', 'MAX_SIZE', 'max-size', 'Maxsize'])(
    'matches the name %s to maxSize',
    async (name) => {
      expect(await read(schema, { maxSize: 1 }, { [name]: 2 })).toEqual({ maxSize: 2 });
    },
  );

  it("renames fields to the schema's spelling, but does not rename record keys", async () => {
    const values = { MaxSize: 1, isOn: true, servers: [{ port: 1 }, { PORT: 2 }], labels: { App: 'a', app: 'b' } };
    expect(await read(schema, values)).toEqual({
      maxSize: 1,
      is_on: true,
      servers: [{ Port: 1 }, { Port: 2 }],
      labels: { App: 'a', app: 'b' },
    });
  });

  it('rejects a setting that appears twice with different spellings', async () => {
    await expect(read(schema, { maxSize: 1, MAX_SIZE: 2 })).rejects.toThrow('maxSize (layer 0): appears twice');
  });

  it('coerces strings to numbers, booleans and lists unless the schema expects a string', async () => {
    const values = { maxSize: ' 5e2 ', isOn: 'YES', hosts: 'a, b', country: 'no' };
    expect(await read(schema, values)).toEqual({ maxSize: 500, is_on: true, hosts: ['a', 'b'], country: 'no' });
    expect(await read(schema, { maxSize: 1, hosts: '["a,b"]' })).toMatchObject({ hosts: ['a,b'] });
    expect(await read(schema, { maxSize: '1', hosts: '' })).toMatchObject({ hosts: [] });
  });

  it.each([
    ['1001', 'Too big'],
    ['1O', 'expected number, received string'],
    ['9007199254740993', 'expected number, received string'],
    ['0x10', 'expected number, received string'],
  ])('explains why the number "%s" is invalid', async (text, message) => {
    await expect(read(schema, { maxSize: text })).rejects.toThrow(message);
  });

  it('`status().ignored` lists the settings that the schema does not declare', async () => {
    const sources = [
      defaults({ maxSize: 1, labels: { a: 'b' }, servers: [{ port: 1 }] }),
      defaults({ colour: 2 }, 'shop.json'),
    ];
    const config = await openConfig({ schema, sources });
    expect(config.status().ignored).toEqual(['colour (shop.json)']);
  });

  it('rejects settings nested more than 100 levels deep', async () => {
    let deep: ConfigValues = {};
    for (let i = 0; i < 20_000; i++) deep = { a: deep };
    await expect(read(anySchema, deep)).rejects.toThrow('more than 100 levels');
  });
});

describe('a validation error', () => {
  it('lists every problem with its setting and source', async () => {
    const schema = z.object({ a: z.number(), b: z.object({ c: z.string(), d: z.string() }) });
    const refused = read(schema, { a: 1, b: { c: 1 } }, { a: 'x' });
    await expect(refused).rejects.toThrow(/a \(layer 1\): .*number.*; b\.c \(layer 0\): .*string.*; b\.d \(layer 0\)/);
  });

  it.each([
    ['hunter2', 'a wrong text: hunter2', 'a wrong text: …'],
    ['HUNTER2', 'not "hunter2"', 'not "…"'],
    ['a"b\nc.*', `(was ${JSON.stringify('a"b\nc.*')})`, '(was "…")'],
    ['a long secret that is cut off', 'not "a long secret that..."', 'not "…..."'],
    ['me', 'some messages', 'some messages'],
  ])("redacts the value %j if the schema's message quotes it", async (value, message, shown) => {
    await expect(
      read(
        rejectingSchema(() => message, ['key']),
        { key: value },
      ),
    ).rejects.toMatchObject({
      problems: [{ setting: 'key', message: shown }],
    });
  });

  it('redacts all values of a group that is rejected as a whole', async () => {
    const schema = rejectingSchema((value) => JSON.stringify(value));
    await expect(read(schema, { a: { b: 'hunter2', pin: 4711 } })).rejects.toMatchObject({
      problems: [{ message: '{"a":{"b":"…","pin":…}}' }],
    });
  });

  it('redacts the items of a list that was written as a string', async () => {
    const schema = z.object({
      keys: z.array(z.string().refine(() => false, { error: ({ input }) => `not ${String(input)}` })),
    });
    await expect(read(schema, { keys: 'hunter2,hunter3' })).rejects.toMatchObject({
      problems: [
        { setting: 'keys.0', message: 'not …' },
        { setting: 'keys.1', message: 'not …' },
      ],
    });
  });
});

describe('a secret', () => {
  it('does not appear in `String`, JSON or `inspect` output', async () => {
    const { inspect } = await import('node:util');
    const schema = z.object({ password: z.string().transform(secret) });
    const config = await openConfig({ schema, sources: [defaults({ password: 'hunter2' })] });
    const { password } = config.value;
    expect(password.reveal()).toBe('hunter2');
    const shown = [String(password), JSON.stringify(config.value), inspect(config, { depth: 9, showHidden: true })];
    shown.push(inspect(config.value, { depth: 9, showHidden: true, customInspect: false }), inspect(config.value));
    for (const text of shown) expect(text).not.toContain('hunter2');
    expect(inspect(config.value)).toContain('[secret]');
  });

  it('cannot be referenced by a non-secret setting', async () => {
    const hidden = z.string().transform(secret);
    const values = { password: 'hunter2', url: 'pg://app:${password}@db' };
    const refused = read(z.object({ password: hidden, url: z.string() }), values);
    await expect(refused).rejects.toThrow('url (layer 0): contains the secret password: mark it as secret, too');
    const { url } = await read(z.object({ password: hidden, url: hidden }), values);
    expect(url.reveal()).toBe('pg://app:hunter2@db');
  });

  it('increments the config version on reload only if its value changed', async () => {
    const schema = z.object({ password: z.string().transform(secret) });
    const source = new ChangingSource({ password: 'hunter2' });
    const config = await openConfig({ schema, sources: [source] });
    await config.reload();
    expect(config.status().version).toBe(1);
    source.said = { password: 'hunter3' };
    await config.reload();
    expect(config.status().version).toBe(2);
  });
});

it('a config coerces a decimal string when the schema reports path segments as objects', async () => {
  const validate = (value: unknown) =>
    typeof (value as ConfigValues)['ratio'] === 'number'
      ? { value }
      : { issues: [{ message: 'not a number', path: [{ key: 'ratio' }] }] };
  expect(await read({ '~standard': { version: 1, vendor: 'test', validate } }, { ratio: '0.25' })).toEqual({
    ratio: 0.25,
  });
});

it('a config coerces strings in every entry of a record whose values are unions', async () => {
  const server = z.union([z.object({ port: z.number() }), z.object({ isLocal: z.boolean() })]);
  const given = { a: { port: '1' }, b: { isLocal: 'yes' }, c: { port: '3' } };
  expect(await read(z.record(z.string(), server), given)).toEqual({
    a: { port: 1 },
    b: { isLocal: true },
    c: { port: 3 },
  });
});

it('a config keeps `maxSize` and `max_size` separate when the schema declares both', async () => {
  const given = { maxSize: 1, max_size: 2 };
  expect(await read(z.object({ maxSize: z.number(), max_size: z.number() }), given)).toEqual(given);
});

it('a config redacts every item of a rejected list from the error message', async () => {
  const schema = rejectingSchema(() => 'got hunter2, 1234', ['keys']);
  await expect(read(schema, { keys: ['', 'hunter2', 1234n] })).rejects.toThrow(/: got …, …$/);
});

it('a config rejects a reference to a group whose second field is a secret', async () => {
  const schema = z.object({ a: z.object({ key: z.string().transform(secret) }), b: z.unknown() });
  await expect(read(schema, { a: { host: 'h', key: 'k' }, b: '${a}' })).rejects.toThrow('contains the secret a.key');
});

const anyRecord = z.record(z.string(), z.unknown());

it('a config expands 200 references in one string without hitting the reference depth limit', async () => {
  await using config = await openConfig({ schema: anyRecord, sources: [defaults({ a: 'x', b: '${a}'.repeat(200) })] });
  expect(config.value.b).toBe('x'.repeat(200));
});

it("a validation error redacts both occurrences of a long value in the schema's message", async () => {
  const schema = z.object({
    key: z
      .string()
      .superRefine((text, context) => context.addIssue({ code: 'custom', message: `${text} is bad: ${text}` })),
  });
  await expect(openConfig({ schema, sources: [defaults({ key: 'a-long-and-secret-value' })] })).rejects.toThrow(
    /… is bad: …$/,
  );
});
