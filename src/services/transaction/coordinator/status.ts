/** The current status of a {@link Coordinator}. */
export interface CoordinatorStatus {
  /** The number of transactions that this coordinator is running. */
  readonly running: number;
  /** The number of calls that wait for the end of a transaction. */
  readonly waiting: number;
  /** Names of due transactions that no process is running, and for which this process has no definition. */
  readonly missing: readonly string[];
  /** The error from the last time the store was polled for work; `null` if that poll succeeded. */
  readonly storeProblem: string | null;
}
