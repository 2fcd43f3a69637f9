import { QuorateError, type Outcome } from '../core/index.js';
import type { Position } from './token.js';

/**
 * A replica has not seen yet what the session has. Code `replica-behind`, outcome `failed`: the call was not made. Ask another replica,
 * or the one that takes the writes.
 */
export class ReplicaBehindError extends QuorateError {
  static override get name(): string {
    return 'ReplicaBehindError';
  }

  /** The shard that is behind. */
  readonly shard: string;
  /** How far the replica is. */
  readonly position: Position;
  /** What the session has seen. */
  readonly needed: Position;

  constructor(shard: string, position: Position, needed: Position, timeoutMs: number) {
    const [has, needs] = [position, needed].map(({ epoch, index }) => `index ${index} of epoch ${epoch}`);
    const problem = `shard ${JSON.stringify(shard)} is at ${has} here after ${timeoutMs} ms, and the session has seen ${needs}`;
    super('replica-behind', `${problem}; ask another replica, or the one that takes the writes`);
    this.shard = shard;
    this.position = position;
    this.needed = needed;
  }
}

/** What the session has seen was lost, and no replica will ever have it. Code `session-lost`. */
export function sessionLostError(shard: string, { epoch, index }: Position, end: number): QuorateError {
  const problem = `the session has seen index ${index} of epoch ${epoch} of shard ${JSON.stringify(shard)}, which ended at ${end}`;
  return new QuorateError('session-lost', `${problem}: the rest was lost; begin a new session with an empty token`);
}

/** The positions of a replica do not fit into a token, and a shorter one would promise less. Code `token-too-large`. */
export function tokenTooLargeError(problem: string, outcome: Outcome): QuorateError {
  const remedy =
    'use fewer shards; with merged values, write the values of earlier runs again, so that these runs are forgotten';
  return new QuorateError('token-too-large', `the session token ${problem}: ${remedy}`, { outcome });
}
