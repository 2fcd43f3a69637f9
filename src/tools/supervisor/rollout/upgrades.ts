/**
 * Starts, aborts and drives rolling upgrades, and polls the gate: the user's check that returns a verdict (`Measure`)
 * on the new version. A member is one instance of a program.
 */
import type { Clock } from '../../../core/clock.ts';
import { describeValue, QuorateError } from '../../../core/errors.ts';
import { reasonOf } from '../../../core/reason.ts';
import type { Report } from '../../../core/report.ts';
import { withTimeout, Lifetime } from '../../../core/waiting/index.ts';
import {
  GATE_WAIT_PREFIX,
  Rollout,
  type Measure,
  type RolloutMember,
  type RolloutOptions,
  type RolloutRecord,
} from './rollout.ts';

/**
 * Judges a new version, or new options of programs. For new options, `version` is the version that the programs run, or
 * empty if they have none. If the gate throws, that counts as `error`; five errors in a row count as `bad`.
 */
export type Gate = (version: string, signal: AbortSignal) => Measure | Promise<Measure>;

/**
 * Which version each member should run, and the last upgrade. Stored as one value, so that both are always consistent.
 */
export interface VersionRecord {
  readonly versions: Readonly<Record<string, string>>;
  readonly rollout: RolloutRecord | null;
  /** The version of the last completed upgrade. Members that are added later run it. */
  readonly deployed?: string;
}

/** The status of an upgrade. */
export interface RolloutStatus extends RolloutRecord {
  /** What the upgrade is waiting for; `null` when it is over. */
  readonly waitsFor: string | null;
  /** Whether an operator should look at the upgrade: a step is ten minutes late, or the rollback cannot continue. */
  readonly stuck: boolean;
}

/** The validated settings for upgrades. */
export interface UpgradeRules {
  readonly rollout: Required<RolloutOptions>;
  readonly gate: Gate | null;
  readonly gateMs: number;
}

/** How long a gate may take, in milliseconds. */
const GATE_DEADLINE_MS = 30_000;
/** How much of the reason of a gate's failure is kept in the record, in characters. */
const MAX_REASON_LENGTH = 500;

/**
 * Returns the record with a new upgrade started.
 *
 * @param members - the version that each member should run now
 * @param isStuck - whether the last upgrade is stuck; a stuck rollback can be replaced, since only another version may
 *   help
 * @throws QuorateError with code `rollout-running`
 */
export function withRollout(
  record: VersionRecord,
  to: string,
  members: Readonly<Record<string, string>>,
  isStuck: boolean,
): VersionRecord {
  const { rollout } = record;
  if (rollout?.phase === 'back' && isStuck)
    return { ...record, rollout: { to, from: { ...members, ...rollout.from }, phase: 'forward', reason: null } };
  if (rollout !== null && isInProgress(rollout)) {
    if (rollout.to === to && rollout.phase === 'forward') return record; // a duplicate request
    const message = `the upgrade to ${rollout.to} is still running; wait until it ends, or abort it first`;
    throw new QuorateError('rollout-running', message);
  }
  return { ...record, rollout: { to, from: members, phase: 'forward', reason: null } };
}

/**
 * Completes an upgrade that is in its final watch period, so that the upgrade to `next` can begin. A rollback of `next`
 * then returns to this upgrade's version.
 */
export function endWatchPeriod(
  record: VersionRecord,
  next: string,
  members: readonly RolloutMember[],
  status: RolloutStatus | null,
): VersionRecord {
  if (status?.waitsFor?.startsWith(GATE_WAIT_PREFIX) === true) return record;
  const { rollout } = record;
  if (rollout?.phase !== 'forward' || rollout.to === next || !members.some(({ isReady }) => isReady)) return record;
  if (!members.every(({ version, isReady, isAway }) => version === rollout.to && (isReady || isAway))) return record;
  return markDone(record, rollout);
}

/** Marks an upgrade as done. Also updates members that were removed from the list, since they may return. */
function markDone(record: VersionRecord, rollout: RolloutRecord): VersionRecord {
  const versions = Object.fromEntries(Object.keys(record.versions).map((name) => [name, rollout.to]));
  return { ...record, versions, rollout: { ...rollout, phase: 'done' }, deployed: rollout.to };
}

/** Returns the record with its upgrade set to roll back. @throws QuorateError with code `no-rollout` */
export function withAbort<Stored extends VersionRecord>(record: Stored): Stored {
  const { rollout } = record;
  if (rollout === null || !isInProgress(rollout))
    throw new QuorateError('no-rollout', 'no upgrade is under way; to undo a finished one, deploy the old version');
  if (rollout.phase === 'back') return record;
  return { ...record, rollout: { ...rollout, phase: 'back', reason: 'an operator aborted it' } };
}

/** Whether a rollout is moving forward or rolling back. */
export function isInProgress(rollout: RolloutRecord | null | undefined): boolean {
  return rollout?.phase === 'forward' || rollout?.phase === 'back';
}

/** Drives the upgrade in a {@link VersionRecord}. The caller must persist each new record before members act on it. */
export class Upgrades {
  readonly #rules: UpgradeRules;
  readonly #clock: Clock;
  readonly #lifetime = new Lifetime('the upgrade');
  readonly #rollout: Rollout | null;
  readonly #report: Report;
  readonly #subject: string;
  #record: VersionRecord;
  #nextGateAt = 0;

  /**
   * @param report - receives gate failures
   * @param subject - the noun that error messages use for the rollout's target
   */
  constructor(record: VersionRecord, rules: UpgradeRules, clock: Clock, report: Report, subject = 'version') {
    this.#subject = subject;
    this.#report = report;
    this.#record = record;
    this.#rules = rules;
    this.#clock = clock;
    const { rollout } = record;
    this.#rollout = rollout && new Rollout(rollout, rules.rollout, rules.gate !== null, clock.now());
  }

  /**
   * Advances the upgrade, based on the members' states. Returns the new record, or the same object if nothing changed.
   */
  next(members: readonly RolloutMember[]): VersionRecord {
    const rollout = this.#rollout;
    if (rollout === null || rollout.isFinished) return this.#record;
    this.#pollGate(rollout, members);
    const actions = rollout.next(members, this.#clock.now());
    if (actions.length === 0 && this.#record.rollout === rollout.record) return this.#record;
    if (rollout.record.phase === 'done') return (this.#record = markDone(this.#record, rollout.record));
    const versions = { ...this.#record.versions };
    for (const { name, version } of actions) versions[name] = version;
    this.#record = { ...this.#record, versions, rollout: rollout.record };
    return this.#record;
  }

  /** The record that {@link Upgrades.next} last returned. */
  get record(): VersionRecord {
    return this.#record;
  }

  /** Whether another record has the same versions and rollout as the current record. */
  matches({ versions, rollout }: VersionRecord): boolean {
    return JSON.stringify([versions, rollout]) === JSON.stringify([this.#record.versions, this.#record.rollout]);
  }

  get status(): RolloutStatus | null {
    const rollout = this.#rollout;
    return rollout && { ...rollout.record, waitsFor: rollout.waitsFor, stuck: rollout.isStuckAt(this.#clock.now()) };
  }

  /** Aborts any pending gate call. */
  close(): void {
    void this.#lifetime.close();
  }

  /** Calls the gate if a call is due and a ready member runs the new version. */
  #pollGate(rollout: Rollout, members: readonly RolloutMember[]): void {
    const { gate, gateMs } = this.#rules;
    const { phase, to } = rollout.record;
    const upgraded = members.filter(({ version, isAway, isFinished }) => version === to && !isAway && !isFinished);
    const hasReadyMember = upgraded.some(({ isReady }) => isReady);
    if (gate === null || phase !== 'forward' || !hasReadyMember || this.#clock.now() < this.#nextGateAt) return;
    this.#nextGateAt = Infinity;
    const checkedRecord = upgraded.every(({ isReady }) => isReady) ? this.#record : null;
    void this.#callGate(gate, to).then(([verdict, failure]) => {
      // Downgrade `good` to `unknown` if some upgraded members were not ready when the gate was called, or if the
      // record has changed since. The gate may not have seen all upgraded members.
      rollout.recordVerdict(verdict === 'good' && checkedRecord !== this.#record ? 'unknown' : verdict, failure);
      this.#nextGateAt = this.#clock.now() + gateMs;
    });
  }

  async #callGate(gate: Gate, version: string): Promise<[Measure, failure?: string]> {
    const { signal } = this.#lifetime;
    const controller = new AbortController();
    const timeoutOptions = {
      clock: this.#clock,
      timeoutMs: GATE_DEADLINE_MS,
      signal,
      what: 'it',
      letsProcessExit: true,
    };
    try {
      const verdict = await withTimeout(timeoutOptions, () => gate(version, controller.signal));
      if (['good', 'bad', 'unknown'].includes(verdict)) return [verdict];
      throw new Error(`it answered ${describeValue(verdict)}`);
    } catch (cause) {
      const message = `the gate failed for ${this.#subject} ${version}: ${reasonOf(cause)}`;
      if (!signal.aborted) this.#report(new QuorateError('gate-failed', message, { cause }));
      return ['error', reasonOf(cause).slice(0, MAX_REASON_LENGTH)];
    } finally {
      controller.abort();
    }
  }
}
