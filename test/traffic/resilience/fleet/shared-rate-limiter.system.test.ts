import { describe, expect, it } from 'vitest';
import { hangingLimiter } from './shared-rate-limiter-fixtures.ts';

describe('a limiter on a database that hangs', () => {
  it.each([
    ['keys', (i: number): [string, number] => [`${i}`, 1]],
    ['charges of one key', (i: number): [string, number] => ['a', i]],
  ])('queues up to 10,000 %s behind its single in-flight request', async (_, callOf) => {
    const { clock, pool, limiter } = hangingLimiter();
    for (let i = 0; i < 10_250; i++) void limiter.refund(...callOf(i));
    await expect(limiter.allow('one more')).rejects.toMatchObject({ code: 'overloaded' });
    expect(pool.taken).toBe(1);
    await clock.run(2000);
  });
});
