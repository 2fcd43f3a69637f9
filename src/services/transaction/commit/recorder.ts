import type { DecisionLog, DecisionRecord } from './protocol.js';
import type { Answer, RepeatedCalls, ReportProblem } from './repeated-calls.js';

/** After how many attempts in a row a failure is reported: after 3 to 6 seconds, since an election takes some. */
const REPORTED_AFTER = 7;

/** Asks a {@link DecisionLog} for a machine, until it answers. */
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

  /** Records a decision, and answers with the one that counts. */
  record({ transaction, attempt, decision, participants }: DecisionRecord): void {
    const wanted = { transaction, attempt, decision, participants };
    this.#repeat(async () => {
      const found = await this.#decisions.record(wanted);
      // Who asked about an abort must hear of it, and who takes part in a commit.
      const counts = found.decision === 'aborted' ? { ...wanted, decision: found.decision } : found;
      this.#answer({ type: 'recorded', ...counts });
    });
  }

  /** Forgets a transaction that is over everywhere. */
  forget(transaction: string): void {
    this.#repeat(() => this.#decisions.forget(transaction));
  }

  /** Goes on with what other coordinators, or this one before a restart, have not finished. */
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
