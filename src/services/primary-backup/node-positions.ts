import { QuorateError } from '../../core/errors.ts';
import type { Position } from '../../host/consensus/joining.ts';
import { callListeners } from '../../host/driver/node-events.ts';
import type { SessionReplicaOptions } from '../../replication/session-token/replica.ts';
import { endOfEpoch, knowsEpochEnds } from './asynchronous.ts';
import type { PrimaryBackupState } from './state.ts';

/** A member's log positions, for a `SessionReplica` from `quorate/session-token`. */
export type SessionPositions = Pick<SessionReplicaOptions, 'positions' | 'onChange' | 'endOf' | 'settle'>;

/** Tracks the epoch and index that the state machine has applied, even across restarts of the inner node. */
export class AppliedPosition {
  readonly #listeners = new Set<() => void>();
  #state: PrimaryBackupState | null = null;
  #epoch = 0;
  #index = 0;

  /** Resets the position to the snapshot of `state`. Pass `null` while the state machine is being restored. */
  restored(state: PrimaryBackupState | null): void {
    this.#state = state;
    this.advanced({ term: state?.log.snapshotTerm ?? 0, index: state?.log.snapshotIndex ?? 0 });
  }

  /** Updates the position and notifies the listeners. Returns whether the epoch changed. */
  advanced({ term, index }: Position): boolean {
    const isNew = term !== this.#epoch;
    this.#epoch = term;
    this.#index = index;
    for (const listener of this.#listeners) callListeners(listener);
    return isNew;
  }

  /**
   * Returns the options for a `SessionReplica`.
   *
   * @param waitForRunningApply - resolves when the position includes the entries that a call may have seen
   */
  of(shard: string, waitForRunningApply: () => Promise<void>): SessionPositions {
    return {
      positions: () => ({ [shard]: { epoch: this.#epoch, index: this.#index } }),
      onChange: (listener) => {
        const wrapper = (): void => listener();
        this.#listeners.add(wrapper);
        return () => void this.#listeners.delete(wrapper);
      },
      endOf: (_, epoch) => this.#lastIndexOfEpoch(this.#state!, epoch),
      settle: async (call) => {
        const value = await call();
        await waitForRunningApply();
        return value;
      },
    };
  }

  /**
   * The last index of an epoch. Returns 0 if neither the log nor the store's epoch record has the epoch: it left no
   * entries, or is too old to be listed.
   */
  #lastIndexOfEpoch(state: PrimaryBackupState, epoch: number): number {
    const end = endOfEpoch(state, epoch);
    if (end !== undefined || knowsEpochEnds(state)) return end ?? 0;
    throw new QuorateError(
      'replica-behind',
      `this member does not know yet where epoch ${epoch} ended; ask the primary, or try again soon`,
    );
  }
}

/** The error for a call that ran, when this member cannot catch up to issue a session token. */
export function noTokenError(cause: unknown): QuorateError {
  const message = 'the call ran, but this member cannot catch up to issue a session token; read from the primary';
  return new QuorateError('replica-behind', message, { cause, outcome: 'unknown' });
}
