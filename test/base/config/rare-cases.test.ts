import { expect, it } from 'vitest';
import { z } from 'zod';
import { defaults, openConfig, type ConfigValues } from '../../../src/entries/config.js';
import { environment, file, flags } from '../../../src/entries/config/node.js';
import { ChangingSource } from './changing-source.js';

const anything = z.record(z.string(), z.unknown());

/** The settings after their source has changed. */
async function changed(before: ConfigValues, after: ConfigValues): Promise<unknown> {
  const source = new ChangingSource(before);
  await using config = await openConfig({ schema: anything, sources: [source] });
  source.said = after;
  return await config.reload();
}

it('a list that grows at its end is a change', async () => {
  expect(await changed({ hosts: ['a'] }, { hosts: ['a', 'b'] })).toEqual({ hosts: ['a', 'b'] });
});

it('a setting that is added is a change', async () => {
  expect(await changed({ a: 1 }, { a: 1, b: 2 })).toEqual({ a: 1, b: 2 });
});

it('hundreds of references side by side are no row of references', async () => {
  await using config = await openConfig({ schema: anything, sources: [defaults({ a: 'x', b: '${a}'.repeat(200) })] });
  expect(config.value.b).toBe('x'.repeat(200));
});

it('a long value that a schema quotes twice is left out both times', async () => {
  const schema = z.object({
    key: z
      .string()
      .superRefine((text, context) => context.addIssue({ code: 'custom', message: `${text} is bad: ${text}` })),
  });
  await expect(openConfig({ schema, sources: [defaults({ key: 'a-long-and-secret-value' })] })).rejects.toThrow(
    /… is bad: …$/,
  );
});

it('a flag that is given three times has all three values', async () => {
  await using config = await openConfig({ schema: anything, sources: [flags(['--host=a', '--host=b', '--host=c'])] });
  expect(config.value).toEqual({ host: ['a', 'b', 'c'] });
});

it('an optional file that is there and broken is refused', async () => {
  const sources = [file(new URL(import.meta.url), { optional: true, format: 'json' })]; // this test is no JSON
  await expect(openConfig({ schema: anything, sources })).rejects.toMatchObject({ code: 'invalid-config' });
});

it('an unclosed reference in an environment variable is literal', async () => {
  const sources = [environment({ prefix: 'SHOP_', variables: { SHOP_PASSWORD: 'a${b' } })];
  await using config = await openConfig({ schema: anything, sources });
  expect(config.value.password).toBe('a${b');
});

it('a variable with one _ between nested names gets a warning', async () => {
  const logged: string[] = [];
  await using _ = await openConfig({
    schema: z.object({ database: z.object({ host: z.string() }).default({ host: 'local' }) }),
    sources: [environment({ prefix: 'SHOP_', variables: { SHOP_DATABASE_HOST: 'db' } })],
    log: (_level, message) => logged.push(message),
  });
  expect(logged).toEqual([expect.stringContaining('did you mean database.host?')]);
});
