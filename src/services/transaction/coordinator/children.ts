/*
 * Child sagas. A child is an ordinary transaction whose stored input also names its parent. Once it has made its
 * decision and finished its steps, it writes its result into a record of the parent, and only then ends. The parent
 * waits for that record as it waits for an event.
 */
import { isQuorateError, QuorateError } from '../../../core/errors.ts';
import { hashKey128 } from '../../../hashing/key.ts';
import { CHILD_ENDED, CHILD_STARTED, CHILD_STOPPED, CHILD_WAKE, storedName } from '../records.ts';
import { hasEnded, type TransactionRecord } from '../store/store.ts';
import { endingOf, parentOf, withParent, type ChildEnding } from './child-records.ts';
import type { StepBeginRecord } from './history.ts';
import type { SagaLedger } from './ledger.ts';
import { TransactionOperator } from './operator.ts';
import type { CoordinatorSettings } from './options.ts';
import { enqueue } from './requests.ts';
import { valueOf, type StoredResult } from './results.ts';
import type { AnySaga } from './saga.ts';
import type { ExecutedStep } from './step.ts';
import { abortError } from './waiters.ts';

/** The arguments of `step.child`. */
export interface ChildCall {
  readonly definition: AnySaga;
  /** The encoded input. */
  readonly input: string;
  readonly id: string | undefined;
}

/** The parts of an `Execution` that children use. */
interface ChildHost {
  /** Stores a step's begin record, and checks that the transaction has not been aborted. */
  begin(step: ExecutedStep, beginRecord: StepBeginRecord): Promise<void>;
  /** Resolves when the child's record has been read. */
  pause(step: ExecutedStep): Promise<void>;
  /** Returns the record of a child's end, as of the last read. */
  childEnding(label: string): string | undefined;
  onStepDone(step: ExecutedStep, value: string): void;
  onStepFailed(step: ExecutedStep, error: unknown): void;
}

const MAX_ID_LENGTH = 128;

/** Up to this many children are awaited by their own records, and more by the one record that each of them writes. */
export const MAX_AWAITED_RECORDS = 20;

/** How many children are asked to abort at once. */
const ABORT_BATCH_SIZE = 50;

/** The names of the records that show the end of one of these children. */
export function childRecordNames(steps: readonly ExecutedStep[], token: number): string[] {
  return steps.length > MAX_AWAITED_RECORDS ? [CHILD_WAKE + token] : steps.map(({ label }) => CHILD_ENDED + label);
}

/** Starts, awaits and aborts the children of a saga. Its methods throw `ClaimLostError` and `NotCommittedError`. */
export class Children {
  readonly #ledger: SagaLedger;
  readonly #settings: CoordinatorSettings;
  readonly #host: ChildHost;
  /** The steps whose child this execution may have created. */
  readonly #begun = new Set<ExecutedStep>();

  constructor(ledger: SagaLedger, settings: CoordinatorSettings, host: ChildHost) {
    this.#ledger = ledger;
    this.#settings = settings;
    this.#host = host;
  }

  hasBegun(step: ExecutedStep): boolean {
    return this.#begun.has(step) || this.#ledger.history.beginRecordOf(step.label) !== undefined;
  }

  /** Starts a step's child unless it exists, and gives its result or error to the step. */
  async run(step: ExecutedStep, beginRecord: StepBeginRecord): Promise<void> {
    let ending = await this.#findEnding(step);
    if (ending === undefined && !this.#has(CHILD_STARTED, step)) {
      this.#begun.add(step);
      await this.#host.begin(step, { ...beginRecord, child: this.#idOf(step) });
      ending = await this.#start(step);
    }
    while ((ending ??= this.#recordedEnding(step)) === undefined) await this.#host.pause(step);
    const error = this.#apply(step, ending);
    if (error === undefined) this.#host.onStepDone(step, (ending as ChildEnding).output);
    else this.#host.onStepFailed(step, error);
  }

  /**
   * Aborts the running children of a saga that aborts, and notes the effects of those that have ended.
   *
   * @returns the steps whose child has not ended
   */
  async abortAll(steps: readonly ExecutedStep[]): Promise<ExecutedStep[]> {
    const open = steps.filter((step) => step.child !== undefined && !step.hasOutcome && this.hasBegun(step));
    const running: ExecutedStep[] = [];
    const abort = async (step: ExecutedStep): Promise<void> => {
      let ending = await this.#findEnding(step);
      if (ending === undefined && !this.#has(CHILD_STOPPED, step)) ending = await this.#abort(step);
      if (ending === undefined) running.push(step);
      else this.#apply(step, ending);
    };
    while (open.length > 0) await Promise.all(open.splice(0, ABORT_BATCH_SIZE).map(abort));
    return running;
  }

  /** Sets the step's effect and result. Returns its error, if it has failed. */
  #apply(step: ExecutedStep, ending: ChildEnding | QuorateError): QuorateError | undefined {
    const stored = isQuorateError(ending) ? {} : (JSON.parse(ending.output) as StoredResult);
    if (!isQuorateError(ending) && ending.state === 'committed')
      return void Object.assign(step, { effect: 'done', result: valueOf(stored) });
    const error = isQuorateError(ending) ? ending : abortError(this.#idOf(step), stored, step.child!.definition);
    step.effect = error.outcome === 'failed' ? 'none' : 'possible';
    return error;
  }

  #recordedEnding({ label }: ExecutedStep): ChildEnding | undefined {
    const record = this.#host.childEnding(label);
    return record === undefined ? undefined : endingOf(record);
  }

  /** A crash in `settle` can end a child without telling its parent, so the parent asks now and then. */
  async #findEnding(step: ExecutedStep): Promise<ChildEnding | QuorateError | undefined> {
    const [ledger, id] = [this.#ledger, this.#idOf(step)];
    const recorded = this.#recordedEnding(step);
    if (recorded !== undefined || !ledger.isChildCheckDue || !this.#has(CHILD_STARTED, step)) return recorded;
    const child = await ledger.callStore(() => this.#settings.store.get(id, []));
    if (child !== null) return this.#endingIn(child);
    const message = `the child ${id} was deleted before its parent learned its result`;
    return new QuorateError('unknown-transaction', message, { outcome: 'unknown' });
  }

  /** Creates the child. Resolves with its ending if it has ended already, or with an error if it cannot exist. */
  async #start(
    step: ExecutedStep,
    state: 'open' | 'aborting' = 'open',
  ): Promise<ChildEnding | QuorateError | undefined> {
    const [ledger, { definition, input }, id] = [this.#ledger, step.child!, this.#idOf(step)];
    const name = storedName(definition.name, definition.options.version);
    const child = { id, name, state, input: withParent(input, { id: ledger.id, step: step.label }) };
    const existing = await ledger.callStore(() =>
      enqueue(this.#settings, child, definition.options.timeoutMs, ledger.traceparent).catch((error: unknown) => {
        // Aborts make room in a full store, so they must not need any.
        if (state === 'aborting' && isQuorateError(error, 'store-full')) return undefined;
        throw error;
      }),
    );
    if (existing === undefined) return new QuorateError('failed', `the child ${id} never began`, { outcome: 'failed' });
    const parent = existing && parentOf(existing.input);
    if (existing !== null && (parent?.id !== ledger.id || parent.step !== step.label))
      return new QuorateError('id-reused', `there is a transaction ${id} that is not this child; choose a new id`);
    ledger.addMarkers([{ name: CHILD_STARTED + step.label, value: '' }]);
    return existing === null ? undefined : this.#endingIn(existing);
  }

  async #abort(step: ExecutedStep): Promise<ChildEnding | QuorateError | undefined> {
    const [ledger, { store }, id] = [this.#ledger, this.#settings, this.#idOf(step)];
    // A child that may not exist is created as aborting, so that a delayed request cannot start it later.
    const ending = this.#has(CHILD_STARTED, step) ? undefined : await this.#start(step, 'aborting');
    if (ending !== undefined) return ending;
    const reason = `its parent ${ledger.id} was aborted`;
    await ledger.callStore(() =>
      new TransactionOperator(store).abort(id, reason, { orNextRun: true }).catch((error: unknown) => {
        if (!isQuorateError(error, 'decided') && !isQuorateError(error, 'unknown-transaction')) throw error;
      }),
    );
    ledger.addMarkers([{ name: CHILD_STOPPED + step.label, value: '' }]);
    return undefined;
  }

  #endingIn({ state, output }: TransactionRecord): ChildEnding | undefined {
    return hasEnded(state) ? { state: state as ChildEnding['state'], output: output ?? '{}' } : undefined;
  }

  #has(mark: string, { label }: ExecutedStep): boolean {
    return this.#ledger.history.hasMarker(mark + label);
  }

  /** The stored id wins, so that a changed function cannot start a second child for one step. */
  #idOf({ label, child }: ExecutedStep): string {
    const id = this.#ledger.history.beginRecordOf(label)?.child ?? child!.id ?? `${this.#ledger.id}/${label}`;
    return id.length <= MAX_ID_LENGTH ? id : `${id.slice(0, 80).replace(/[\ud800-\udbff]$/, '')}/${hashKey128(id)}`;
  }
}
