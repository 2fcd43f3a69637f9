import { describe, expect, it } from 'vitest';
import { defaults } from '../../../src/entries/config.ts';
import { read, union } from './names-fixtures.ts';

describe('strings in a union of objects', () => {
  it('coercion gives up after a bounded number of combinations', async () => {
    const texts = Array.from({ length: 50 }, () => '1');
    await expect(read(union, defaults({ a: { texts } }))).rejects.toThrow('a (defaults)');
  });
});
