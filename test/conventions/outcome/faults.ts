import { QuorateError } from '../../../src/entries/core.ts';

/** A fault that begins at one step of a call. */
export interface Fault {
  readonly name: string;
  /** The step takes effect, but fails with this error. */
  readonly lostAnswer?: () => Error;
  /** The error of the later steps, and of the step itself if there is no `lostAnswer`. These steps have no effect. */
  readonly refusal?: () => Error;
  /** The step takes effect, and this happens while its answer is delayed. */
  readonly interruption?: 'lock lost' | 'lock closed' | 'closed';
}

/** Stands for a gateway's status, which `Trial.fetch` returns as a `Response`. */
export class GatewayStatus extends Error {
  readonly status = 504;
}

const unavailable = (): Error => new QuorateError('unavailable', 'the server is down');
const unauthorized = (): Error => new QuorateError('unauthorized', 'the password has changed');
const unanswered = (): Error => new QuorateError('unavailable', 'the answer was lost', { outcome: 'unknown' });
const socketError = (syscall: string, code: string) => (): Error =>
  Object.assign(new Error(`${syscall} ${code}`), { syscall, code });
const connectionRefused = socketError('connect', 'ECONNREFUSED');
const connectionReset = socketError('read', 'ECONNRESET');

export const REFUSED: Fault = { name: 'refused temporarily', refusal: unavailable };
export const DENIED: Fault = { name: 'refused finally', refusal: unauthorized };
export const LOST_THEN_DENIED: Fault = {
  name: 'answer lost, then refused finally',
  lostAnswer: unanswered,
  refusal: unauthorized,
};
export const LOCK_LOST: Fault = { name: "the caller's lock is lost", interruption: 'lock lost' };
export const CLOSED: Fault = { name: 'closed', interruption: 'closed' };

/** The errors of Node.js, as a driver or `fetch` passes them on. */
export const SOCKET_FAULTS: readonly Fault[] = [
  { name: 'ECONNREFUSED', refusal: connectionRefused },
  { name: 'ECONNRESET, then ECONNREFUSED', lostAnswer: connectionReset, refusal: connectionRefused },
];

export const ENGINE_FAULTS: readonly Fault[] = [
  REFUSED,
  DENIED,
  { name: 'answer lost, then refused temporarily', lostAnswer: unanswered, refusal: unavailable },
  LOST_THEN_DENIED,
  ...SOCKET_FAULTS,
  LOCK_LOST,
  { name: "the caller's lock is closed", interruption: 'lock closed' },
  CLOSED,
];

export const HTTP_FAULTS: readonly Fault[] = [
  ...ENGINE_FAULTS,
  { name: 'status 504, then ECONNREFUSED', lostAnswer: () => new GatewayStatus(), refusal: connectionRefused },
  { name: 'status 504, then refused', lostAnswer: () => new GatewayStatus(), refusal: unavailable },
];
