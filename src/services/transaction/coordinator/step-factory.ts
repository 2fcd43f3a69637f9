import { kindOf } from '../branch.ts';
import { StepErrorCodec } from './error-codec.ts';
import { storedError } from './errors.ts';
import type { StepMetadata, StoredStepOutcome } from './history.ts';
import type { SagaLedger } from './ledger.ts';
import type { AnySaga, FunctionStepOptions } from './saga.ts';
import { branchOf, causesOf, traitsOf, type ExecutedStep, type StepProgress } from './step.ts';

/** Creates the steps of one execution from the saga function's calls and the stored history, and builds their records. */
export class StepFactory {
  readonly #definition: AnySaga;
  readonly #ledger: SagaLedger;
  readonly #callCounts = new Map<string, number>();

  constructor(definition: AnySaga, ledger: SagaLedger) {
    this.#definition = definition;
    this.#ledger = ledger;
  }

  /** @throws InvalidOptionError */
  create(
    name: string,
    action: unknown,
    options: FunctionStepOptions<unknown>,
    cause: ExecutedStep | undefined,
  ): ExecutedStep {
    const { history } = this.#ledger;
    const count = (this.#callCounts.get(name) ?? 0) + 1;
    this.#callCounts.set(name, count);
    const label = history.labelOf(name, count);
    const declaredBranch = branchOf(action, options, () => step.result);
    const hasOtherKind = history.hasOtherKind(label, kindOf(declaredBranch));
    const branch: ExecutedStep['branch'] = hasOtherKind ? { run: () => {} } : declaredBranch;
    const progress = history.progressOf(label) ?? this.#progressWithoutRecord(branch.cancel !== undefined, cause);
    const traits = traitsOf(branch, options);
    const step: ExecutedStep = {
      name,
      label,
      branch,
      options,
      traits,
      cause,
      hasOtherKind,
      hasOutcome: false,
      ...progress,
    };
    return step;
  }

  /**
   * Estimates the progress of a step that has no record. If an earlier owner of the transaction stored nothing
   * (`mayHaveUnrecordedSteps`), that owner may have run the step. The exception is a step without a compensation that
   * follows an outcome first produced in this execution, which counts as not run.
   */
  #progressWithoutRecord(hasCompensation: boolean, cause: ExecutedStep | undefined): StepProgress {
    const { history, attempts } = this.#ledger;
    if (!history.mayHaveUnrecordedSteps) return { attempts: 0, effect: 'none' };
    const isNew = ({ label, branch, hasOutcome }: ExecutedStep): boolean =>
      hasOutcome && branch.recall === undefined && history.outcomeOf(label) === undefined;
    const isAfterNew = !hasCompensation && causesOf(cause).some(isNew);
    return { attempts, effect: isAfterNew ? 'none' : 'possible' };
  }

  metadataOf({ branch, traits }: ExecutedStep): StepMetadata {
    return { claim: this.#ledger.token, duties: traits, kind: kindOf(branch) };
  }

  /** The outcome of a failed step. It is a copy, because the function may change the error before it is stored. */
  failureOf(step: ExecutedStep, cause: unknown, order: number): StoredStepOutcome {
    const { label, effect } = step;
    const error = { ...storedError(cause), step: label, thrown: StepErrorCodec.of(this.#definition).store(cause) };
    const outcome: StoredStepOutcome = {
      error,
      hadEffect: effect !== 'none',
      effect,
      order,
      slot: step.options.cancelOn && step.slot,
      ...this.metadataOf(step),
    };
    return JSON.parse(JSON.stringify(outcome)) as StoredStepOutcome;
  }
}
