/**
 * How many finished commits are collected before the previous batch (generation) is evicted. The history thus retains
 * up to twice this many.
 */
const GENERATION_SIZE = 10_000;

/**
 * A bounded, two-generation map of the most recently finished commits, as plain data. It lets a node answer late or
 * repeated requests about them.
 *
 * @inline
 */
export interface CommitHistory<Value> {
  recent: Record<string, Value>;
  older: Record<string, Value>;
  count: number;
}

/** Creates an empty history. */
export const emptyHistory = <Value>(): CommitHistory<Value> => ({ recent: {}, older: {}, count: 0 });

/** Adds a transaction. When the recent generation is full, it replaces the older one. */
export function addToHistory<Value>(history: CommitHistory<Value>, transaction: string, value: Value): void {
  history.recent[transaction] = value;
  if (++history.count < GENERATION_SIZE) return;
  Object.assign(history, { recent: {}, older: history.recent, count: 0 });
}

/** The value of a transaction, or `undefined` if it is unknown or was evicted. */
export function findInHistory<Value>(
  history: CommitHistory<Value> | undefined,
  transaction: string,
): Value | undefined {
  return history?.recent[transaction] ?? history?.older[transaction];
}

/** All transactions with their values, the older generation first. */
export function historyEntries<Value>(history: CommitHistory<Value> = emptyHistory()): [string, Value][] {
  return [...Object.entries(history.older), ...Object.entries(history.recent)];
}

/** Whether a record has no keys. */
export function isEmpty(record: object): boolean {
  for (const _ in record) return false;
  return true;
}
