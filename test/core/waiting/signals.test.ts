import { expect, it, vi } from 'vitest';
import { checkSignal, onAbort } from '../../../src/core/waiting/index.ts';
import { linkAbortToBody, hasStreamingBody } from '../../../src/core/waiting/signals.ts';

it('onAbort runs every callback that is still registered, using one listener per signal', () => {
  const controller = new AbortController();
  const listening = vi.spyOn(controller.signal, 'addEventListener');
  const heard: number[] = [];
  const unwatch = Array.from({ length: 20 }, (_, i) => onAbort(controller.signal, () => heard.push(i)));
  for (const end of unwatch.slice(2)) end();
  controller.abort();
  expect(heard).toEqual([0, 1]);
  expect(listening).toHaveBeenCalledTimes(1);
});

it('an onAbort callback can unregister another callback during the abort', () => {
  const controller = new AbortController();
  const second = vi.fn();
  onAbort(controller.signal, () => end());
  const end = onAbort(controller.signal, second);
  controller.abort();
  expect(second).not.toHaveBeenCalled();
});

it('`onAbort` removes its listener when the last callback is unregistered', () => {
  const controller = new AbortController();
  const { signal } = controller;
  const [added, removed] = [vi.spyOn(signal, 'addEventListener'), vi.spyOn(signal, 'removeEventListener')];
  const first = onAbort(signal, () => {});
  const second = onAbort(signal, () => {});
  first();
  expect(removed).not.toHaveBeenCalled();
  second();
  expect(removed.mock.calls).toEqual([added.mock.calls[0]!.slice(0, 2)]);
  const heard = vi.fn();
  onAbort(signal, heard);
  second(); // unregistering twice is harmless
  controller.abort();
  expect(heard).toHaveBeenCalledTimes(1);
});

it('checkSignal accepts undefined, null and a signal that is not aborted', () => {
  const { signal } = new AbortController();
  expect([undefined, null, signal].map((each) => checkSignal(each))).toEqual([undefined, undefined, signal]);
});

it('checkSignal throws the reason of an aborted signal', () => {
  expect(() => checkSignal(AbortSignal.abort(new Error('enough')))).toThrow('enough');
});

it('linkAbortToBody aborts only a streaming result if the signal is already aborted', () => {
  const reasons = [new ReadableStream(), { id: 7 }].map((result): unknown => {
    const controller = new AbortController();
    linkAbortToBody(result, controller, AbortSignal.abort('gone'));
    return controller.signal.reason;
  });
  expect(reasons).toEqual(['gone', undefined]);
});

it('a stream reader counts as a streaming body, even in an array with plain values', () => {
  const reader = new ReadableStream().getReader();
  expect([reader, [200, reader], [200, null]].map(hasStreamingBody)).toEqual([true, true, false]);
});

it('`hasStreamingBody` does not run the getters of a result', () => {
  const get = vi.fn();
  hasStreamingBody(Object.defineProperty({}, 'body', { get, enumerable: true }));
  expect(get).not.toHaveBeenCalled();
});
