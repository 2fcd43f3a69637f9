import type { NodeId } from '../../../src/entries/core.ts';

/** An operation on a register, and its result once it is known. */
export interface RegisterOperation {
  /** The value written; `null` for a read. */
  readonly write: string | null;
  /** The value that a read returned; `null` until then and for writes. */
  readonly read: string | null;
  /** For each other client, how many of its operations had returned when this one was called; 0 is left out. */
  readonly after: Readonly<Record<NodeId, number>>;
}

/** The history of a register for linearizability checks, as plain data that compares equal for equivalent histories. */
export interface RegisterHistory {
  /** Operations that returned, by client, in the order in which it called them. */
  readonly returned: Readonly<Record<NodeId, readonly RegisterOperation[]>>;
  /** Operations that were called and have not returned, by client. */
  readonly open: Readonly<Record<NodeId, RegisterOperation>>;
}

/** The empty history. */
export const NO_HISTORY: RegisterHistory = { returned: {}, open: {} };

/** Records a client's call: a write of the value, or a read if it is `null`. */
export function recordCall(history: RegisterHistory, client: NodeId, write: string | null): RegisterHistory {
  const after: Record<NodeId, number> = {};
  for (const [other, operations] of Object.entries(history.returned)) {
    if (other !== client && operations.length > 0) after[other] = operations.length;
  }
  const returned = { ...history.returned, [client]: history.returned[client] ?? [] };
  return { returned, open: { ...history.open, [client]: { write, read: null, after } } };
}

/** Records the return of a client's pending operation, with the value read, or `null` for a write. */
export function recordReturn(history: RegisterHistory, client: NodeId, read: string | null): RegisterHistory {
  const { [client]: operation, ...open } = history.open;
  if (operation === undefined) throw new Error(`${client} has called nothing`);
  return { returned: { ...history.returned, [client]: [...history.returned[client]!, { ...operation, read }] }, open };
}

/**
 * Whether the completed operations can be ordered so that each takes effect between its call and its return. Pending
 * operations may or may not have taken effect. Tries every order, so it suits only a handful of operations.
 */
export function isLinearizable(history: RegisterHistory, initial: string): boolean {
  const clients = Object.keys(history.returned);
  const search = (done: Readonly<Record<NodeId, number>>, value: string): boolean => {
    if (clients.every((client) => (done[client] ?? 0) >= history.returned[client]!.length)) return true;
    return clients.some((client) => {
      const index = done[client] ?? 0;
      const returned = history.returned[client]!;
      const operation = index < returned.length ? returned[index]! : history.open[client];
      if (operation === undefined || index > returned.length) return false;
      if (Object.entries(operation.after).some(([other, count]) => (done[other] ?? 0) < count)) return false;
      const isOpen = index === returned.length;
      if (operation.write === null && !isOpen && operation.read !== value) return false;
      return search({ ...done, [client]: index + 1 }, operation.write ?? value);
    });
  };
  return search({}, initial);
}
