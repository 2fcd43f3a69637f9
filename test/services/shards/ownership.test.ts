import { describe, expect, it, vi } from 'vitest';
import { QuorateError } from '../../../src/core/errors.ts';
import { VirtualClock } from '../../../src/entries/testing.ts';
import { ShardOwnership } from '../../../src/services/shards/ownership.ts';

function hold(run: () => unknown = () => {}) {
  const session = new AbortController();
  const rules = { run, drainMs: 100, clock: new VirtualClock(), report: vi.fn(), failed: vi.fn() };
  const holding = new ShardOwnership(
    { shard: 1, key: 'k', token: 1n },
    { signal: session.signal, requireValid: () => {} } as never,
    rules,
  );
  return { ...rules, session, holding };
}

describe('ShardOwnership', () => {
  it('aborts both signals at once when its session is lost', () => {
    const { session, holding } = hold();
    session.abort('lost');
    expect([holding.owned.signal.reason, holding.owned.releasing.reason]).toEqual(['lost', 'lost']);
  });

  it('never calls `run` if released immediately, and is invalid afterwards', async () => {
    const { run, holding } = hold(vi.fn());
    holding.release();
    await holding.ended;
    expect(run).not.toHaveBeenCalled();
    expect(holding.owned.requireValid).toThrow();
  });

  it("marks a handler's `not-owner` error as outcome `unknown`, since the call has started", async () => {
    const refusal = new QuorateError('not-owner', 'elsewhere', { outcome: 'failed' });
    await expect(hold().holding.call(() => Promise.reject(refusal))).rejects.toMatchObject({ outcome: 'unknown' });
  });

  it.each([true, false])(
    'reports an error during release unless the release caused it (caused by release: %s)',
    async (isCause) => {
      const work = Promise.withResolvers<void>();
      const { holding, clock, report } = hold(() => work.promise);
      await clock.run(1);
      holding.release();
      work.reject(new Error('stopped', isCause ? { cause: holding.owned.releasing.reason } : {}));
      await holding.ended;
      expect(report).toHaveBeenCalledTimes(isCause ? 0 : 1);
    },
  );
});
