import { getEventListeners } from 'node:events';
import { describe, expect, it, vi } from 'vitest';
import {
  deferred,
  linkAbort,
  noteError,
  unlessAborted,
  waitAtMost,
  withLimit,
} from '../../../src/base/waiting/index.js';
import { processHolds } from '../../../src/base/waiting/process-hold.js';
import { systemClock } from '../../../src/entries/core.js';
import { VirtualClock } from '../../../src/tools/testing/virtual-clock.js';
import { busyClock } from '../../support/busy-clock.js';

const never = (): Promise<never> => new Promise(() => {});
const errorOf = (call: Promise<unknown>): Promise<unknown> => call.catch((error: unknown) => error);
const reason = new Error('given up');

describe('withLimit', () => {
  it('rejects at the limit though the action goes on, and aborts its signal with the same error', async () => {
    const clock = new VirtualClock();
    const action = vi.fn((_: AbortSignal) => never());
    const ended = errorOf(withLimit({ clock, timeoutMs: 100, what: 'the server' }, action));
    await clock.run(99);
    expect(action.mock.calls[0]![0].aborted).toBe(false);
    await clock.run(1);
    expect(await ended).toMatchObject({ code: 'timeout', outcome: 'unknown' });
    expect(action.mock.calls[0]![0].reason).toBe(await ended);
  });

  it('counts an answer that came while the process was busy', async () => {
    const [virtual, answer] = [new VirtualClock(), deferred<string>()];
    const clock = busyClock(virtual, () => answer.resolve('in time'));
    const ended = withLimit({ clock, timeoutMs: 100, what: 'the server' }, () => answer.promise);
    virtual.advance(100);
    expect(await ended).toBe('in time');
  });

  it('does not begin with a signal that has aborted', async () => {
    const action = vi.fn();
    const limit = { clock: systemClock, what: 'it', signal: AbortSignal.abort(reason) };
    await expect(withLimit(limit, action)).rejects.toBe(reason);
    expect(action).not.toHaveBeenCalled();
  });

  it.each([
    ['succeeds', () => 1],
    ['throws', () => JSON.parse('') as unknown],
    ['is given up', never],
  ])('holds the process until the action %s, and leaves no listener', async (_, action) => {
    const [holds, controller] = [processHolds(), new AbortController()];
    let during = 0;
    const limit = { clock: systemClock, what: 'it', signal: controller.signal };
    const ended = errorOf(withLimit(limit, () => ((during = processHolds()), action())));
    if (action === never) controller.abort(reason);
    await ended;
    expect([during, processHolds()]).toEqual([holds + 1, holds]);
    expect(getEventListeners(controller.signal, 'abort')).toEqual([]);
  });

  it('lets the process end if told so', async () => {
    const limit = { clock: systemClock, what: 'it', letsProcessEnd: true };
    expect(processHolds()).toBe(await withLimit(limit, processHolds));
  });

  it('with awaitsAction, holds the process while the action cleans up, and gives its result', async () => {
    const [holds, controller, cleaned] = [processHolds(), new AbortController(), deferred<string>()];
    const limit = { clock: systemClock, what: 'it', signal: controller.signal, awaitsAction: true };
    const ended = withLimit(limit, () => cleaned.promise);
    controller.abort(reason);
    expect(processHolds()).toBe(holds + 1);
    cleaned.resolve('clean');
    expect(await ended).toBe('clean');
  });

  describe('names in its timeout', () => {
    const refused = new Error('refused');
    async function timeoutAfter(action: (signal: AbortSignal, clock: VirtualClock) => unknown): Promise<unknown> {
      const clock = new VirtualClock();
      const limit = { clock, timeoutMs: 100, what: 'the lock', outcome: 'failed' } as const;
      const ended = errorOf(withLimit(limit, async (signal) => (await action(signal, clock), never())));
      await clock.run(100);
      return ended;
    }

    it('the last error', async () => {
      expect(await timeoutAfter((signal) => noteError(signal, refused))).toMatchObject({
        message: 'the lock had no answer within 100 ms; the last error was: refused',
        cause: refused,
        outcome: 'failed',
      });
    });

    it('no error that a success followed', async () => {
      const error = await timeoutAfter((signal) => (noteError(signal, refused), noteError(signal)));
      expect(error).not.toHaveProperty('cause');
    });

    it('an error within a linked signal', async () => {
      const part = new AbortController();
      const error = await timeoutAfter((signal) => (linkAbort(part, [signal]), noteError(part.signal, refused)));
      expect(error).toHaveProperty('cause', refused);
    });

    it('an error within an inner limit', async () => {
      const error = await timeoutAfter((signal, clock) =>
        withLimit({ clock, signal, what: 'inner' }, (inner) => noteError(inner, refused)),
      );
      expect(error).toHaveProperty('cause', refused);
    });
  });
});

describe('waitAtMost', () => {
  it('gives the value, or undefined when the time is up', async () => {
    const clock = new VirtualClock();
    const both = [Promise.resolve(1), never()].map((promise) => waitAtMost({ clock, timeoutMs: 5 }, promise));
    await clock.run(5);
    expect(await Promise.all(both)).toEqual([1, undefined]);
  });

  it('lets the process end after the promise has failed', async () => {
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

  it('rejects when the signal has aborted before, and handles a later failure of the promise', async () => {
    const [signal, late] = [AbortSignal.abort(reason), deferred()];
    await expect(wait(late.promise, signal)).rejects.toBe(reason);
    late.reject(new Error('unhandled'));
    expect(getEventListeners(signal, 'abort')).toEqual([]);
  });

  it('leaves no listener', async () => {
    const { signal } = new AbortController();
    await wait(Promise.resolve(), signal);
    expect(getEventListeners(signal, 'abort')).toEqual([]);
  });
});

it('leaves no rejection unhandled when an action aborts its own limit, and throws at once', async () => {
  const controller = new AbortController();
  const action = (): never => {
    controller.abort(new Error('lost'));
    throw new Error('later');
  };
  const limit = { clock: new VirtualClock(), signal: controller.signal, what: 'it' };
  await expect(withLimit(limit, action)).rejects.toThrow('lost');
});
