import { expect, it } from 'vitest';
import { z } from 'zod';
import { openConfig, type ConfigSource } from 'quorate/config';
import { environment } from 'quorate/config/node';

async function read(section: z.ZodType, written: object, variables: Record<string, string> = {}): Promise<unknown> {
  const file: ConfigSource = { name: 'settings.json', read: () => ({ values: { section: written } as never }) };
  const sources = [file, environment({ prefix: 'S_', variables })];
  await using config = await openConfig({ schema: z.object({ section: section.optional() }), sources });
  return config.value.section;
}

it('a section with an empty list stays when an empty variable names another of its settings', async () => {
  const firewall = z.object({ allow: z.array(z.string()), port: z.number().default(1) });
  expect(await read(firewall, { allow: [] }, { S_SECTION__PORT: '' })).toEqual({ allow: [], port: 1 });
});

it.each([
  ['an empty list', z.object({ allow: z.array(z.string()).min(1) }), { allow: [] }],
  ['an empty secret', z.object({ token: z.string().min(16) }), { token: '${TOKEN}' }],
  ['an empty group', z.object({ cert: z.string(), options: z.object({}) }), { options: {} }],
])('an invalid section that a file has written with %s is rejected, not left out', async (_, schema, written) => {
  await expect(read(schema, written, { TOKEN: '' })).rejects.toThrow('the settings are refused');
});
