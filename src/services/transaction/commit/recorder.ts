import type { DecisionLog, DecisionRecord } from './protocol.js';
import type { Answer, RepeatedCalls, ReportProblem } from './repeated-calls.js';

/** Consecutive failures before one is reported. That takes 3 to 6 seconds, which allows for a leader election. */
const REPORTED_AFTER = 7;

/** Calls a {@link DecisionLog} on behalf of a protocol machine, retrying until each call succeeds. */
export class Recorder {
  readonly #decisions: DecisionLog;
  readonly #answer: Answer;
  readonly #report: ReportProblem;
  readonly #repeated: RepeatedCalls;

  constructor(decisions: DecisionLog, repeated: RepeatedCalls, answer: Answer, report: ReportProblem) {
    this.#report = report;
    this.#decisions = decisions;
    this.#answer = answer;
    this.#repeated = repeated;
  }

  /** Proposes a decision, and passes the winning decision to the machine. */
  record({ transaction, attempt, decision, participants }: DecisionRecord): void {
    const wanted = { transaction, attempt, decision, participants };
    this.#repeat(async () => {
      const found = await this.#decisions.record(wanted);
      // An abort goes to the participants of this proposal, a commit to the participants of the winning record.
      const counts = found.decision === 'aborted' ? { ...wanted, decision: found.decision } : found;
      this.#answer({ type: 'recorded', ...counts });
    });
  }

  /** Marks a transaction as finished on all participants. */
  forget(transaction: string): void {
    this.#repeat(() => this.#decisions.forget(transaction));
  }

  /** Resumes the commits that other coordinators, or this one before a restart, left unfinished. */
  resume(): void {
    this.#repeat(async () => {
      for (const found of await this.#decisions.unfinished()) this.#answer({ type: 'recorded', ...found });
    });
  }

  #repeat(call: () => Promise<void>): void {
    void this.#repeated.run('the decision log failed', call, (error, attempts) => {
      if (attempts >= REPORTED_AFTER) this.#report(null, error);
    });
  }
}
