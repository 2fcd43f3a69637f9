/** The size of one generation. A node retains between one and two generations of finished commits. */
const GENERATION = 10_000;

/**
 * A bounded, two-generation map of the most recently finished commits, as plain data.
 *
 * @inline
 */
export interface Remembered<Value> {
  recent: Record<string, Value>;
  older: Record<string, Value>;
  count: number;
}

/** Creates an empty history. */
export const nothingRemembered = <Value>(): Remembered<Value> => ({ recent: {}, older: {}, count: 0 });

/** Adds a transaction. When the recent generation is full, it replaces the older one. */
export function remember<Value>(remembered: Remembered<Value>, transaction: string, value: Value): void {
  remembered.recent[transaction] = value;
  if (++remembered.count < GENERATION) return;
  Object.assign(remembered, { recent: {}, older: remembered.recent, count: 0 });
}

/** The value of a transaction, or `undefined` if it is unknown or was evicted. */
export function recall<Value>(remembered: Remembered<Value> | undefined, transaction: string): Value | undefined {
  return remembered?.recent[transaction] ?? remembered?.older[transaction];
}

/** All transactions with their values, the older generation first. */
export function recallAll<Value>(remembered: Remembered<Value> = nothingRemembered()): [string, Value][] {
  return [...Object.entries(remembered.older), ...Object.entries(remembered.recent)];
}
