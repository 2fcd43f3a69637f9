/** What all operations of a history have. */
export interface OperationBase<Input> {
  /** The caller, which makes one call at a time. Used only in the timeline; the check ignores it. */
  readonly process: number | string;
  /** The operation and its arguments. */
  readonly input: Input;
  /** When the call began, in any unit. All operations of a history must use the same clock. */
  readonly calledAt: number;
}

/**
 * One operation of a history: a call and its outcome.
 *
 * - `ok`: it returned this output, and took effect at some moment between call and return.
 * - `failed`: it certainly had no effect. The check leaves it out.
 * - `unknown`: it may take effect at any moment after the call, even after the return, or never. Use it for a call that
 *   timed out, lost its connection, or is still open when the history ends. `returnedAt` is when the caller gave up,
 *   and is used only in the timeline.
 *
 * Record a compare-and-set that found another value as `ok` with the output `false`, not as `failed`. If one operation
 * returns at exactly the time at which another is called, the two count as concurrent.
 */
export type HistoryOperation<Input, Output> =
  | (OperationBase<Input> & { readonly outcome: 'ok'; readonly output: Output; readonly returnedAt: number })
  | (OperationBase<Input> & { readonly outcome: 'failed'; readonly returnedAt: number })
  | (OperationBase<Input> & { readonly outcome: 'unknown'; readonly returnedAt: number | null });

/** The operations of a history, in any order. */
export type History<Input, Output> = readonly HistoryOperation<Input, Output>[];
