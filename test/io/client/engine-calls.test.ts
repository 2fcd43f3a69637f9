import { describe, expect, it } from 'vitest';
import { VirtualClock } from '../../../src/entries/testing.js';
import { asUpkeep, EngineCalls, isUpkeep } from '../../../src/io/client/engine-calls.js';

const never = (): Promise<never> => new Promise(() => {});

describe('calls of an engine', () => {
  const start = () => {
    const clock = new VirtualClock();
    return { clock, calls: new EngineCalls({ engine: 'etcd', clock, timeoutMs: 100 }) };
  };

  it('end with their answers', async () => {
    expect(await start().calls.run(undefined, async () => 5)).toBe(5);
  });

  it('have an unknown outcome when there is no answer in time', async () => {
    const { clock, calls } = start();
    const call = calls.run(undefined, never);
    const ended = expect(call).rejects.toMatchObject({ code: 'timeout', outcome: 'unknown' });
    await clock.run(100);
    await ended;
  });

  it('end by their signals, which reach what carries them out', async () => {
    const controller = new AbortController();
    const reason = new Error('enough');
    let passed: AbortSignal | null = null;
    const call = start().calls.run(controller.signal, (signal) => ((passed = signal), never()));
    controller.abort(reason);
    await expect(call).rejects.toBe(reason);
    expect(passed!.reason).toBe(reason);
  });

  it('pass on whether they are renewals', async () => {
    const { calls } = start();
    const signals = [undefined, asUpkeep(new AbortController().signal), new AbortController().signal];
    const marks = signals.map((given) => calls.run(given, async (signal) => isUpkeep(signal)));
    expect(await Promise.all(marks)).toEqual([false, true, false]);
  });

  it('end when the engine closes, and none begins afterwards', async () => {
    const { calls } = start();
    const call = calls.run(undefined, never);
    calls.close();
    await expect(call).rejects.toMatchObject({ code: 'closed' });
    await expect(calls.run(undefined, async () => 5)).rejects.toMatchObject({ code: 'closed' });
  });
});
