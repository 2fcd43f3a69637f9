/** How a pick that finds its servers full tells the queue which servers the request is waiting for. */
import { sharedWeakMap } from '../../../base/core/copies.ts';
import { OverloadedError } from '../../../base/core/errors.ts';

/** A wait key identifies the set of servers that a queued request can use. This key stands for all servers. */
export const ANY_SERVER = '';

/** Maps an `overloaded` error to the wait key of the request that it rejected. */
export const waitKeys = /* @__PURE__ */ sharedWeakMap<object, string>('waitKeys');

/** Maps an `overloaded` error to a server of the group for which the request waits. */
export const awaitedGroups = /* @__PURE__ */ new WeakMap<object, string>();

/** The servers that a request can use: all apart from `except`, which may be limited to one group. */
interface UsableServers {
  /** A server that stands for its group. */
  readonly groupOf?: string;
  readonly except?: Iterable<string> | undefined;
}

/** Records which servers the request rejected by this `overloaded` error can use, and returns the error. */
export function tagWithWaitKey(error: Error, { groupOf, except = [] }: UsableServers): Error {
  if (groupOf !== undefined) awaitedGroups.set(error, groupOf);
  const others = [...except].sort().join(' ');
  waitKeys.set(error, groupOf === undefined ? others : `~${groupOf} ${others}`);
  return error;
}

/** The error for a request whose session or key belongs to a full server. The queue holds it until that server is free. */
export function serverFullError(owner: 'session' | 'key', node: string): OverloadedError {
  const error = new OverloadedError(`the server of this ${owner}, ${node},`, 'concurrent requests');
  waitKeys.set(error, `=${node}`);
  return error;
}

/** The error for a request whose key belongs to a full group, for which `node` stands. */
export function keyGroupFullError(node: string): OverloadedError {
  const error = new OverloadedError(`the group of this key, with ${node},`, 'concurrent requests');
  waitKeys.set(error, `=~${node}`);
  return error;
}

/** Whether an error comes from {@link serverFullError} or {@link keyGroupFullError}, so that no other group will do. */
export function waitsForOwnServers(error: object): boolean {
  return waitKeys.get(error)?.startsWith('=') === true;
}
