/**
 * Rolls out changed program options, such as a new command or environment, as a rolling restart. Each change gets a
 * number that is treated as a version, so the upgrade logic (`Upgrades`) can drive it and roll it back. A member is one
 * program on one host.
 */
import type { Clock } from '../../../core/clock.ts';
import type { Report } from '../../../core/report.ts';
import type { ProgramOptions } from '../agent/options.ts';
import type { RolloutMember } from './rollout.ts';
import { isInProgress, Upgrades, type RolloutStatus, type UpgradeRules, type VersionRecord } from './upgrades.ts';

/** The options that a program is started with. Changing them requires a restart. */
export interface StartSpec {
  readonly command: readonly string[];
  readonly cwd: string | null;
  readonly env: Readonly<Record<string, string>>;
  /**
   * The readiness check. Changing only this field needs no restart. It is still rolled out together with the others,
   * because a new command may listen on a different readiness URL.
   */
  readonly ready: string;
  /** The version that runs until the first deploy. */
  readonly version: string | null;
  /**
   * Set if the program was taken over from a previous agent and runs with different, unknown options. The flag makes
   * this spec differ from the target, which forces a restart.
   */
  readonly isLost?: true;
}

/** Start options by program name. */
export type StartSpecs = Readonly<Record<string, StartSpec>>;

/**
 * Each member's start options, and the latest change to them. Changes are numbered, and each is rolled out as if its
 * number were a version.
 */
export interface ChangeRecord extends VersionRecord {
  /** The number of the last completed change. */
  readonly deployed: string;
  /** Start options by change number. Holds only the changes that a member runs or may roll back to. */
  readonly starts: Readonly<Record<string, StartSpecs>>;
}

/**
 * One instance of a program that takes part in an options change. Its `version` is the program's version, not a change
 * number.
 */
export interface ChangeMember extends RolloutMember {
  readonly program: string;
  /** Whether the member has exited and will not restart. The rollout waits for it only if its options change. */
  readonly hasEnded: boolean;
}

/** The target start options of all programs. */
export interface TargetSpecs {
  readonly starts: StartSpecs;
  /** Whether a version has been deployed, so that the initial version no longer matters. */
  readonly isDeployed: boolean;
}

/** Extracts the {@link StartSpec} from a program's options. */
export function toStartSpec(
  program: Pick<ProgramOptions, 'command' | 'env' | 'ready'> & { readonly cwd?: string | null },
  version: string | null,
): StartSpec {
  const { command, cwd = null, env = {}, ready = 'started' } = program;
  return { command, cwd, env, ready, version };
}

/** Returns a key that is equal for two specs if they start the same process. */
export function keyOf({ command, cwd, env, version, isLost }: StartSpec): string {
  const variables = Object.entries(env).sort(([a], [b]) => (a < b ? -1 : 1));
  return JSON.stringify([command, cwd, variables, version, isLost]);
}

/** The record of programs that have never been changed. */
export function initialChangeRecord(starts: StartSpecs): ChangeRecord {
  return { versions: {}, rollout: null, deployed: '0', starts: { 0: starts } };
}

/** The number of the change that a member should have now. */
export function changeNumberOf({ versions, deployed }: ChangeRecord, member: string): string {
  return Object.hasOwn(versions, member) ? versions[member]! : deployed;
}

/** Returns a member's current start options, or `undefined` if the record lacks its program. */
export function memberStartSpec(record: ChangeRecord, member: string, program: string): StartSpec | undefined {
  return startSpecAtChange(record, changeNumberOf(record, member), program);
}

function startSpecAtChange({ starts }: ChangeRecord, change: string, program: string): StartSpec | undefined {
  const found = starts[change] ?? {};
  return Object.hasOwn(found, program) ? found[program] : undefined;
}

/** Whether a member is part of the change in progress. */
export function isChanging({ rollout }: ChangeRecord, member: string): boolean {
  return isInProgress(rollout) && Object.hasOwn(rollout!.from, member);
}

/**
 * Returns a record that moves towards the target options. Differences that need no restart apply immediately. The rest
 * start a new change, which replaces any change in progress. A rolled-back change is retried.
 */
export function withTarget(before: ChangeRecord, target: TargetSpecs, members: readonly ChangeMember[]): ChangeRecord {
  const record = applyRestartFreeChanges(before, target);
  const { rollout, deployed } = record;
  const matchesTarget = (change: string, program: string): boolean =>
    keyOf(startSpecAtChange(record, change, program)!) === keyOf(target.starts[program]!);
  const latestChange = isInProgress(rollout) ? rollout!.to : deployed;
  const isUpToDate = Object.keys(target.starts).every((program) => matchesTarget(latestChange, program));
  if (isUpToDate && rollout?.phase !== 'reverted') return record;
  const to = String(Number(rollout?.to ?? deployed) + 1);
  const base = confirmChange(record, members).deployed;
  const changed = members.filter(
    ({ name, program }) => !matchesTarget(changeNumberOf(record, name), program) || !matchesTarget(base, program),
  );
  // Give unready members the new options immediately. Restarting them costs no availability, and they may be unable to
  // become ready one at a time.
  const versions = changed.map((member): [string, string] => {
    const { name, program, isReady } = member;
    const current = changeNumberOf(record, name);
    return [name, matchesTarget(current, program) || (!isReady && !member.isAway) ? to : current];
  });
  const from = Object.fromEntries(changed.map(({ name }) => [name, base]));
  return prune({
    ...record,
    versions: Object.fromEntries(versions),
    rollout: { to, from, phase: changed.length === 0 ? 'done' : 'forward', reason: null },
    deployed: changed.length === 0 ? to : base,
    starts: { ...record.starts, [to]: target.starts },
  });
}

/** Returns the record with the differences applied that need no restart, such as added and removed programs. */
function applyRestartFreeChanges(record: ChangeRecord, { starts, isDeployed }: TargetSpecs): ChangeRecord {
  const update = (change: string): StartSpecs =>
    Object.fromEntries(
      Object.entries(starts).map(([program, target]) => {
        const found = startSpecAtChange(record, change, program) ?? target;
        const start = isDeployed ? { ...found, version: target.version } : found;
        return [program, keyOf(start) === keyOf(target) ? { ...start, ready: target.ready } : start];
      }),
    );
  return {
    ...record,
    starts: Object.fromEntries(Object.keys(record.starts).map((change) => [change, update(change)])),
  };
}

/**
 * Marks a change as done early if all affected members already run it and are ready. If the next rollout fails, it then
 * rolls back to this change instead of the one before.
 */
export function confirmChange(record: ChangeRecord, members: readonly ChangeMember[]): ChangeRecord {
  const { rollout } = record;
  if (rollout?.phase !== 'forward') return record;
  const affected = members.filter((member) => isChanging(record, member.name) && !member.isAway);
  if (
    affected.length === 0 ||
    !affected.every(({ name, isReady }) => isReady && changeNumberOf(record, name) === rollout.to)
  )
    return record;
  return prune({ ...record, versions: {}, rollout: { ...rollout, phase: 'done' }, deployed: rollout.to });
}

/** Removes the start options of changes that no member runs or can roll back to, since options may contain secrets. */
function prune(record: ChangeRecord): ChangeRecord {
  const { versions, deployed, rollout, starts } = record;
  const used = [deployed, ...Object.values(versions), ...(isInProgress(rollout) ? [rollout!.to] : [])];
  return { ...record, starts: Object.fromEntries(Object.entries(starts).filter(([change]) => used.includes(change))) };
}

/**
 * Rolls out the change in a {@link ChangeRecord} like an upgrade. The caller must persist each new record before
 * members act on it.
 */
export class Changes {
  readonly #createUpgrades: (record: VersionRecord) => Upgrades;
  #upgrades: Upgrades | null = null;
  /**
   * The program version that is passed to the gate (the user's health check). It is taken from a member that already
   * has the new options.
   */
  #gateVersion = '';

  /** @param report - receives gate failures */
  constructor(rules: UpgradeRules, clock: Clock, report: Report) {
    const { gate } = rules;
    const changeRules: UpgradeRules = { ...rules, gate: gate && ((_, signal) => gate(this.#gateVersion, signal)) };
    this.#createUpgrades = (record) => new Upgrades(record, changeRules, clock, report, 'change');
  }

  /**
   * Advances the change, based on the members' states. A member that this rollout must not restart is marked with
   * `isSkipped`. Returns the new record, or the same object if nothing changed.
   */
  next(record: ChangeRecord, members: readonly ChangeMember[]): ChangeRecord {
    const { versions, rollout, deployed } = record;
    if (this.#upgrades?.matches(record) !== true) {
      this.close();
      this.#upgrades = this.#createUpgrades({ versions, rollout, deployed });
    }
    if (!isInProgress(rollout)) return record;
    const { to } = rollout!;
    this.#gateVersion = members.find(({ name }) => changeNumberOf(record, name) === to)?.version ?? '';
    const participants = members.flatMap((member): RolloutMember[] => {
      const { name, program, hasEnded } = member;
      const [before, after] = [startSpecAtChange(record, deployed, program), startSpecAtChange(record, to, program)];
      const isSame = !isChanging(record, name) && (!before || !after || keyOf(before) === keyOf(after));
      const isSkipped = isSame || member.isAway === true;
      return isSame && hasEnded ? [] : [{ ...member, version: changeNumberOf(record, name), isSkipped }];
    });
    const before = this.#upgrades.record;
    const after = this.#upgrades.next(participants);
    return after === before ? record : prune({ ...record, ...after });
  }

  /** Returns the status of a record's change, or `null` if it has none. */
  statusOf(record: ChangeRecord): RolloutStatus | null {
    if (this.#upgrades?.matches(record) === true) return this.#upgrades.status;
    return record.rollout && { ...record.rollout, waitsFor: null, stuck: false };
  }

  /** Aborts any pending gate call. */
  close(): void {
    this.#upgrades?.close();
  }
}
