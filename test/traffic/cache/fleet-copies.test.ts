import { describe, expect, it } from 'vitest';
import { owned, setUp } from './fleet-fixtures.js';

describe("a member's copy of another's key", () => {
  const key = owned('b');

  it('may be an empty value', async () => {
    const { source, a } = setUp();
    source.value = '';
    expect(await a.fetch(key)).toBe('');
  });

  it('is fetched with the signal of the caller', async () => {
    await expect(setUp().a.fetch(key, { signal: AbortSignal.abort(new Error('left')) })).rejects.toThrow('left');
  });

  it('says only for hotTtlMs that there is no value', async () => {
    const { clock, source, a } = setUp({ hotTtlMs: 30, ownerTimeoutMs: 70, notFoundTtlMs: 9000 });
    source.value = undefined;
    await a.fetch(key);
    await clock.run(101);
    await a.fetch(key);
    expect(a.status().hot).toMatchObject({ misses: 2, loads: 2 });
  });
});
