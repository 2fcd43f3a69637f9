import { isQuorateError } from './errors.js';

const TEMPORARY = [
  'unavailable',
  'timeout',
  'overloaded',
  'not-leader',
  'unreachable',
  'connection-lost',
  'not-served',
  'node-failed',
];

/** Whether the same call may succeed later. */
export function isTemporary(error: unknown): boolean {
  return !isQuorateError(error) || TEMPORARY.includes(error.code);
}
