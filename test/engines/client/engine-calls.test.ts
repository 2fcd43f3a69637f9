import { describe, expect, it } from 'vitest';
import { markAsMaintenance, EngineCalls, isMaintenance } from '../../../src/engines/client/engine-calls.ts';
import { VirtualClock } from '../../../src/entries/testing.ts';

const never = (): Promise<never> => new Promise(() => {});

describe('EngineCalls', () => {
  const start = () => {
    const clock = new VirtualClock();
    return { clock, calls: new EngineCalls({ engine: 'etcd', clock, timeoutMs: 100 }) };
  };

  it('resolves with the result of the call', async () => {
    expect(await start().calls.run(undefined, async () => 5)).toBe(5);
  });

  it('rejects with an unknown outcome when a call times out', async () => {
    const { clock, calls } = start();
    const call = calls.run(undefined, never);
    const ended = expect(call).rejects.toMatchObject({ code: 'timeout', outcome: 'unknown' });
    await clock.run(100);
    await ended;
  });

  it('rejects with the abort reason, and propagates the abort to the running call', async () => {
    const controller = new AbortController();
    const reason = new Error('enough');
    let passed: AbortSignal | null = null;
    const call = start().calls.run(controller.signal, (signal) => ((passed = signal), never()));
    controller.abort(reason);
    await expect(call).rejects.toBe(reason);
    expect(passed!.reason).toBe(reason);
  });

  it("copies the `isMaintenance` flag from the caller's signal to the call's signal", async () => {
    const { calls } = start();
    const signals = [undefined, markAsMaintenance(new AbortController().signal), new AbortController().signal];
    const marks = signals.map((given) => calls.run(given, async (signal) => isMaintenance(signal)));
    expect(await Promise.all(marks)).toEqual([false, true, false]);
  });

  it('rejects pending and new calls after close()', async () => {
    const { calls } = start();
    const call = calls.run(undefined, never);
    calls.close();
    await expect(call).rejects.toMatchObject({ code: 'closed' });
    await expect(calls.run(undefined, async () => 5)).rejects.toMatchObject({ code: 'closed' });
  });
});
