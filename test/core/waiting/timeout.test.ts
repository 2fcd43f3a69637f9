import { getEventListeners } from 'node:events';
import { describe, expect, it, vi } from 'vitest';
import { linkAbort, recordLastError, unlessAborted, waitAtMost, withTimeout } from '../../../src/core/waiting/index.ts';
import { processHolds } from '../../../src/core/waiting/process-hold.ts';
import { systemClock } from '../../../src/entries/core.ts';
import { VirtualClock } from '../../../src/tools/testing/virtual-clock.ts';
import { busyClock } from '../../support/busy-clock.ts';

const never = (): Promise<never> => new Promise(() => {});
const errorOf = (call: Promise<unknown>): Promise<unknown> => call.catch((error: unknown) => error);
const reason = new Error('given up');

describe('withTimeout', () => {
  it('rejects at the timeout without awaiting the action, and aborts it with the same error', async () => {
    const clock = new VirtualClock();
    const action = vi.fn((_: AbortSignal) => never());
    const ended = errorOf(withTimeout({ clock, timeoutMs: 100, what: 'the server' }, action));
    await clock.run(99);
    expect(action.mock.calls[0]![0].aborted).toBe(false);
    await clock.run(1);
    expect(await ended).toMatchObject({ code: 'timeout', outcome: 'unknown' });
    expect(action.mock.calls[0]![0].reason).toBe(await ended);
  });

  it('accepts a result that arrived while the event loop was blocked', async () => {
    const [virtual, answer] = [new VirtualClock(), Promise.withResolvers<string>()];
    const clock = busyClock(virtual, () => answer.resolve('in time'));
    const ended = withTimeout({ clock, timeoutMs: 100, what: 'the server' }, () => answer.promise);
    virtual.advance(100);
    expect(await ended).toBe('in time');
  });

  it('does not start the action if the signal is already aborted', async () => {
    const action = vi.fn();
    const limit = { clock: systemClock, what: 'it', signal: AbortSignal.abort(reason) };
    await expect(withTimeout(limit, action)).rejects.toBe(reason);
    expect(action).not.toHaveBeenCalled();
  });

  it.each([
    ['succeeds', () => 1],
    ['throws', () => JSON.parse('') as unknown],
    ['is aborted', never],
  ])('keeps the process alive until the action %s, and leaves no listener', async (_, action) => {
    const [holds, controller] = [processHolds(), new AbortController()];
    let during = 0;
    const limit = { clock: systemClock, what: 'it', signal: controller.signal };
    const ended = errorOf(withTimeout(limit, () => ((during = processHolds()), action())));
    if (action === never) controller.abort(reason);
    await ended;
    expect([during, processHolds()]).toEqual([holds + 1, holds]);
    expect(getEventListeners(controller.signal, 'abort')).toEqual([]);
  });

  it('does not keep the process alive with `letsProcessExit`', async () => {
    const limit = { clock: systemClock, what: 'it', letsProcessExit: true };
    expect(processHolds()).toBe(await withTimeout(limit, processHolds));
  });

  it('with `awaitsAction`, waits for an aborted action to clean up, and returns its result', async () => {
    const [holds, controller, cleaned] = [processHolds(), new AbortController(), Promise.withResolvers<string>()];
    const limit = { clock: systemClock, what: 'it', signal: controller.signal, awaitsAction: true };
    const ended = withTimeout(limit, () => cleaned.promise);
    controller.abort(reason);
    expect(processHolds()).toBe(holds + 1);
    cleaned.resolve('clean');
    expect(await ended).toBe('clean');
  });

  describe('the timeout error', () => {
    const refused = new Error('refused');
    async function timeoutAfter(action: (signal: AbortSignal, clock: VirtualClock) => unknown): Promise<unknown> {
      const clock = new VirtualClock();
      const limit = { clock, timeoutMs: 100, what: 'the lock', outcome: 'failed' } as const;
      const ended = errorOf(withTimeout(limit, async (signal) => (await action(signal, clock), never())));
      await clock.run(100);
      return ended;
    }

    it('has the last recorded error as its cause', async () => {
      expect(await timeoutAfter((signal) => recordLastError(signal, refused))).toMatchObject({
        message: 'the lock had no answer within 100 ms; the last error was: refused',
        cause: refused,
        outcome: 'failed',
      });
    });

    it('has no cause if a success followed the last error', async () => {
      const error = await timeoutAfter((signal) => (recordLastError(signal, refused), recordLastError(signal)));
      expect(error).not.toHaveProperty('cause');
    });

    it('includes an error recorded on a linked signal', async () => {
      const part = new AbortController();
      const error = await timeoutAfter((signal) => (linkAbort(part, [signal]), recordLastError(part.signal, refused)));
      expect(error).toHaveProperty('cause', refused);
    });

    it('includes an error recorded in a nested withTimeout', async () => {
      const error = await timeoutAfter((signal, clock) =>
        withTimeout({ clock, signal, what: 'inner' }, (inner) => recordLastError(inner, refused)),
      );
      expect(error).toHaveProperty('cause', refused);
    });
  });
});

describe('waitAtMost', () => {
  it('resolves with the value, or with undefined on timeout', async () => {
    const clock = new VirtualClock();
    const both = [Promise.resolve(1), never()].map((promise) => waitAtMost({ clock, timeoutMs: 5 }, promise));
    await clock.run(5);
    expect(await Promise.all(both)).toEqual([1, undefined]);
  });

  it('stops keeping the process alive after the promise rejects', async () => {
    const holds = processHolds();
    await expect(waitAtMost({ clock: systemClock }, Promise.reject(reason))).rejects.toBe(reason);
    expect(processHolds()).toBe(holds);
  });
});

describe.each([
  ['unlessAborted', (promise: Promise<unknown>, signal: AbortSignal) => unlessAborted(promise, signal)],
  [
    'waitAtMost',
    (promise: Promise<unknown>, signal: AbortSignal) => waitAtMost({ clock: systemClock, signal }, promise),
  ],
])('%s', (_, wait) => {
  it('rejects when the signal aborts', async () => {
    const controller = new AbortController();
    const ended = wait(never(), controller.signal);
    controller.abort(reason);
    await expect(ended).rejects.toBe(reason);
  });

  it('rejects if the signal is already aborted, and handles a later rejection of the promise', async () => {
    const [signal, late] = [AbortSignal.abort(reason), Promise.withResolvers<void>()];
    await expect(wait(late.promise, signal)).rejects.toBe(reason);
    late.reject(new Error('unhandled'));
    expect(getEventListeners(signal, 'abort')).toEqual([]);
  });

  it('removes its abort listener when the promise resolves', async () => {
    const { signal } = new AbortController();
    await wait(Promise.resolve(), signal);
    expect(getEventListeners(signal, 'abort')).toEqual([]);
  });
});

it('withTimeout leaves no unhandled rejection when the action aborts and then throws synchronously', async () => {
  const controller = new AbortController();
  const action = (): never => {
    controller.abort(new Error('lost'));
    throw new Error('later');
  };
  const limit = { clock: new VirtualClock(), signal: controller.signal, what: 'it' };
  await expect(withTimeout(limit, action)).rejects.toThrow('lost');
});
