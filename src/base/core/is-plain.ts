/** Whether an object is plain: made by a literal or without a prototype, in any realm. O(1). */
export function isPlain(value: object): boolean {
  const prototype: unknown = Object.getPrototypeOf(value);
  return prototype === Object.prototype || prototype === null || Object.getPrototypeOf(prototype) === null;
}

/**
 * Whether a value contains no class instance, function or bigint, so that JSON represents all of it. The value must not
 * be circular.
 */
export function isDeeplyPlain(value: unknown): boolean {
  if (typeof value !== 'object' || value === null) return typeof value !== 'bigint' && typeof value !== 'function';
  return (Array.isArray(value) || isPlain(value)) && Object.values(value).every(isDeeplyPlain);
}
