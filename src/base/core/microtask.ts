import { callListeners } from './call-listener.js';

/** Like `queueMicrotask`, which Jest's fake timers replace with a function that waits for the test to advance time. */
export function inMicrotask(callback: () => void): void {
  void Promise.resolve(callback).then(callListeners);
}
