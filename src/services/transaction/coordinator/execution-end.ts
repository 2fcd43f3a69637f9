/**
 * Why the saga function was stopped before it returned. `threw`: it threw an error. `overdue`: the saga timed out.
 * `lost`: this process lost its claim on the transaction. `stop`: the coordinator is closing.
 */
export type Interruption =
  /** A step must be retried, and either its backoff is too long to wait in memory or it needs attention. */
  | {
      readonly type: 'retry-later';
      readonly attempts: number;
      readonly problem: string;
      /** Whether a retry would fail again, so that operators must be alerted at once. */
      readonly isFinal?: boolean;
    }
  | { readonly type: 'threw'; readonly error: unknown }
  /** The saga function is waiting only for sleeps and events. */
  | { readonly type: 'wait' }
  | { readonly type: 'overdue' | 'lost' | 'stop' };

/** The saga function's encoded result, or the reason why it did not return. */
export type ExecutionEnd = { readonly type: 'returned'; readonly output: string } | Interruption;

/** Why a run stopped working on its transaction. */
export type RunOutcome =
  /** The transaction has finished. */
  | { readonly type: 'ended'; readonly state: 'committed' | 'aborted'; readonly output: string }
  /** The transaction is suspended until its next attempt, or until a sleep or an event wakes it. */
  | { readonly type: 'waits'; readonly dueInMs: number; readonly problem: string | null; readonly cause?: unknown }
  /** The claim was released on shutdown. */
  | { readonly type: 'left' }
  /** The claim was lost to another process. */
  | { readonly type: 'lost' }
  | { readonly type: 'failed'; readonly error: unknown };
