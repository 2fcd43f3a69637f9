import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { z } from 'zod';
import { defaults, openConfig, type ConfigSource } from '../../../src/entries/config.ts';
import { flags } from '../../../src/entries/config/node.ts';
import { createReplacer } from '../../../src/services/config/tree.ts';

const group = <Value>(count: number, nameOf: (at: number) => string, value: Value): Record<string, Value> =>
  Object.fromEntries(Array.from({ length: count }, (_, at) => [nameOf(at), value]));

/** Counts the object keys that are enumerated while loading `count` settings, as a measure of work. */
async function countEnumeratedKeys(count: number, sourceOf: (count: number) => ConfigSource): Promise<number> {
  const schema = z.object(group(count, (at) => `maxSize${at}`, z.number().default(1)));
  const spies = [vi.spyOn(Object, 'keys'), vi.spyOn(Object, 'entries'), vi.spyOn(Array, 'from')];
  onTestFinished(() => void vi.restoreAllMocks());
  await openConfig({ schema, sources: [sourceOf(count)] });
  const lists = spies.flatMap((spy) => spy.mock.results.map(({ value }) => value as unknown[]));
  vi.restoreAllMocks();
  return lists.reduce((sum, { length }) => sum + length, 0);
}

describe('scaling with the number of settings', () => {
  it.each<[string, (count: number) => ConfigSource]>([
    ['with a different spelling', (count) => defaults(group(count, (at) => `max_size_${at}`, '5'))],
    ['that refer to missing settings', (count) => defaults(group(count, (at) => `maxSize${at}`, '${other:5}'))],
    ['given as flags', (count) => flags(Object.keys(group(count, (at) => `--maxSize${at}=5`, null)))],
  ])('loads settings %s in linear time', async (_, sourceOf) => {
    expect(await countEnumeratedKeys(200, sourceOf)).toBeLessThan(12 * (await countEnumeratedKeys(20, sourceOf)));
  });

  it('bounds the number of validation passes when `z.preprocess` throws for many settings', async () => {
    const checksOf = async (count: number): Promise<number> => {
      let checks = 0;
      const trimmed = z.preprocess((text: string) => text.trim(), z.string());
      const schema = z.preprocess((all) => (checks++, all), z.record(z.string(), trimmed));
      await openConfig({ schema, sources: [defaults(group(count, (at) => `name${at}`, ' x'))] });
      return checks;
    };
    expect(await checksOf(400)).toBeLessThan(1.1 * (await checksOf(120)));
  });

  it('`createReplacer` copies its input only once for several replacements', () => {
    const given = Object.freeze({ all: Object.freeze({ a: '1', b: Object.freeze(['2']) }) });
    const replaceAt = createReplacer();
    const first = replaceAt(given, ['all', 'a'], 1);
    expect(replaceAt(first, ['all', 'b', '0'], 2)).toBe(first);
    expect(first).toEqual({ all: { a: 1, b: [2] } });
  });
});
