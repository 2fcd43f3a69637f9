import { asOneCall } from '../../../core/outcome.ts';
import { reasonOf } from '../../../core/reason.ts';
import { wrapError, type SubmitCommand, type BackgroundRetries, type ReportProblem } from './background-retries.ts';
import type { CommitJournal } from './journal.ts';
import type { KnownOutcome } from './outcome-search.ts';
import { outcomeOf, recordOutcome, type Outcomes } from './outcomes.ts';
import type { CommitDecision, Ending, HeuristicOutcome, Participant, Vote } from './participant.ts';
import type { Settlement } from './settlements.ts';

/** A transaction that a participant keeps failing to commit or abort. The node keeps retrying. */
export interface StuckTransaction {
  readonly transaction: string;
  /** What was decided. */
  readonly decision: CommitDecision;
  /** How many times the participant has failed to commit or abort the transaction. */
  readonly attempts: number;
  /** The participant's last error, as a string. */
  readonly reason: string;
}

const OUTCOMES: readonly unknown[] = ['committed', 'aborted', 'mixed'] satisfies HeuristicOutcome[];

/**
 * Calls a {@link Participant} on behalf of a protocol machine. Calls are serialized per transaction, and `commit` and
 * `abort` are retried until they succeed.
 */
export class ResourceManager {
  readonly #participant: Participant;
  readonly #journal: CommitJournal;
  readonly #submit: SubmitCommand;
  readonly #report: ReportProblem;
  /** The tail of each transaction's call queue. */
  readonly #callQueues = new Map<string, Promise<void>>();
  readonly #stuck = new Map<string, StuckTransaction>();
  readonly #retries: BackgroundRetries;
  /** The transactions whose work is prepared. */
  readonly #prepared = new Set<string>();
  /** The most recent transactions whose prepared work was rolled back. No attempt can have committed them. */
  readonly #rolledBack: Outcomes = {};

  constructor(
    participant: Participant,
    journal: CommitJournal,
    retries: BackgroundRetries,
    submit: SubmitCommand,
    report: ReportProblem,
  ) {
    this.#report = report;
    this.#participant = participant;
    this.#journal = journal;
    this.#retries = retries;
    this.#submit = submit;
  }

  /** The transactions that the participant is currently failing to commit or abort. */
  get stuck(): readonly StuckTransaction[] {
    return [...this.#stuck.values()];
  }

  /** Adds the transactions that the participant had prepared before a restart. */
  addPrepared(transactions: readonly string[]): void {
    for (const transaction of transactions) this.#prepared.add(transaction);
  }

  /** The outcome that the participant's work proves. Commits are left to the protocol's records. */
  knownOutcome(transaction: string): KnownOutcome {
    const isOpen = this.#prepared.has(transaction) || this.#callQueues.has(transaction);
    return outcomeOf(this.#rolledBack, transaction) ?? (isOpen ? 'pending' : 'unknown');
  }

  /** Calls the participant's `prepare`, and submits its vote. */
  prepare(transaction: string): void {
    this.#enqueue(transaction, async () => {
      const vote = await this.#voteOn(transaction);
      if (vote === 'yes') this.#prepared.add(transaction);
      this.#submit({ type: 'voted', transaction, vote });
    });
  }

  /** Calls the participant's `commit` or `abort`, and submits `ended` on success. */
  end(transaction: string, decision: CommitDecision): void {
    const end = async (): Promise<void> => {
      // If an operator has ended the transaction by hand (a settlement), repeat that choice instead of the decision.
      const settlement = this.#journal.settlements.get(transaction);
      const actualOutcome = await this.#call(transaction, settlement?.settled ?? decision);
      const heuristic = heuristicOf(actualOutcome ?? settlement?.settled, decision);
      this.#stuck.delete(transaction);
      if (this.#prepared.delete(transaction) && decision === 'aborted')
        recordOutcome(this.#rolledBack, transaction, decision);
      if (settlement?.decided === null) await this.#journal.addSettlement({ ...settlement, decided: decision });
      this.#submit({ type: 'ended', transaction, heuristic });
    };
    const onFailure = (error: Error, attempts: number): void => {
      this.#stuck.set(transaction, { transaction, decision, attempts, reason: reasonOf(error.cause) });
      this.#report(transaction, error);
    };
    const description = `the participant fails to ${decision === 'committed' ? 'commit' : 'abort'} ${transaction}`;
    this.#enqueue(transaction, () => this.#retries.run(description, end, onFailure));
  }

  /**
   * Commits or aborts the participant's work before the decision is known. The settlement is journaled first, because
   * the decision may arrive at any time.
   *
   * @throws any error of the participant
   */
  settle(settlement: Settlement): Promise<void> {
    const { transaction, settled } = settlement;
    return new Promise((resolve, reject) => {
      this.#enqueue(transaction, async () => {
        const isNew = this.#journal.settlements.get(transaction) === undefined;
        const done = isNew ? this.#journal.addSettlement(settlement) : Promise.resolve();
        const settling = asOneCall(undefined, (write) => write(done).then(() => this.#call(transaction, settled)));
        await settling.then(() => resolve(), reject);
      });
    });
  }

  #enqueue(transaction: string, call: () => Promise<void>): void {
    const last = this.#callQueues.get(transaction);
    const ended = (last === undefined ? call() : last.then(call)).then(() => {
      if (this.#callQueues.get(transaction) === ended) this.#callQueues.delete(transaction);
    });
    this.#callQueues.set(transaction, ended);
  }

  async #voteOn(transaction: string): Promise<Vote> {
    try {
      const vote = await this.#participant.prepare(transaction);
      return vote === 'yes' || vote === 'read-only' ? vote : 'no';
    } catch (error) {
      this.#report(transaction, wrapError(`the participant fails to prepare ${transaction}, which aborts it`, error));
      return 'no';
    }
  }

  async #call(transaction: string, decision: CommitDecision): Promise<Ending> {
    const actualOutcome = await this.#participant[decision === 'committed' ? 'commit' : 'abort'](transaction);
    return OUTCOMES.includes(actualOutcome) ? actualOutcome : undefined; // ignore other values, such as a driver's result
  }
}

/** Returns the participant's actual outcome if it differs from the decision, otherwise `null`. */
function heuristicOf(actualOutcome: Ending, decision: CommitDecision): HeuristicOutcome | null {
  return actualOutcome === undefined || actualOutcome === decision ? null : actualOutcome;
}
