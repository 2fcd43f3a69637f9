import { internalsOf } from './node-internals.js';

/**
 * Calls a function when a node of this package fails. A listener of its event `failed` would take the error from `onError`, and keep it
 * from ending the process.
 */
export function onNodeFailure(node: object, listener: () => void): void {
  internalsOf(node).failureListeners.push(listener);
}

/** Calls the functions of {@link onNodeFailure}. */
export function tellNodeFailure(node: object): void {
  for (const listener of internalsOf(node).failureListeners) listener();
}
