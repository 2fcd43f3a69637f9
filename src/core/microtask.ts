import { callListeners } from './call-listener.ts';

/**
 * Runs a callback in a microtask. It avoids `queueMicrotask`, because Jest's fake timers replace that function and
 * would delay the callback until the test advances time.
 */
export function inMicrotask(callback: () => void): void {
  void Promise.resolve(callback).then(callListeners);
}
