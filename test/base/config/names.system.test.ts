import { describe, expect, it } from 'vitest';
import { defaults } from '../../../src/entries/config.js';
import { read, union } from './names-fixtures.js';

describe('strings in a union of objects', () => {
  it('coercion gives up after a bounded number of combinations', async () => {
    const texts = Array.from({ length: 50 }, () => '1');
    await expect(read(union, defaults({ a: { texts } }))).rejects.toThrow('a (defaults)');
  });
});
