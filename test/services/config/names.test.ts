import { describe, expect, it } from 'vitest';
import { z } from 'zod';
import { defaults, type ConfigSource } from '../../../src/entries/config.ts';
import { environment, file } from '../../../src/entries/config/node.ts';
import { read, union } from './names-fixtures.ts';
import { temporaryFiles } from './node/temporary-folder.ts';

const write = temporaryFiles();
const limits = z.object({ maxSize: z.number().default(1) });
const variables = (all: Record<string, string>): ConfigSource => environment({ prefix: 'S_', variables: all });

describe('name matching in nested schemas', () => {
  const [given, wanted] = [{ max_size: 9, typo: 1 }, { maxSize: 9 }];

  it.each<[string, z.ZodType, unknown, unknown, string]>([
    ['a record', z.record(z.string(), limits), { x_y: given }, { x_y: wanted }, 'a.x_y.typo'],
    ['a list', z.array(limits), [given], [wanted], 'a.0.typo'],
    ['both', z.record(z.string(), z.array(limits)), { x: [given] }, { x: [wanted] }, 'a.x.0.typo'],
    ['a catchall', z.object({}).catchall(limits), { x: given }, { x: wanted }, 'a.x.typo'],
    ['a union', z.union([z.strictObject({ url: z.string() }), limits]), given, wanted, 'a.typo'],
    ['a JSON string', z.array(limits), JSON.stringify([given]), [wanted], 'a.0.typo'],
  ])('matches names and lists ignored settings in %s', async (_, schema, a, value, ignored) => {
    expect(await read(schema, defaults({ a }))).toEqual([value, [ignored]]);
  });

  it('matches names in a union whose discriminator is a reference', async () => {
    const union = z.discriminatedUnion('kind', [limits.extend({ kind: z.literal('x') })]);
    const low = defaults({ a: { kind: '${KIND:x}', ...given } });
    expect(await read(union, low, variables({ S_A__MAX_SIZE: '5' }))).toEqual([{ kind: 'x', maxSize: 5 }, ['a.typo']]);
  });

  it('matches names in a group that is copied by a reference', async () => {
    expect(await read(limits, defaults({ a: '${b}', b: given }))).toEqual([wanted, ['a.typo', 'b']]);
  });

  it('handles YAML keys that have no value', async () => {
    const yaml = file(write('a.yaml', 'a:\n  x:\n  y:\n    max_size:\n    typo:\n'));
    expect(await read(z.record(z.string(), limits), yaml)).toEqual([{ y: { maxSize: 1 } }, ['a.x', 'a.y.typo']]);
  });
});

describe('strings in a union of objects', () => {
  const given = { S_A__PORT: '80', S_A__PIN: '1234', S_A__IS_ON: '1', S_A__HOSTS: 'x' };

  it('a string is coerced only where the schema expects another type', async () => {
    expect(await read(union, variables(given))).toEqual([{ port: 80, pin: '1234', isOn: true, hosts: ['x'] }, []]);
    await expect(read(union, variables({ ...given, S_A__PORT: 'many' }))).rejects.toThrow('a (environment)');
  });
});

describe('the keys of a record', () => {
  const tenants = z.record(z.string(), limits);
  const variable = variables({ S_A__BIG_CORP__MAX_SIZE: '5' });

  it('an environment variable matches a key from another source, regardless of source order', async () => {
    const written = defaults({ a: { 'big-corp': {} } });
    expect(await read(tenants, written, variable)).toEqual([{ 'big-corp': { maxSize: 5 } }, []]);
    expect(await read(tenants, variable, written)).toEqual([{ 'big-corp': { maxSize: 5 } }, []]);
  });

  it('an environment variable that matches two similar keys is rejected', async () => {
    const two = [defaults({ a: { 'big-corp': {} } }), defaults({ a: { big_corp: {} } })];
    expect(Object.keys((await read(tenants, ...two))[0] as object)).toEqual(['big-corp', 'big_corp']);
    await expect(read(tenants, ...two, variable)).rejects.toThrow('matches several names');
  });
});

it('a config coerces a `.catch` setting even if `z.preprocess` throws for 100 earlier settings', async () => {
  const names = z.array(z.preprocess((text: string) => text.trim(), z.string()));
  const a = { names: Array(100).fill(' x'), port: '9000' };
  const [value] = await read(z.object({ names, port: z.number().catch(80) }), defaults({ a }));
  expect(value).toMatchObject({ port: 9000 });
});

describe('a `.catch` fallback in the schema', () => {
  const group = z.object({ host: z.string(), port: z.number() }).catch({ host: 'h', port: 1 });
  const seconds = z.union([z.number(), z.string().transform((text) => Number(text) * 1000)]);

  it.each<[z.ZodType, unknown, unknown, string[]]>([
    [z.number().catch(80), '9000', 9000, []],
    [z.number().catch(80), '80', 80, []],
    [z.boolean().catch(false), '1', true, []],
    [z.array(z.string()).catch([]), 'x,y', ['x', 'y'], []],
    [z.number().optional().catch(undefined), '5', 5, []],
    [group, { host: 'db', port: '5' }, { host: 'db', port: 5 }, []],
    [
      z.object({ port: z.number().catch(80), name: z.preprocess((text: string) => text.trim(), z.string()) }),
      { port: '5', name: ' x' },
      { port: 5, name: 'x' },
      [],
    ],
    [z.number().catch(80), 'many', 80, ['a']],
    // The schema rejects the number coercion, which is tried first. The other coercions must still be tried.
    [
      z
        .object({ size: z.number().catch(1), isOn: z.boolean().catch(false), hosts: z.array(z.string()).catch([]) })
        .refine(({ size }) => size < 10),
      { size: '50', isOn: '1', hosts: 'x,y' },
      { size: 1, isOn: true, hosts: ['x', 'y'] },
      ['a.size'],
    ],
    [seconds, '5', 5000, []],
  ])('does not silently replace a string value (%#)', async (schema, a, value, ignored) => {
    expect(await read(schema, defaults({ a }))).toEqual([value, ignored]);
  });
});
