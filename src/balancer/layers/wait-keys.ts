/** How a pick that finds its servers full tells the queue which servers the request is waiting for. */
import { OverloadedError } from '../../core/errors.ts';

/** A wait key identifies the set of servers that a queued request can use. This key stands for all servers. */
export const ANY_SERVER = '';

const WAIT = /* @__PURE__ */ Symbol.for('quorate.wait-for-servers');

/** What a request that was rejected as `overloaded` has to wait for. */
interface Wait {
  readonly key: string;
  /** A server of the group for which the request waits. */
  readonly groupOf?: string | undefined;
}

/** Reads the mark that a failed pick has left on its `overloaded` error. */
export function waitOf(error: object): Wait | undefined {
  return (error as { readonly [WAIT]?: Wait })[WAIT];
}

function markWait<Result extends Error>(error: Result, wait: Wait): Result {
  Reflect.defineProperty(error, WAIT, { value: wait, configurable: true });
  return error;
}

/** The servers that a request can use: all apart from `except`, which may be limited to one group. */
interface UsableServers {
  /** A server that stands for its group. */
  readonly groupOf?: string;
  readonly except?: Iterable<string> | undefined;
}

/** Records which servers the request rejected by this `overloaded` error can use, and returns the error. */
export function tagWithWaitKey(error: Error, { groupOf, except = [] }: UsableServers): Error {
  const others = [...except].sort().join(' ');
  const key = groupOf === undefined ? others : `~${groupOf} ${others}`;
  return markWait(error, { key, groupOf: groupOf ?? waitOf(error)?.groupOf });
}

/** The error for a request whose session or key belongs to a full server. The queue holds it until that server is free. */
export function serverFullError(owner: 'session' | 'key', node: string): OverloadedError {
  const error = new OverloadedError(`the server of this ${owner}, ${node},`, 'concurrent requests');
  return markWait(error, { key: `=${node}` });
}

/** The error for a request whose key belongs to a full group, for which `node` stands. */
export function keyGroupFullError(node: string): OverloadedError {
  const error = new OverloadedError(`the group of this key, with ${node},`, 'concurrent requests');
  return markWait(error, { key: `=~${node}` });
}

/** Whether an error comes from {@link serverFullError} or {@link keyGroupFullError}, so that no other group will do. */
export function waitsForOwnServers(error: object): boolean {
  return waitOf(error)?.key.startsWith('=') === true;
}
