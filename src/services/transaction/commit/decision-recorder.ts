import type { DecisionLog, DecisionRecord } from './protocol.ts';
import type { SubmitCommand, BackgroundRetries, ReportProblem } from './background-retries.ts';

/**
 * How many consecutive calls to the decision log must fail before the error is reported. With backoff that takes 3 to 6
 * seconds, so a normal leader election goes unreported.
 */
const FAILURES_BEFORE_REPORT = 7;

/** Calls a {@link DecisionLog} on behalf of a protocol machine, retrying until each call succeeds. */
export class DecisionRecorder {
  readonly #decisions: DecisionLog;
  readonly #submit: SubmitCommand;
  readonly #report: ReportProblem;
  readonly #retries: BackgroundRetries;

  constructor(decisions: DecisionLog, retries: BackgroundRetries, submit: SubmitCommand, report: ReportProblem) {
    this.#report = report;
    this.#decisions = decisions;
    this.#submit = submit;
    this.#retries = retries;
  }

  /** Proposes a decision, and passes the winning decision to the machine. */
  record({ transaction, attempt, decision, participants }: DecisionRecord): void {
    const proposal = { transaction, attempt, decision, participants };
    this.#retry(async () => {
      const stored = await this.#decisions.record(proposal);
      // An abort goes to the participants of this proposal, a commit to the participants of the winning record.
      const winner = stored.decision === 'aborted' ? { ...proposal, decision: stored.decision } : stored;
      this.#submit({ type: 'recorded', ...winner });
    });
  }

  /** Marks a transaction as finished on all participants. */
  forget(transaction: string): void {
    this.#retry(() => this.#decisions.forget(transaction));
  }

  /** Resumes the commits that other coordinators, or this one before a restart, left unfinished. */
  resume(): void {
    this.#retry(async () => {
      for (const stored of await this.#decisions.unfinished()) this.#submit({ type: 'recorded', ...stored });
    });
  }

  #retry(call: () => Promise<void>): void {
    void this.#retries.run('the decision log failed', call, (error, attempts) => {
      if (attempts >= FAILURES_BEFORE_REPORT) this.#report(null, error);
    });
  }
}
