import { QuorateError } from '../../base/core/errors.js';
import { tell } from '../../io/driver/node-events.js';
import type { Position } from '../../replication/consensus/joining.js';
import type { SessionReplicaOptions } from '../../replication/session-token/replica.js';
import { endOf, knowsEnds } from './asynchronous.js';
import type { PrimaryBackupState } from './state.js';

/** A member's log positions, for a `SessionReplica` from `quorate/session-token`. */
export type SessionPositions = Pick<SessionReplicaOptions, 'positions' | 'onChange' | 'endOf' | 'settle'>;

/** Follows how far the state machine is, also across a restart of its node. */
export class AppliedPosition {
  readonly #listeners = new Set<() => void>();
  #state: PrimaryBackupState | null = null;
  #epoch = 0;
  #index = 0;

  /** The state machine was restored from the snapshot of this state; `null` while it is being restored. */
  restored(state: PrimaryBackupState | null): void {
    this.#state = state;
    this.advanced({ term: state?.log.snapshotTerm ?? 0, index: state?.log.snapshotIndex ?? 0 });
  }

  /** Returns whether another epoch has begun. */
  advanced({ term, index }: Position): boolean {
    const isNew = term !== this.#epoch;
    this.#epoch = term;
    this.#index = index;
    for (const listener of this.#listeners) tell(listener);
    return isNew;
  }

  /** What a `SessionReplica` needs. */
  of(shard: string): SessionPositions {
    return {
      positions: () => ({ [shard]: { epoch: this.#epoch, index: this.#index } }),
      onChange: (listener) => {
        const own = (): void => listener();
        this.#listeners.add(own);
        return () => void this.#listeners.delete(own);
      },
      endOf: (_, epoch) => this.#endOf(this.#state!, epoch),
    };
  }

  /** An epoch that neither the log nor the record knows has left nothing, or is so old that nobody can tell. */
  #endOf(state: PrimaryBackupState, epoch: number): number {
    const end = endOf(state, epoch);
    if (end !== undefined || knowsEnds(state)) return end ?? 0;
    throw new QuorateError(
      'replica-behind',
      `this member does not know yet where epoch ${epoch} ended; ask the primary, or try again soon`,
    );
  }
}

/** A call has changed something by the primary, and this member cannot catch up. Code `replica-behind`, outcome `unknown`. */
export function noTokenError(cause: unknown): QuorateError {
  const message = 'the call ran, but this member cannot catch up to issue a session token; read from the primary';
  return new QuorateError('replica-behind', message, { cause, outcome: 'unknown' });
}
