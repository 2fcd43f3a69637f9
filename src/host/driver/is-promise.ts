/** Whether a value is a promise, also one of another library or realm, which `instanceof` does not recognise. */
export function isPromise(value: unknown): value is PromiseLike<unknown> {
  return typeof value === 'object' && value !== null && 'then' in value && typeof value.then === 'function';
}
