import { InvalidOptionError } from './errors.ts';

/**
 * The name of a member of a cluster: a short printable string that you choose and that stays the same across restarts.
 * It is not an address (see `setAddress` of {@link Transport}). To tell two runs of one member apart, use a gpid
 * (global process id).
 */
export type NodeId = string;

/** The longest {@link NodeId} that is accepted, in characters. */
export const MAX_NODE_ID_LENGTH = 128;

/** Matches printable ASCII without spaces. Its length limit must equal {@link MAX_NODE_ID_LENGTH}. */
const PRINTABLE = /^[\x21-\x7e]{1,128}$/;

/**
 * Whether an untrusted value is a valid {@link NodeId}: 1 to 128 printable ASCII characters without spaces, and not the
 * name of a property that every object has, such as `constructor`.
 */
export function isNodeId(value: unknown): value is NodeId {
  // Ids are used as keys of plain objects, so they must not collide with inherited properties.
  return typeof value === 'string' && PRINTABLE.test(value) && !(value in Object.prototype);
}

/**
 * Returns `value` when it is a valid {@link NodeId}.
 *
 * @param name - the option that the value came from, for the error message
 * @throws {@link InvalidOptionError} naming the option, the value and the remedy
 * @group Inner
 */
export function checkNodeId(name: string, value: unknown): NodeId {
  if (isNodeId(value)) return value;
  const allowed =
    '1 to 128 printable ASCII characters without spaces, and not a built-in property name, such as constructor';
  throw new InvalidOptionError(name, value, allowed);
}
