import { z } from 'zod';
import { openConfig, type ConfigSource } from '../../../src/entries/config.ts';

/** Opens a config, and returns the value of setting `a` and the names of the ignored settings. */
export async function read(a: z.ZodType, ...sources: ConfigSource[]): Promise<[unknown, string[]]> {
  await using config = await openConfig({ schema: z.object({ a }), sources });
  return [config.value.a, config.status().ignored.map((name) => name.split(' ')[0]!)];
}

const server = z.object({ port: z.number(), pin: z.string(), isOn: z.boolean(), hosts: z.array(z.string()) });

export const union = z.union([z.object({ url: z.string() }), server]);
