/**
 * Tells whether a long-running function awaits the calling code, from V8's async stack trace. `AsyncLocalStorage` gives
 * a similar answer, but before Node.js 24 it slows every promise of the process while it is in use.
 */

let frameCount = 0;

/** Returns a name for {@link runInFrame} that is not part of any other. */
export function newFrameName(): string {
  return `quorateFrame${++frameCount}_`;
}

/** Runs a function below a stack frame with this name. */
export function runInFrame<Result>(name: string, action: () => Result | Promise<Result>): Promise<Result> {
  return Object.defineProperty(async () => await action(), 'name', { value: name })();
}

/** The frames that have called the current code or await it. */
export function currentFrames(): string {
  const limit: unknown = Reflect.get(Error, 'stackTraceLimit');
  Reflect.set(Error, 'stackTraceLimit', Infinity);
  const error = new Error();
  Reflect.set(Error, 'stackTraceLimit', limit);
  return String(error.stack);
}
