import { internalsOf } from './node-internals.ts';

/**
 * Registers an internal listener for a node's failure. Listening to the `failed` event instead would mark the error as
 * handled, so that it would not end the process.
 */
export function onNodeFailure(node: object, listener: () => void): void {
  internalsOf(node).failureListeners.push(listener);
}

/** Calls the listeners that were registered with {@link onNodeFailure}. */
export function notifyNodeFailure(node: object): void {
  for (const listener of internalsOf(node).failureListeners) listener();
}
