/**
 * A saga function must follow its history: it calls every recorded step, as the same kind of step, before it does
 * anything new. Otherwise a renamed step would repeat its work under a new idempotency key.
 */
import type { Clock } from '../../../core/clock.ts';
import { waitAtMost } from '../../../core/waiting/index.ts';
import type { History } from './history.ts';
import { causesOf, type ExecutedStep } from './step.ts';
import type { Wait } from './wait-call.ts';

/** How long a saga function may compute before it calls its next recorded step. */
export const REPLAY_MS = 5000;

const REMEDY = 'deploy the earlier function, or raise the version of the saga and keep the old path for step.version';

/** Compares the calls of one execution with the stored history. */
export class Replay {
  /** A second possible cause of a different path, if the function has received a restored error. */
  errorHint: string | undefined;
  readonly #history: History;
  readonly #clock: Clock;
  readonly #uncalledLabels: Set<string>;
  /** Names of steps that were called at a different point than the history records. */
  readonly #movedSteps = new Set<string>();
  /** The recorded steps, latest first, each with the order of the last outcome that can precede its call. */
  readonly #dueCalls: { readonly label: string; readonly order: number }[];
  #nextCall: Promise<void> | undefined;
  #onCall: ((isCalled: boolean) => void) | undefined;
  #isStalled = false;
  #isStopped = false;

  constructor(history: History, clock: Clock) {
    this.#history = history;
    this.#clock = clock;
    this.#uncalledLabels = new Set(history.labels);
    const orderOf = (label = ''): number | undefined => history.outcomeOf(label)?.order;
    const dueCallOf = (label: string) => ({
      label,
      order: orderOf(history.beginRecordOf(label)?.after) ?? orderOf(label) ?? Number.MAX_SAFE_INTEGER,
    });
    this.#dueCalls = Array.from(this.#uncalledLabels, dueCallOf).sort((left, right) => right.order - left.order);
  }

  /** Steps that have a record, and that the function has not called. */
  get uncalledLabels(): readonly string[] {
    return [...this.#uncalledLabels];
  }

  get isComplete(): boolean {
    return this.#uncalledLabels.size === 0;
  }

  /** The problem of a function that does not call all recorded steps. */
  get skippedSteps(): string | undefined {
    const [label] = this.#uncalledLabels;
    return label && `its function no longer calls ${label}; ${REMEDY}${this.errorHint ?? ''}`;
  }

  /** Whether this step may run now. */
  allows({ branch }: ExecutedStep): boolean {
    // Stored format: 0.1.0 stored no traits, and recorded `inDatabase` steps only in their fence. Such a step must run
    // to get its result, and its fence prevents a second effect.
    const hasNoTraits = (label: string): boolean => this.#history.traitsOf(label) === undefined;
    return this.isComplete || (branch.recall !== undefined && this.#uncalledLabels.values().every(hasNoTraits));
  }

  /**
   * Waits for the function's next recorded call, if it still owes one that preceded an outcome. So a chain that computes
   * between its steps keeps its place in a race. Gives up after {@link REPLAY_MS}.
   *
   * @param order - the outcome's order; by default, all recorded steps count
   * @returns `undefined` if there is nothing to wait for
   */
  awaitMissingCall(order = Infinity): Promise<void> | undefined {
    const calls = this.#dueCalls;
    while (calls.length > 0 && !this.#uncalledLabels.has(calls.at(-1)!.label)) calls.pop();
    if (this.#isStalled || this.#isStopped || (calls.at(-1)?.order ?? Infinity) >= order) return undefined;
    return (this.#nextCall ??= this.#awaitCall());
  }

  async #awaitCall(): Promise<void> {
    const limit = { clock: this.#clock, timeoutMs: REPLAY_MS, letsProcessExit: true };
    this.#isStalled = !(await waitAtMost(limit, new Promise<boolean>((resolve) => (this.#onCall = resolve))));
    this.#nextCall = undefined;
  }

  stopWaiting(): void {
    this.#isStopped = true;
    this.#onCall?.(false);
  }

  /** Notes a call. Returns a problem if the records under its label may belong to another call. */
  add(step: ExecutedStep, wait: Wait | undefined): string | undefined {
    const [{ label, name }, history] = [step, this.#history];
    if (wait?.type === 'select' && history.hasOtherEvents(label, wait.events!))
      return `${label} began with other events; ${REMEDY}`;
    if (this.#uncalledLabels.delete(label)) {
      this.#isStalled = false;
      this.#onCall?.(true);
    }
    if (this.#isAmbiguous(step)) return `its parallel steps ${name} have changed their order; ${REMEDY}`;
    return undefined;
  }

  /** Returns a problem if an unfinished step began as another kind of step. */
  otherKindOf({ label, hasOtherKind, child }: ExecutedStep): string | undefined {
    const differs = hasOtherKind || this.#history.isOtherThanChild(label, child !== undefined);
    return differs ? `${label} began as another kind of step; ${REMEDY}` : undefined;
  }

  /**
   * Steps that share a name are told apart only by call order. That order cannot be trusted if a step's predecessor in
   * this execution (`cause`) differs from its predecessor in the history (`after`).
   */
  #isAmbiguous({ name, label, cause }: ExecutedStep): boolean {
    const history = this.#history;
    const after = history.beginRecordOf(label)?.after;
    if (after !== undefined && cause?.label !== after) {
      const nearest = causesOf(cause).find((ancestor) => ancestor.label === after || ancestor.name === name);
      if (nearest?.label !== after) this.#movedSteps.add(name);
    }
    if (!this.#movedSteps.has(name)) return false;
    return label !== history.labelOf(name, 1) || history.progressOf(history.labelOf(name, 2)) !== undefined;
  }
}
