import { describe, expect, it } from 'vitest';
import { z } from 'zod';
import { defaults, openConfig, type ConfigSource } from '../../../src/entries/config.ts';
import { environment } from '../../../src/entries/config/node.ts';
import type { StandardSchema } from '../../../src/entries/core.ts';
import { read } from './names-fixtures.ts';

const set = (variables: Record<string, string>): ConfigSource => environment({ prefix: 'S_', variables });
const valueOf = async (schema: z.ZodType, ...sources: ConfigSource[]) => (await read(schema, ...sources))[0];

describe('an empty string', () => {
  it.each<[string, z.ZodType, unknown]>([
    ['a number', z.number().default(80), 80],
    ['an optional number', z.number().optional(), undefined],
    ['a boolean', z.boolean().default(true), true],
    ['an enum', z.enum(['info', 'debug']).default('info'), 'info'],
    ['a URL', z.url().optional(), undefined],
    ['`z.coerce.number`', z.coerce.number().default(80), 80],
    ['`z.coerce.boolean`', z.coerce.boolean().default(true), true],
  ])('counts as not set for %s', async (_, schema, value) => {
    expect(await valueOf(schema, set({ S_A: '' }))).toBe(value);
    expect(await valueOf(schema, defaults({ a: '${S_B}' }), environment({ variables: { S_B: ' ' } }))).toBe(value);
  });

  it.each<[string, z.ZodType, unknown]>([
    ['a string', z.string().default('x'), ''],
    ['a list', z.array(z.string()).default(['x']), []],
    ['a test for emptiness', z.string().transform((text) => text !== ''), false],
  ])('stays a value for %s', async (_, schema, value) => {
    expect(await valueOf(schema, set({ S_A: '' }))).toEqual(value);
  });

  it('leaves the value of an earlier source in effect', async () => {
    expect(await valueOf(z.number().default(80), defaults({ a: 9000 }), set({ S_A: '' }), set({ S_A: '' }))).toBe(9000);
    const pools = z.array(z.object({ size: z.number() }));
    expect(await valueOf(pools, defaults({ a: [{ size: 1 }] }), set({ S_A__0__SIZE: '' }))).toEqual([{ size: 1 }]);
  });

  it.each<[string, z.ZodType]>([
    ['an enum', z.enum(['info', 'debug']).catch('info')],
    ['a string', z.string().min(1).catch('info')],
    ['an optional string', z.string().min(1).optional().catch(undefined)],
  ])('leaves an earlier source in effect if it hits the fallback of %s', async (_, schema) => {
    expect(await read(schema, defaults({ a: 'debug' }), set({ S_A: '' }))).toEqual(['debug', []]);
  });

  it('stays an empty list if the list has a fallback', async () => {
    expect(await valueOf(z.array(z.string()).catch(['x']), defaults({ a: ['y'] }), set({ S_A: '' }))).toEqual([]);
  });

  it.each([z.number(), z.coerce.number()])(
    'is rejected for a required number, with its variable (%#)',
    async (schema) => {
      await expect(valueOf(schema, set({ S_A: '' }))).rejects.toThrow('a (S_A): is empty, which counts as not set');
    },
  );

  it.each<[string, z.ZodType, unknown]>([
    ['no optional group with a required setting', z.object({ port: z.number() }).optional(), undefined],
    ['no optional group with defaults', z.object({ port: z.number().default(1) }).optional(), undefined],
    ['a required group with its defaults', z.object({ port: z.number().default(1) }), { port: 1 }],
  ])('gives %s', async (_, schema, value) => {
    expect(await valueOf(schema, set({ S_A__PORT: '' }))).toEqual(value);
  });
});

describe('a group of empty strings', () => {
  const [host, port] = [z.string(), z.number()];
  const empty = { S_A__HOST: '', S_A__PORT: '' };

  it.each<[string, z.ZodType, Record<string, string>]>([
    ['a required number is empty', z.object({ host, port }), empty],
    ['a required number is missing', z.object({ host, port }), { S_A__HOST: '' }],
    ['a list is empty', z.object({ host: z.array(host), port }), empty],
    ['a number with a default is empty', z.object({ host, port: port.default(25) }), empty],
    [
      'an inner group is rejected',
      z.object({ host, b: z.object({ host, port }) }),
      { S_A__HOST: '', S_A__B__HOST: '' },
    ],
  ])('counts as not set if it is optional and %s', async (_, group, variables) => {
    expect(await valueOf(group.optional(), set(variables))).toBeUndefined();
  });

  it('is rejected with the name of the missing setting if it is required', async () => {
    await expect(valueOf(z.object({ host, port }), set(empty))).rejects.toThrow('a.port (S_A__PORT): is empty');
  });

  it('is rejected if one of its settings has a value', async () => {
    const source = set({ ...empty, S_A__HOST: 'mail' });
    await expect(valueOf(z.object({ host, port }).optional(), source)).rejects.toThrow('a.port (S_A__PORT): is empty');
  });
});

describe('`z.coerce.boolean`', () => {
  it.each(Object.entries({ false: false, 0: false, OFF: false, true: true, yes: true }))(
    'reads %s as %s',
    async (a, value) => {
      expect(await valueOf(z.coerce.boolean(), defaults({ a }))).toBe(value);
    },
  );

  it('rejects a string that means no boolean', async () => {
    await expect(valueOf(z.coerce.boolean(), defaults({ a: 'disabled' }))).rejects.toThrow('is not a boolean');
  });
});

it("a schema's own reading of a boolean is kept", async () => {
  const isOff = z.preprocess((text) => text === 'off', z.boolean());
  expect(await valueOf(isOff, defaults({ a: 'off' }))).toBe(true);
});

describe('a list in a string', () => {
  const list = z.array(z.string());

  it.each(["['a','b']", '[a, b]', '["a","b",]', '"a","b"', '{"a":1,"b":2}'])('is rejected as %s', async (a) => {
    await expect(valueOf(list, defaults({ a }))).rejects.toThrow('expected array');
  });

  it.each([
    ['a, b,', ['a', 'b']],
    ['[::1],[fe80::1]', ['[::1]', '[fe80::1]']],
    ['[::1]:80,h:80', ['[::1]:80', 'h:80']],
  ])('is split at the commas of %s', async (a, items) => {
    expect(await valueOf(list, defaults({ a }))).toEqual(items);
  });
});

it('a string is rejected where the schema expects an object, even if it would accept a list there', async () => {
  const validate = (value: unknown) =>
    typeof (value as { db: unknown }).db === 'object'
      ? { value }
      : { issues: [{ message: 'no object', path: ['db'] }] };
  const schema: StandardSchema = { '~standard': { version: 1, vendor: 'test', validate } };
  await expect(openConfig({ schema, sources: [defaults({ db: 'a=1,b=2' })] })).rejects.toThrow('no object');
});
