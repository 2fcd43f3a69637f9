/**
 * The records that make up a saga's stored history, and an index over them for replay. A step stores a begin record
 * before it runs, and an outcome when it ends.
 *
 * A coordinator works on a transaction under a claim (a lease), whose token increases each time the transaction is
 * claimed. A coordinator that releases its claim stores a suspension record; one that crashes does not.
 */
import type { BranchKind } from '../branch.ts';
import {
  ABORT,
  BEGIN,
  CHILD_ENDED,
  finishedMark,
  LISTEN,
  MARK,
  parseStoredName,
  SUSPENSION,
  RETRY,
  RUN,
  TRACE,
} from '../records.ts';
import type { StepRecord, TransactionHistory } from '../store/store.ts';
import type { StoredResult } from './results.ts';
import { mayHaveHappened, type StepTrait, type Effect, type StepProgress } from './step.ts';

/**
 * The saga's timeout is stored in the first begin record, outcome or suspension record of each run, and again whenever
 * it changes.
 */
export interface StoredTimeout {
  /** The transaction's timeout, or `null` for none. Stored format: absent before 1.0.0. */
  readonly sagaTimeoutMs?: number | null | undefined;
}

/** The fields that are stored twice for each step: when it begins, and again with its outcome. */
export interface StepMetadata extends StoredTimeout {
  /** The token of the claim under which the record was written. */
  readonly claim?: number;
  /** The step's traits: a confirmation (`confirm`), a compensation (`cancel`), or irreversibility (`pivot`). */
  readonly duties?: readonly StepTrait[];
  /** The kind of built-in branch that ran the step. Absent for a custom step. */
  readonly kind?: BranchKind | undefined;
}

/** The record stored before a step begins. */
export interface StepBeginRecord extends StepMetadata {
  /**
   * The label of the step whose outcome led the saga function to call this step. Stored only if other steps were
   * running at the time.
   */
  readonly after?: string;
  readonly wait?: StoredWait;
  /**
   * Stored format: up to 1.1.0, a call of `step.event` could take over from an earlier one that had lost a race. This is
   * the label of that earlier call.
   */
  readonly replaces?: string | undefined;
  /** The deadline of a step with `timeoutMs`, in milliseconds since the transaction was created. */
  readonly untilAgeMs?: number | undefined;
  /** The id of the child saga that the step starts. */
  readonly child?: string;
  /** The events that cancel the step. */
  readonly cancelOn?: readonly string[] | undefined;
}

/** The position of an event. The outcome of `select` and `closeInbox` is a list of these. */
export type EventRef = readonly [name: string, slot: number];

/** A call of `step.sleep`, `step.event`, `step.select` or `step.closeInbox`. */
export interface StoredWait {
  readonly type: 'sleep' | 'event';
  readonly name: string;
  /** When the wait ends, in milliseconds since the transaction was created; `null` for an event without a timeout. */
  readonly untilAgeMs: number | null;
  /** The names passed to `select`. Empty for `closeInbox`, and absent for other waits. */
  readonly events?: readonly string[] | undefined;
}

/** An event that was sent, or a marker that the wait timed out first. */
export interface StoredEvent {
  /** When the event or timeout occurred, in milliseconds since the transaction was created. */
  readonly ageMs: number;
  /** The JSON of a {@link StoredResult}; absent if the wait timed out first, and empty if compaction dropped it. */
  readonly result?: string;
  /** The checksum of a `result` that compaction dropped. Events without an `id` need it to detect duplicates. */
  readonly resultChecksum?: string;
  /** The id that the sender passed to `send`, for deduplication. */
  readonly id?: string | undefined;
  /** Identifies the call of `send` that stored an event without an `id`. */
  readonly call?: string | undefined;
  /** Orders the events of all names. Absent for the first. */
  readonly sequence?: number | undefined;
  /** The event's position in the queue for its name. Absent for slot 1. */
  readonly slot?: number | undefined;
  /** Marks the end of a queue that `closeInbox` has closed. */
  readonly isLast?: boolean;
  /** Set if this event was written in one batch with an event for the previous slot. */
  readonly isBatched?: true | undefined;
}

/** One run of a saga's function, from its start or from `continueAsNew`. */
export interface StoredRun {
  readonly number: number;
  /** The fencing token of this run's first claim. Records with lower tokens belong to earlier runs. */
  readonly firstToken: number;
  /** The input passed to `continueAsNew`, which replaces the transaction's original input. */
  readonly input?: string;
  /** The deduplication keys of the latest events that earlier runs have read. */
  readonly received: readonly string[];
}

/** How a step ended. Stored format: 0.1.0 stored only `value`, or `error` and `hadEffect`. */
export interface StoredStepOutcome extends StoredResult, StepMetadata {
  /** The position of this outcome in the order in which the saga function received outcomes. */
  readonly order?: number;
  /** Whether a step that failed may have had an effect. */
  readonly hadEffect?: boolean;
  readonly effect?: Effect;
  /** The {@link StoredEvent.slot} of the event that a wait has taken. */
  readonly slot?: number | undefined;
}

/** The record stored when a coordinator releases a transaction. */
export interface SuspensionRecord extends StoredTimeout {
  readonly attempts: number;
  /** The progress of each step that has no outcome yet. */
  readonly steps: readonly (readonly [label: string, progress: StepProgress])[];
  /** The transaction age at which to ask the store about the children that have not reported their end. */
  readonly childCheckAgeMs?: number | undefined;
  /** The stack of the error that is retried. Stored only when it changes; empty once there is none. */
  readonly stack?: string | undefined;
}

/**
 * After this many consecutive retries without progress, no more {@link SuspensionRecord}s are stored, which bounds the
 * size of the history.
 */
const MAX_STALLED_SUSPENSIONS = 100;

/** A saga's stored records, parsed and indexed for replay. */
export class History {
  readonly run: StoredRun = { number: 1, firstToken: 1, received: [] };
  /** The version of the saga that began this run. */
  readonly version: number;
  readonly records: readonly StepRecord[];
  /** The highest `order` among the stored outcomes. */
  readonly lastOrder: number = 0;
  /**
   * Whether steps may have begun without a record: true if an earlier claim stored nothing, as after a crash during a
   * step that shares its database transaction with the records.
   */
  readonly mayHaveUnrecordedSteps: boolean;
  /**
   * How many consecutive owners of the transaction neither made progress nor released it, for example because they
   * crashed.
   */
  readonly lostClaims: number;
  /**
   * Whether so many consecutive claims made no progress that later claims no longer store a {@link SuspensionRecord}.
   * Each such claim counts as one unanswered attempt.
   */
  readonly isStalled: boolean;
  /** The transaction's timeout, if it was stored. */
  readonly timeoutMs: number | undefined;
  /** See {@link SuspensionRecord.childCheckAgeMs}. */
  readonly childCheckAgeMs: number | undefined;
  /** The event names that the saga has passed to `select`, in any run. */
  readonly listenedNames: string[] = [];
  readonly #token: number;
  readonly #attempts: number;
  readonly #outcomes = new Map<string, StoredStepOutcome>();
  readonly #beginRecords = new Map<string, StepBeginRecord>();
  readonly #suspensions = new Map<number, SuspensionRecord>();
  readonly #markers = new Map<string, string>();

  constructor({ name: storedName, token, attempts, steps }: TransactionHistory) {
    this.version = parseStoredName(storedName).version;
    this.records = steps;
    this.#token = token;
    this.#attempts = attempts;
    for (const { name, value } of steps) {
      if (name.startsWith(LISTEN)) this.listenedNames.push(name.slice(LISTEN.length));
      else if (name.startsWith(BEGIN))
        this.#beginRecords.set(name.slice(BEGIN.length), JSON.parse(value) as StepBeginRecord);
      else if (name.startsWith(SUSPENSION))
        this.#suspensions.set(Number(name.slice(SUSPENSION.length)), JSON.parse(value) as SuspensionRecord);
      else if (name === RUN) this.run = JSON.parse(value) as StoredRun;
      else if (name.startsWith(MARK)) this.#markers.set(name, value);
      else this.#outcomes.set(name, JSON.parse(value) as StoredStepOutcome);
    }
    for (const { order = 0 } of this.#outcomes.values()) this.lastOrder = Math.max(this.lastOrder, order);
    const stepRecords = [...this.#beginRecords.values(), ...this.#outcomes.values()];
    const suspensions = Array.from(this.#suspensions, ([claim, { sagaTimeoutMs }]) => ({ claim, sagaTimeoutMs }));
    const [latest] = [...stepRecords, ...suspensions]
      .filter(({ sagaTimeoutMs }) => sagaTimeoutMs !== undefined)
      .sort((left, right) => right.claim! - left.claim!);
    this.timeoutMs = latest && (latest.sagaTimeoutMs ?? Infinity);
    const claims = new Set(stepRecords.flatMap(({ claim }) => claim ?? []));
    this.mayHaveUnrecordedSteps = new Set([...claims, ...this.#suspensions.keys()]).size < token - this.run.firstToken;
    const lastSuspendedClaim = Math.max(0, ...this.#suspensions.keys());
    this.childCheckAgeMs = this.#suspensions.get(lastSuspendedClaim)?.childCheckAgeMs;
    // Stored format: 0.1.0 released a claim without a suspension record, and only incremented `attempts`.
    // Those claims were not lost.
    const unrecordedSuspensions = Math.max(attempts - (this.#suspensions.get(lastSuspendedClaim)?.attempts ?? 0), 0);
    const lostClaimCount = token - Math.max(lastSuspendedClaim + 1, ...claims) - unrecordedSuspensions;
    this.isStalled = token - Math.max(this.run.firstToken, ...claims) >= MAX_STALLED_SUSPENSIONS;
    this.lostClaims = this.isStalled || claims.size + lastSuspendedClaim === 0 ? 0 : Math.max(lostClaimCount, 0);
  }

  /** The label of the `count`th step with this name. Labels form idempotency keys, so they must differ between runs. */
  labelOf(name: string, count: number): string {
    if (this.run.number > 1) return `${name} ${MARK}${this.run.number}.${count}`;
    return count === 1 ? name : `${name} ${MARK}${count}`;
  }

  /** See {@link SuspensionRecord.stack}. */
  get stack(): string {
    const stored = [...this.#suspensions].filter(([, { stack }]) => stack !== undefined);
    return stored.sort(([left], [right]) => right - left)[0]?.[1].stack ?? '';
  }

  outcomeOf(label: string): StoredStepOutcome | undefined {
    return this.#outcomes.get(label);
  }

  beginRecordOf(label: string): StepBeginRecord | undefined {
    return this.#beginRecords.get(label);
  }

  /** Records the completion markers that this claim has written. */
  addMarkers(marks: readonly StepRecord[]): void {
    for (const { name, value } of marks) this.#markers.set(name, value);
  }

  hasMarker(name: string): boolean {
    return this.#markers.has(name);
  }

  /** The child sagas that steps have begun to start. */
  get children(): NonNullable<TransactionHistory['children']> {
    return [...this.#beginRecords].flatMap(([step, { child: id }]) =>
      id === undefined ? [] : { id, step, hasEnded: this.#outcomes.has(step) || this.hasMarker(CHILD_ENDED + step) },
    );
  }

  /** Whether this event would cancel a step that has begun. */
  cancelsStep(event: string): boolean {
    return [...this.#beginRecords].some(([label, { cancelOn }]) => cancelOn?.includes(event) && !this.outcomeOf(label));
  }

  isFinished(operation: 'confirm' | 'cancel', label: string): boolean {
    return this.#markers.has(finishedMark(operation, label));
  }

  /** The steps that have a record. */
  get labels(): readonly string[] {
    return [...new Set([...this.#beginRecords.keys(), ...this.#outcomes.keys()])];
  }

  /** The waits that have begun and have no outcome. */
  get waits(): readonly StoredWait[] {
    return this.#waitRecords.flatMap(([label, wait]) => (this.#outcomes.has(label) ? [] : wait));
  }

  get #waitRecords(): (readonly [label: string, wait: StoredWait])[] {
    const replaced = new Set(Array.from(this.#beginRecords.values(), ({ replaces }) => replaces));
    return [...this.#beginRecords].flatMap(([label, { wait }]) =>
      wait && !replaced.has(label) ? [[label, wait] as const] : [],
    );
  }

  /** Whether a pivot has begun, has no outcome, and may have happened. */
  get hasOpenPivot(): boolean {
    const isOpen = (label: string): boolean =>
      !this.#outcomes.has(label) && mayHaveHappened(this.progressOf(label)!.effect);
    return this.labels.some((label) => this.traitsOf(label)?.includes('pivot') === true && isOpen(label));
  }

  /** The reason that an operator gave for an abort, if one was requested while the saga was running or committing. */
  get abortReason(): string | undefined {
    const reason = this.#markers.get(ABORT);
    return reason && (JSON.parse(reason) as string);
  }

  get traceparent(): string | undefined {
    return this.#markers.get(TRACE);
  }

  get isInboxClosed(): boolean {
    return [...this.#beginRecords.values()].some(({ wait }) => wait?.events?.length === 0);
  }

  /** The events that waits have taken. */
  get takenEvents(): EventRef[] {
    return this.#waitRecords.flatMap(([label, { type, name, events }]): EventRef[] => {
      const outcome = this.#outcomes.get(label);
      if (type === 'sleep' || outcome === undefined || outcome.error !== undefined) return [];
      return events ? (outcome.value as EventRef[]) : [[name, outcome.slot ?? 1]];
    });
  }

  /**
   * Whether the records under this label belong to a `select` for different events. The label cannot show that, because
   * all `select` calls use the same step name.
   */
  hasOtherEvents(label: string, events: readonly string[]): boolean {
    const [taken] = (this.#outcomes.get(label)?.value ?? []) as EventRef[];
    const stored = taken ? [taken[0]] : this.#beginRecords.get(label)?.wait?.events;
    return stored !== undefined && !stored.some((name) => events.includes(name));
  }

  /**
   * Returns a step's traits (`confirm`, `cancel`, `pivot`), as stored when the step began and when it ended. Different
   * releases of the program may have written these two records. `undefined` if the step never ran. Stored
   * format: 0.1.0 stored no traits.
   */
  traitsOf(label: string): readonly StepTrait[] | undefined {
    const [first, last] = [this.#beginRecords.get(label)?.duties, this.#outcomes.get(label)?.duties];
    return first && last ? [...first, ...last] : (first ?? last);
  }

  /** Whether a step began as a child and is none now, or the other way round. */
  isOtherThanChild(label: string, isChild: boolean): boolean {
    const record = this.#beginRecords.get(label);
    return record !== undefined && (record.child !== undefined) !== isChild;
  }

  /** The kind of built-in branch that a step was stored as. */
  kindOf(label: string): BranchKind | undefined {
    return (this.#outcomes.get(label) ?? this.#beginRecords.get(label))?.kind;
  }

  /** Whether a step was stored as another kind of branch. A record without traits has no kind either. */
  hasOtherKind(label: string, kind: BranchKind | undefined): boolean {
    return this.traitsOf(label) !== undefined && this.kindOf(label) !== kind;
  }

  /** The recorded progress of a step, or `undefined` if it has no record. */
  progressOf(label: string): StepProgress | undefined {
    const outcome = this.#outcomes.get(label);
    if (outcome !== undefined) return { attempts: 0, effect: effectOf(outcome) };
    if (this.#beginRecords.get(label)?.child !== undefined) return { attempts: 0, effect: 'unanswered' };
    // Find the latest progress that a suspension record has for the step. Each claim from `sinceClaim` on that stored
    // no suspension record was lost, and counts as one more attempt.
    let sinceClaim = this.#beginRecords.get(label)?.claim;
    let progress: StepProgress = { attempts: 0, effect: 'none' };
    for (const [claim, { steps }] of this.#suspensions) {
      const found = steps.find(([name]) => name === label);
      const hadBegun =
        found !== undefined && (sinceClaim !== undefined || found[1].attempts > 0 || found[1].effect !== 'none');
      if (hadBegun && claim >= (sinceClaim ?? 0)) [sinceClaim, progress] = [claim + 1, found[1]];
    }
    if (sinceClaim === undefined) return undefined;
    const lostClaimCount =
      this.#token - sinceClaim - [...this.#suspensions.keys()].filter((claim) => claim >= sinceClaim).length;
    // An operator's retry resets the transaction's attempt count, which therefore caps the step's count.
    const attempts = Math.min(progress.attempts, this.#attempts) + lostClaimCount;
    const isRetried = this.#attempts === 0 || this.#markers.has(`${RETRY}${this.#token - 1}`);
    const { untilAgeMs } = progress;
    return {
      ...(!isRetried && progress),
      ...(untilAgeMs !== undefined && { untilAgeMs }),
      attempts,
      effect: lostClaimCount > 0 ? 'unanswered' : progress.effect,
    };
  }
}

function effectOf({ error, effect, hadEffect }: StoredStepOutcome): Effect {
  if (error === undefined) return 'done';
  return effect ?? (hadEffect === true ? 'possible' : 'none');
}
