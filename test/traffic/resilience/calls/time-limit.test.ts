import { describe, expect, it } from 'vitest';
import { TimeoutError } from 'quorate/core';
import { TimeLimit } from 'quorate/resilience';
import { VirtualClock } from 'quorate/testing';

describe('TimeLimit', () => {
  const clock = new VirtualClock();
  const limit = new TimeLimit({ timeoutMs: 100, clock });
  const take = (ms: number) => (): Promise<number> =>
    new Promise<number>((resolve) => void clock.after(ms, () => resolve(ms)));

  it("rejects with a TimeoutError and aborts the task's signal after `timeoutMs`", async () => {
    let reason: unknown;
    const slow = limit.run((signal) => {
      signal!.addEventListener('abort', () => void (reason = signal!.reason));
      return take(101)();
    });
    const quick = limit.run(take(99));
    const result = slow.catch((error: unknown) => error);
    await clock.run(100);
    expect(await quick).toBe(99);
    expect(await result).toBeInstanceOf(TimeoutError);
    expect(await result).toMatchObject({ outcome: 'unknown', message: 'the call had no answer within 100 ms' });
    expect(reason).toBe(await result);
    expect(limit.status()).toEqual({ inFlight: 0, timedOut: 1 });
  });

  it('rejects when the caller aborts, even if the task ignores its signal', async () => {
    const controller = new AbortController();
    const call = limit.run(() => new Promise(() => {}), { signal: controller.signal });
    controller.abort(new Error('enough'));
    await expect(call).rejects.toThrow('enough');
    await expect(limit.run(take(1), { signal: controller.signal })).rejects.toThrow('enough');
  });

  it('propagates a synchronous error from the task', async () => {
    const task = (): never => {
      throw new Error('no');
    };
    await expect(limit.run(task)).rejects.toThrow('no');
    expect(limit.status().inFlight).toBe(0);
  });

  it('rejects invalid options', () => {
    expect(() => new TimeLimit({ timeoutMs: 0 })).toThrow('timeoutMs is 0');
  });
});
