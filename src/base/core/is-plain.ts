/** Whether an object is a plain one, of this realm or another: made by a literal, or without a prototype. O(1). */
export function isPlain(value: object): boolean {
  const prototype: unknown = Object.getPrototypeOf(value);
  return prototype === Object.prototype || prototype === null || Object.getPrototypeOf(prototype) === null;
}
