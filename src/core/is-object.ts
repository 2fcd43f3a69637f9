/** Whether a value is an object, and not `null` or a function. */
export const isObject = (value: unknown): value is object => typeof value === 'object' && value !== null;
