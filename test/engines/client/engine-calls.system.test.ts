import { describe, expect, it } from 'vitest';
import { EngineCalls } from '../../../src/engines/client/engine-calls.ts';
import { VirtualClock } from '../../../src/entries/testing.ts';

const never = (): Promise<never> => new Promise(() => {});

describe('EngineCalls', () => {
  const start = () => {
    const clock = new VirtualClock();
    return { clock, calls: new EngineCalls({ engine: 'etcd', clock, timeoutMs: 100 }) };
  };

  it('rejects with `overloaded` when 10,000 calls are in flight', async () => {
    const { calls } = start();
    const open = Array.from({ length: 10_000 }, () => calls.run(undefined, never).catch(() => {}));
    await expect(calls.run(undefined, never)).rejects.toMatchObject({ code: 'overloaded', outcome: 'failed' });
    calls.close();
    await Promise.all(open);
  });
});
