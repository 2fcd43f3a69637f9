import { expect, it } from 'vitest';
import { z } from 'zod';
import { defaults } from '../../../src/entries/config.ts';
import { read } from './names-fixtures.ts';

const valueOf = async (...args: Parameters<typeof read>) => (await read(...args))[0];

it('an empty string counts as not set in an object inside a list', async () => {
  const pools = z.array(z.object({ name: z.string(), size: z.number().default(1) }));
  expect(await valueOf(pools, defaults({ a: [{ name: 'x', size: '' }] }))).toEqual([{ name: 'x', size: 1 }]);
});

it('an empty string in a group counts as not set for `z.coerce.bigint`', async () => {
  const group = z.object({ limit: z.coerce.bigint().default(5n) });
  expect(await valueOf(group, defaults({ a: { limit: '' } }))).toEqual({ limit: 5n });
});

it('groups that are side by side do not count towards the nesting limit', async () => {
  const a = Array.from({ length: 200 }, (_, port) => ({ port }));
  expect(await valueOf(z.array(z.object({ port: z.number() })), defaults({ a }))).toEqual(a);
});

it('a reference to a group that is already expanded is rejected if it nests too deeply', async () => {
  const nest = (value: unknown, levels: number): unknown => (levels === 0 ? value : { in: nest(value, levels - 1) });
  const a = { first: nest(1, 60), second: '${a.first}', third: nest('${a.first}', 60) };
  await expect(valueOf(z.unknown(), defaults({ a }))).rejects.toThrow('more than 100 levels');
});
