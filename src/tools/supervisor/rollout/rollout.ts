/**
 * The decision logic of a rolling upgrade: a canary first, then batches that keep a majority ready, with automatic
 * rollback. An optional gate, a health check that the user supplies, returns a verdict (`Measure`) on the new version.
 */
import { InvalidOptionError } from '../../../core/errors.ts';
import { checkNumber, checkOptionKeys, checkOptions } from '../../../core/options.ts';
import { majoritySize } from '../../../quorum/majority.ts';

/** The pace and safety limits of an upgrade. */
export interface RolloutOptions {
  /**
   * How long the first upgraded program (the canary) must stay healthy before the next one is upgraded, in
   * milliseconds.
   *
   * @defaultValue 60,000
   */
  readonly canaryMs?: number;
  /**
   * How long each program after the canary must stay healthy before the next one is upgraded, in milliseconds.
   *
   * @defaultValue 10,000, as in Nomad
   */
  readonly settleMs?: number;
  /**
   * How long all programs must stay healthy before the upgrade is complete, in milliseconds. Until then the upgrade can
   * roll back automatically.
   *
   * @defaultValue 600,000
   */
  readonly watchMs?: number;
  /**
   * How long an upgraded program may take to become ready, in milliseconds. If it takes longer, the upgrade rolls back.
   *
   * @defaultValue 60,000
   */
  readonly readyMs?: number;
  /**
   * How many programs are upgraded at a time after the canary: a number, or a percentage of all programs such as
   * `'25%'` (rounded down, at least 1). Programs that are not ready count towards this limit, and a majority stays
   * ready whatever the value, unless the programs are `stateless`.
   *
   * @defaultValue 1
   */
  readonly maxUnavailable?: number | `${number}%`;
}

/** The keys of the option `rollout`. */
export const ROLLOUT_KEYS = 'canaryMs settleMs watchMs readyMs maxUnavailable';

/** The stored state of an upgrade, from which another process can continue it. */
export interface RolloutRecord {
  /** The new version. */
  readonly to: string;
  /** The version that each program had before the upgrade. */
  readonly from: Readonly<Record<string, string>>;
  /**
   * `forward`: upgrading, or watching the upgraded programs. `back`: rolling back. `done` and `reverted` are the final
   * phases.
   */
  readonly phase: 'forward' | 'back' | 'done' | 'reverted';
  /** Why the upgrade was rolled back. */
  readonly reason: string | null;
}

/** One instance of a program that takes part in an upgrade. */
export interface RolloutMember {
  readonly name: string;
  /** The version that the member is running or starting. */
  readonly version: string;
  readonly isReady: boolean;
  /**
   * Whether the member is a one-off job that exited successfully. It counts as ready, but not as a canary or towards a
   * majority.
   */
  readonly isFinished: boolean;
  /** Whether the member leads a group. Leaders are upgraded last. */
  readonly isLeader: boolean;
  /** The number of consecutive unplanned exits. */
  readonly ends: number;
  /** The member's replica group. A majority of each group should stay ready. */
  readonly group: string;
  /**
   * Whether the member's host is offline. The upgrade does not wait for it, and it gets its version when it returns.
   */
  readonly isAway: boolean;
  /** Whether the rollout skips the member. It still counts towards the majority. */
  readonly isSkipped?: boolean;
  /** Whether the member is exempt from the majority rule, and does not count towards it. */
  readonly stateless?: boolean | undefined;
}

/** An instruction to switch a member to a version. */
export interface RolloutAction {
  readonly name: string;
  readonly version: string;
}

/**
 * How long an upgrade may make no progress before it is reported as stuck, in milliseconds. The same as in Kubernetes.
 */
const STUCK_MS = 600_000;

/**
 * The start of the `waitsFor` text while a rollout waits for the gate (the user's health check). Do not change it:
 * `endWatchPeriod` matches it against reports from agents of other releases.
 */
export const GATE_WAIT_PREFIX = 'the gate, which';

/**
 * How many consecutive exits of an upgraded program are tolerated before rolling back. A single exit may be unrelated
 * to the new version.
 */
const MAX_EXITS = 1;

/**
 * The state machine of one upgrade. The caller polls `next`, which decides from the members' current versions, so it
 * can resume from its record after any interruption.
 */
export class Rollout {
  readonly #rules: Required<RolloutOptions>;
  readonly #hasGate: boolean;
  #record: RolloutRecord;
  #verdicts: readonly Measure[] = [];
  /** Since when all upgraded members have been ready, with only `good` verdicts from the gate. */
  #healthySince: number | null = null;
  #unreadySince: number | null = null;
  #progressAt: number;
  /** The observation period of the current step, once it has started. */
  #observeMs = 0;
  /** Whether the rollback has waited longer than `readyMs` for a member. */
  #isBlocked = false;
  #waitsFor: string | null = null;
  /** The error message of the latest gate call, if that call failed. */
  #gateFailure: string | undefined;

  /** @param hasGate - whether {@link Rollout.recordVerdict} will be called */
  constructor(record: RolloutRecord, rules: Required<RolloutOptions>, hasGate: boolean, now: number) {
    this.#record = record;
    this.#rules = rules;
    this.#hasGate = hasGate;
    this.#progressAt = now;
  }

  get record(): RolloutRecord {
    return this.#record;
  }

  /** Whether the rollout is in a final phase. */
  get isFinished(): boolean {
    return this.#record.phase === 'done' || this.#record.phase === 'reverted';
  }

  /** Describes what the rollout is waiting for, or `null` if it is over. */
  get waitsFor(): string | null {
    return this.#waitsFor;
  }

  /** Whether an operator should step in: a step is ten minutes late, or the rollback cannot continue. */
  isStuckAt(now: number): boolean {
    return !this.isFinished && (this.#isBlocked || now - this.#progressAt >= STUCK_MS + this.#observeMs);
  }

  /**
   * Records the gate's verdict on the members that run the new version.
   *
   * @param failure - the reason of an `error`
   */
  recordVerdict(verdict: Measure, failure?: string): void {
    this.#gateFailure = failure;
    this.#verdicts = [...this.#verdicts, verdict].slice(-TOO_MANY_ERRORS);
    if (verdict !== 'good') this.#healthySince = null;
  }

  /** Starts rolling back, unless the rollout is over or already rolling back. */
  rollBack(reason: string, now: number): void {
    if (this.isFinished || this.#record.phase === 'back') return;
    this.#record = { ...this.#record, phase: 'back', reason };
    this.#progressAt = now;
    this.#observeMs = 0;
  }

  /** Returns the next actions, based on the members' states. An empty list means to wait. */
  next(members: readonly RolloutMember[], now: number): readonly RolloutAction[] {
    const upgraded = members.filter(({ version, isAway }) => version === this.#record.to && !isAway);
    if (this.#record.phase === 'forward') {
      const reason = this.#rollbackReason(upgraded, now);
      if (reason !== null) this.rollBack(reason, now);
    }
    const actions = this.isFinished
      ? []
      : this.#record.phase === 'back'
        ? this.#stepBack(members, now)
        : this.#stepForward(members, upgraded, now);
    if (this.isFinished) this.#waitsFor = null;
    this.#isBlocked = this.#record.phase === 'back' && actions.length === 0 && this.#isReadyTimeoutOver(now);
    if (actions.length === 0) return actions;
    this.#progressAt = now;
    this.#observeMs = 0;
    this.#verdicts = [];
    this.#healthySince = this.#unreadySince = null;
    return actions;
  }

  /** Whether the most recently changed members have had `readyMs` to become ready. */
  #isReadyTimeoutOver(now: number): boolean {
    return now - this.#progressAt >= this.#rules.readyMs;
  }

  #rollbackReason(upgraded: readonly RolloutMember[], now: number): string | null {
    const crashing = upgraded.find(({ ends }) => ends > MAX_EXITS);
    if (crashing !== undefined) return `${crashing.name} ended ${crashing.ends} times in a row`;
    const unready = upgraded.find(({ isReady }) => !isReady);
    this.#unreadySince = unready === undefined ? null : (this.#unreadySince ?? now);
    if (unready !== undefined && now - this.#unreadySince! >= this.#rules.readyMs)
      return `${unready.name} was not ready within ${this.#rules.readyMs} ms`;
    if (decideFromVerdicts(this.#verdicts) !== 'back') return null;
    return this.#verdicts.includes('bad')
      ? 'the gate reported that it is bad'
      : `the gate failed ${TOO_MANY_ERRORS} times in a row${this.#gateFailure === undefined ? '' : `: ${this.#gateFailure}`}`;
  }

  #stepForward(
    members: readonly RolloutMember[],
    upgraded: readonly RolloutMember[],
    now: number,
  ): readonly RolloutAction[] {
    const { to, from } = this.#record;
    const remaining = members.filter(({ version, isSkipped }) => version !== to && isSkipped !== true);
    const running = upgraded.filter(({ isFinished }) => !isFinished);
    if (running.length > 0 && !this.#isHealthy(running, remaining.length === 0, now)) return [];
    if (remaining.length === 0) {
      this.#record = { ...this.#record, phase: 'done' };
      return [];
    }
    const chosen = this.#chooseBatch(members, remaining, now).slice(0, running.length === 0 ? 1 : undefined);
    // Members that joined after the start also need a version to roll back to.
    for (const { name, version } of chosen.filter(({ name }) => !Object.hasOwn(from, name)))
      this.#record = { ...this.#record, from: { ...this.#record.from, [name]: version } };
    return chosen.map(({ name }) => ({ name, version: to }));
  }

  /** Whether the upgraded members have been healthy for long enough. */
  #isHealthy(upgraded: readonly RolloutMember[], isLast: boolean, now: number): boolean {
    const { canaryMs, settleMs, watchMs } = this.#rules;
    const unready = upgraded.find(({ isReady }) => !isReady);
    if (unready !== undefined) {
      this.#healthySince = null;
      return this.#recordWaitReason(`${unready.name} to be ready`);
    }
    if (this.#hasGate && decideFromVerdicts(this.#verdicts) !== 'on') {
      const failure = this.#verdicts.at(-1) === 'error' ? this.#gateFailure : undefined;
      return this.#recordWaitReason(
        `${GATE_WAIT_PREFIX} ${failure === undefined ? 'cannot say yet whether it is good' : `failed: ${failure}`}`,
      );
    }
    this.#healthySince ??= now;
    this.#observeMs = isLast ? watchMs : upgraded.length === 1 ? canaryMs : settleMs;
    if (now - this.#healthySince >= this.#observeMs) return true;
    return this.#recordWaitReason(
      `${upgraded.map(({ name }) => name).join(', ')} to run well for ${this.#observeMs} ms`,
    );
  }

  #stepBack(members: readonly RolloutMember[], now: number): readonly RolloutAction[] {
    const { from } = this.#record;
    const remaining = members.filter(({ name, version }) => Object.hasOwn(from, name) && version !== from[name]);
    if (remaining.length > 0)
      return this.#chooseBatch(members, remaining, now).map(({ name }) => ({ name, version: from[name]! }));
    const unready = members.find(({ isReady, isAway }) => !isReady && !isAway);
    // Do not wait forever: the old version may be broken too, and the next upgrade must be able to start.
    if (unready !== undefined && !this.#isReadyTimeoutOver(now)) this.#recordWaitReason(`${unready.name} to be ready`);
    else this.#record = { ...this.#record, phase: 'reverted' };
    return [];
  }

  /** Chooses the members for the next step. Unready members go first, and leaders go last, in a separate step. */
  #chooseBatch(
    members: readonly RolloutMember[],
    remaining: readonly RolloutMember[],
    now: number,
  ): readonly RolloutMember[] {
    const limit = batchSize(this.#rules.maxUnavailable, members.length);
    const rank = ({ isReady, isLeader }: RolloutMember): number => (!isReady ? 0 : isLeader ? 2 : 1);
    const chosen: RolloutMember[] = [];
    for (const next of remaining.toSorted((a, b) => rank(a) - rank(b))) {
      const [first] = chosen;
      const unavailable = members.filter((member) => !member.isReady || chosen.includes(member));
      const isFull = (next.isReady ? unavailable : chosen).length >= limit;
      if (first !== undefined && (isFull || (rank(next) === 2 && rank(first) !== 2))) break;
      const blocker = this.#blockerOf(next, members, chosen, now);
      if (blocker === undefined) chosen.push(next);
      else if (first === undefined) {
        this.#recordWaitReason(`${blocker.name} to be ready, before ${next.name} can be stopped`);
        break;
      }
    }
    return chosen;
  }

  /**
   * Returns the member that must become ready before `next` may stop. Normally all others must be ready, but after
   * `readyMs` a majority is enough.
   *
   * @param chosen - the members that stop in the same step
   */
  #blockerOf(
    next: RolloutMember,
    members: readonly RolloutMember[],
    chosen: readonly RolloutMember[],
    now: number,
  ): RolloutMember | undefined {
    if (!next.isReady || next.isFinished) return undefined;
    const unready = members.find((member) => !member.isReady && !member.isAway && !chosen.includes(member));
    const group = members
      .filter(({ group, isFinished, stateless }) => group === next.group && !isFinished && stateless !== true)
      .map((member) => (chosen.includes(member) ? { ...member, isReady: false } : member));
    if (next.stateless !== true && failureTolerance(group) === 0)
      return unready ?? group.find(({ isReady }) => !isReady);
    return this.#isReadyTimeoutOver(now) ? undefined : unready;
  }

  #recordWaitReason(what: string): false {
    this.#waitsFor = what;
    return false;
  }
}

/**
 * Returns how many more members can stop without the group losing its majority. As an exception, a group of one or two
 * returns 1 when all its members are ready, because it could otherwise never be upgraded.
 */
export function failureTolerance(members: readonly Pick<RolloutMember, 'isReady'>[]): number {
  const ready = members.filter(({ isReady }) => isReady).length;
  const spare = ready - majoritySize(members.length);
  return members.length < 3 && ready === members.length ? 1 : Math.max(0, spare);
}

/** Returns how many members are upgraded at a time. A percentage is rounded down, as in Kubernetes. */
export function batchSize(limit: Required<RolloutOptions>['maxUnavailable'], members: number): number {
  return typeof limit === 'number' ? limit : Math.max(1, Math.floor((Number.parseInt(limit, 10) * members) / 100));
}

/** Validates the `rollout` option, and fills in the defaults. @throws InvalidOptionError */
export function checkRollout(options: RolloutOptions = {}): Required<RolloutOptions> {
  const {
    canaryMs = 60_000,
    settleMs = 10_000,
    watchMs = 600_000,
    readyMs = 60_000,
    maxUnavailable = 1,
  } = checkOptions('rollout', options);
  checkOptionKeys('rollout', options, ROLLOUT_KEYS);
  const durations = { canaryMs, settleMs, watchMs, readyMs };
  for (const [name, ms] of Object.entries(durations)) checkNumber(`rollout.${name}`, ms, { min: 0 });
  const isValid =
    typeof maxUnavailable === 'string'
      ? /^([1-9]\d?|100)%$/.test(maxUnavailable)
      : Number.isInteger(maxUnavailable) && maxUnavailable >= 1;
  if (isValid) return { ...durations, maxUnavailable };
  throw new InvalidOptionError(
    'rollout.maxUnavailable',
    maxUnavailable,
    'a whole number of at least 1, or from "1%" to "100%"',
  );
}

/**
 * A gate's verdict on a new version: `good`, `bad`, or `unknown` if it cannot tell, for example because there was no
 * traffic. `error` means that the gate itself failed.
 */
export type Measure = 'good' | 'bad' | 'unknown' | 'error';

/** How many consecutive gate errors count as a bad version. */
const TOO_MANY_ERRORS = 5;

/**
 * Decides from the gate's verdicts, oldest first, whether to continue (`on`), roll `back`, or `wait` for the next
 * verdict.
 */
export function decideFromVerdicts(verdicts: readonly Measure[]): 'on' | 'back' | 'wait' {
  const consecutiveErrors = verdicts.length - 1 - verdicts.findLastIndex((verdict) => verdict !== 'error');
  if (verdicts.includes('bad') || consecutiveErrors >= TOO_MANY_ERRORS) return 'back';
  return verdicts.at(-1) === 'good' ? 'on' : 'wait';
}
