import { describe, expect, it } from 'vitest';
import { defaults } from '../../../src/entries/config.js';
import { read, union } from './names-fixtures.js';

describe('texts in a union of groups', () => {
  it('are tried in a limited number of ways', async () => {
    const texts = Array.from({ length: 50 }, () => '1');
    await expect(read(union, defaults({ a: { texts } }))).rejects.toThrow('a (defaults)');
  });
});
