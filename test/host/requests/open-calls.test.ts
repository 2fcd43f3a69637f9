import { describe, expect, it } from 'vitest';
import { TimeoutError } from '../../../src/entries/core.ts';
import { VirtualClock } from '../../../src/entries/testing.ts';
import { type OpenCall, OpenCalls, openCall } from '../../../src/host/requests/open-calls.ts';
import { BusyLoopClock } from '../../core/busy-loop-clock.ts';
import { CountingClock } from '../driver/counting-clock.ts';

/** Numbered calls with a 100 ms timeout. Their results and errors are recorded in `ends`. */
class Calls {
  readonly clock = new VirtualClock();
  readonly counting = new CountingClock(this.clock);
  readonly open = new OpenCalls<number, OpenCall<string>>(this.counting, 'the call', 100);
  readonly ends = new Map<number, unknown>();

  make(key: number): void {
    const end = (value: unknown): void => void this.ends.set(key, value);
    this.open.add(key, { resolve: end, reject: end, deadline: this.open.deadline() });
  }
}

describe('OpenCalls', () => {
  it('times out a call at its deadline with an unknown outcome', () => {
    const calls = new Calls();
    calls.make(1);
    calls.clock.advance(99);
    expect(calls.ends.size).toBe(0);
    calls.clock.advance(1);
    const error = calls.ends.get(1) as TimeoutError;
    expect(error).toBeInstanceOf(TimeoutError);
    expect(error).toMatchObject({ outcome: 'unknown', message: 'the call had no answer within 100 ms' });
    expect(calls.open.size).toBe(0);
  });

  it('resolves drained() once every call is answered or timed out', async () => {
    const calls = new Calls();
    calls.make(1);
    calls.make(2);
    const done: string[] = [];
    for (const who of ['a', 'b']) void calls.open.drained().then(() => done.push(who));
    calls.open.take(1)?.resolve('answer');
    await calls.clock.run(99);
    expect(done).toEqual([]);
    await calls.clock.run(1);
    expect(done).toEqual(['a', 'b']);
  });

  it('does not time out a call whose reply arrived while the event loop was blocked', () => {
    const platform = new BusyLoopClock();
    const open = new OpenCalls<number, OpenCall<string>>(platform, 'the call', 100);
    const ends: unknown[] = [];
    open.add(1, {
      resolve: (value) => ends.push(value),
      reject: (error) => ends.push(error),
      deadline: open.deadline(),
    });
    platform.advance(500);
    platform.soon(() => open.take(1)?.resolve('in time'));
    platform.drain();
    expect(ends).toEqual(['in time']);
  });

  it('times out each call at its own deadline', () => {
    const calls = new Calls();
    for (const key of [1, 2, 3]) {
      calls.make(key);
      calls.clock.advance(30);
    }
    calls.clock.advance(10);
    expect([...calls.ends.keys()]).toEqual([1]);
    calls.clock.advance(30);
    expect([...calls.ends.keys()]).toEqual([1, 2]);
    calls.clock.advance(30);
    expect([...calls.ends.keys()]).toEqual([1, 2, 3]);
  });

  it('uses one timer for all calls', () => {
    const calls = new Calls();
    for (let key = 0; key < 50; key++) {
      calls.make(key);
      calls.clock.advance(1);
      expect(calls.counting.armed).toBe(1);
    }
    expect(calls.counting.total).toBe(1);
  });

  it('does not time out a call that take() removed', () => {
    const calls = new Calls();
    calls.make(1);
    calls.make(2);
    expect(calls.open.take(1)).toBeDefined();
    expect(calls.open.take(1)).toBeUndefined();
    calls.clock.advance(500);
    expect([...calls.ends.keys()]).toEqual([2]);
  });

  it('does not re-arm the timer when no call is pending', () => {
    const calls = new Calls();
    calls.make(1);
    calls.open.take(1);
    calls.clock.advance(100);
    expect(calls.counting.armed).toBe(0);
    calls.make(2);
    expect(calls.counting.armed).toBe(1);
  });

  it('rejects all calls, or only the calls that match a predicate', () => {
    const calls = new Calls();
    for (const key of [1, 2, 3, 4]) calls.make(key);
    calls.open.rejectAll('even', (key) => key % 2 === 0);
    expect([...calls.ends]).toEqual([
      [2, 'even'],
      [4, 'even'],
    ]);
    calls.open.rejectAll('rest');
    expect(calls.ends.get(1)).toBe('rest');
    expect(calls.open.size).toBe(0);
  });

  it('cancels the timer on close()', () => {
    const calls = new Calls();
    calls.make(1);
    calls.open.rejectAll('over');
    calls.open.close();
    expect(calls.counting.armed).toBe(0);
  });
});

describe('openCall', () => {
  it("resolves or rejects with the call's outcome", async () => {
    await expect(openCall<number>(0, undefined, (call) => call.resolve(5))).resolves.toBe(5);
    await expect(openCall<number>(0, undefined, (call) => call.reject(new Error('no')))).rejects.toThrow('no');
  });

  it('rejects if the start callback throws', async () => {
    const begin = (): void => {
      throw new Error('full');
    };
    await expect(openCall(0, undefined, begin)).rejects.toThrow('full');
    await expect(openCall(0, { signal: new AbortController().signal }, begin)).rejects.toThrow('full');
  });

  it('does not start the call if the signal is already aborted', async () => {
    let begun = false;
    const call = openCall(0, { signal: AbortSignal.abort(new Error('early')) }, () => (begun = true));
    await expect(call).rejects.toThrow('early');
    expect(begun).toBe(false);
  });

  it('rejects with the abort reason, and ignores a late reply', async () => {
    const controller = new AbortController();
    let open!: OpenCall<number>;
    const call = openCall<number>(0, { signal: controller.signal }, (begun) => (open = begun));
    controller.abort(new Error('changed my mind'));
    await expect(call).rejects.toThrow('changed my mind');
    open.resolve(5);
    open.reject(new Error('late'));
    await expect(call).rejects.toThrow('changed my mind');
  });

  const endings: readonly [string, (call: OpenCall<number>) => void][] = [
    ['resolves', (call) => call.resolve(1)],
    ['rejects', (call) => call.reject(new Error('no'))],
    [
      'does not even begin',
      () => {
        throw new Error('full');
      },
    ],
  ];

  it.each(endings)('removes its abort listener when the call %s', async (_, begin) => {
    const { signal } = new AbortController();
    let listeners = 0;
    const counted = Object.assign(Object.create(signal) as AbortSignal, {
      throwIfAborted: () => {},
      addEventListener: () => void listeners++,
      removeEventListener: () => void listeners--,
    });
    await openCall<number>(0, { signal: counted }, begin).catch(() => {});
    expect(listeners).toBe(0);
  });
});
