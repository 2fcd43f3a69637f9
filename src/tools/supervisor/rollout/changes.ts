import type { Clock } from '../../../base/core/clock.js';
import type { Report } from '../../../base/core/report.js';
import type { ProgramOptions } from '../agent/options.js';
import type { RolloutMember } from './rollout.js';
import { isUnderWay, Upgrades, type RolloutStatus, type UpgradeRules, type VersionRecord } from './upgrades.js';

/** What a program is started with: a change of it needs a restart. */
export interface Start {
  readonly command: readonly string[];
  readonly cwd: string | null;
  readonly env: Readonly<Record<string, string>>;
  /** Needs no restart, but belongs to the rest: another port has another address. */
  readonly ready: string;
  /** The version that runs until the first deploy. */
  readonly version: string | null;
  /** There when the program runs with other options than these, which nobody knows any longer. */
  readonly isLost?: true;
}

/** By the name of the program. */
export type Starts = Readonly<Record<string, Start>>;

/**
 * What each member is started with, and the last change of that. Changes are counted, and each is rolled out as if its number were a version.
 */
export interface ChangeRecord extends VersionRecord {
  readonly deployed: string;
  /** By the number of the change; only those that a member has, or may go back to. */
  readonly starts: Readonly<Record<string, Starts>>;
}

/** A member as a change sees it. Its `version` is that of its program. */
export interface ChangeMember extends RolloutMember {
  readonly program: string;
  /** Whether it has ended and is not to run again. Unless it is changed, nobody waits for it. */
  readonly hasEnded: boolean;
  /** Whether its agent is too old to wait for its turn, and has the new options already. */
  readonly cannotWait?: boolean;
}

/** What the programs should be started with. */
export interface Wanted {
  readonly starts: Starts;
  /** Whether a version was deployed, so that the first one does not matter any longer. */
  readonly isDeployed: boolean;
}

/** What of the options of a program is its {@link Start}. */
export function startOf(
  program: Pick<ProgramOptions, 'command' | 'env' | 'ready'> & { readonly cwd?: string | null },
  version: string | null,
): Start {
  const { command, cwd = null, env = {}, ready = 'started' } = program;
  return { command, cwd, env, ready, version };
}

/** Equal for two starts when a process of the one is a process of the other. */
export function keyOf({ command, cwd, env, version, isLost }: Start): string {
  const variables = Object.entries(env).sort(([a], [b]) => (a < b ? -1 : 1));
  return JSON.stringify([command, cwd, variables, version, isLost]);
}

/** The record of programs that have never been changed. */
export function firstRecord(starts: Starts): ChangeRecord {
  return { versions: {}, rollout: null, deployed: '0', starts: { 0: starts } };
}

/** The number of the change that a member should have now. */
export function changeOf({ versions, deployed }: ChangeRecord, member: string): string {
  return Object.hasOwn(versions, member) ? versions[member]! : deployed;
}

/** What a member should be started with now; `undefined` for a program that the record does not know. */
export function startIn(record: ChangeRecord, member: string, program: string): Start | undefined {
  return startAt(record, changeOf(record, member), program);
}

function startAt({ starts }: ChangeRecord, change: string, program: string): Start | undefined {
  const found = starts[change] ?? {};
  return Object.hasOwn(found, program) ? found[program] : undefined;
}

/** Whether a member is a part of the change that is under way. */
export function isChanging({ rollout }: ChangeRecord, member: string): boolean {
  return isUnderWay(rollout) && Object.hasOwn(rollout!.from, member);
}

/**
 * A record that leads to what is wanted. What needs no restart holds at once. For the rest a change begins, which takes the place of one that is
 * under way. A change that was undone is tried again.
 */
export function withWanted(before: ChangeRecord, wanted: Wanted, members: readonly ChangeMember[]): ChangeRecord {
  const record = withoutRestart(before, wanted);
  const { rollout, deployed } = record;
  const has = (change: string, program: string): boolean =>
    keyOf(startAt(record, change, program)!) === keyOf(wanted.starts[program]!);
  const last = isUnderWay(rollout) ? rollout!.to : deployed;
  const isKnown = Object.keys(wanted.starts).every((program) => has(last, program));
  if (isKnown && rollout?.phase !== 'reverted') return record;
  const to = String(Number(rollout?.to ?? deployed) + 1);
  const base = confirmed(record, members).deployed;
  const changed = members.filter(({ name, program }) => !has(changeOf(record, name), program) || !has(base, program));
  // One that does not work has nothing to lose, and may need the others to get ready.
  const versions = changed.map(({ name, program, isReady, isAway, cannotWait }): [string, string] => {
    const now = changeOf(record, name);
    return [name, has(now, program) || (!isReady && !isAway && cannotWait !== true) ? to : now];
  });
  const from = Object.fromEntries(changed.map(({ name }) => [name, base]));
  return pruned({
    ...record,
    versions: Object.fromEntries(versions),
    rollout: { to, from, phase: changed.length === 0 ? 'done' : 'forward', reason: null },
    deployed: changed.length === 0 ? to : base,
    starts: { ...record.starts, [to]: wanted.starts },
  });
}

/** Takes over programs that come and go, and what changes without a restart. */
function withoutRestart(record: ChangeRecord, { starts, isDeployed }: Wanted): ChangeRecord {
  const update = (change: string): Starts =>
    Object.fromEntries(
      Object.entries(starts).map(([program, wanted]) => {
        const found = startAt(record, change, program) ?? wanted;
        const start = isDeployed ? { ...found, version: wanted.version } : found;
        return [program, keyOf(start) === keyOf(wanted) ? { ...start, ready: wanted.ready } : start];
      }),
    );
  return {
    ...record,
    starts: Object.fromEntries(Object.keys(record.starts).map((change) => [change, update(change)])),
  };
}

/** Ends a change that all its members run well, and that is only watched: what comes next goes back to it, and not beyond it. */
export function confirmed(record: ChangeRecord, members: readonly ChangeMember[]): ChangeRecord {
  const { rollout } = record;
  if (rollout?.phase !== 'forward') return record;
  const own = members.filter(
    ({ name, isAway, cannotWait }) => isChanging(record, name) && !isAway && cannotWait !== true,
  );
  if (own.length === 0 || !own.every(({ name, isReady }) => isReady && changeOf(record, name) === rollout.to))
    return record;
  return pruned({ ...record, versions: {}, rollout: { ...rollout, phase: 'done' }, deployed: rollout.to });
}

/** Forgets the options that nobody needs, with their secrets. */
function pruned(record: ChangeRecord): ChangeRecord {
  const { versions, deployed, rollout, starts } = record;
  const used = [deployed, ...Object.values(versions), ...(isUnderWay(rollout) ? [rollout!.to] : [])];
  return { ...record, starts: Object.fromEntries(Object.entries(starts).filter(([change]) => used.includes(change))) };
}

/** Carries out the change of a {@link ChangeRecord}, by the rules of upgrades. Its owner stores each new record before members follow it. */
export class Changes {
  readonly #begin: (record: VersionRecord) => Upgrades;
  #upgrades: Upgrades | null = null;
  /** What the gate is asked about: the version of a member that is changed. */
  #version = '';

  /** @param report - gets the failures of the gate */
  constructor(rules: UpgradeRules, clock: Clock, report: Report) {
    const { gate } = rules;
    const own: UpgradeRules = { ...rules, gate: gate && ((_, signal) => gate(this.#version, signal)) };
    this.#begin = (record) => new Upgrades(record, own, clock, report, 'change');
  }

  /** Goes on, by how members are now. Returns the record that is right from now on: the same as before if nothing changes. */
  next(record: ChangeRecord, members: readonly ChangeMember[]): ChangeRecord {
    const { versions, rollout, deployed } = record;
    if (this.#upgrades?.goesBy(record) !== true) {
      this.close();
      this.#upgrades = this.#begin({ versions, rollout, deployed });
    }
    if (!isUnderWay(rollout)) return record;
    const { to } = rollout!;
    this.#version = members.find(({ name }) => changeOf(record, name) === to)?.version ?? '';
    const seen = members.flatMap((member): RolloutMember[] => {
      const { name, program, isAway, hasEnded } = member;
      const [before, after] = [startAt(record, deployed, program), startAt(record, to, program)];
      const isSame = !isChanging(record, name) && (!before || !after || keyOf(before) === keyOf(after));
      const stays = isSame || isAway || member.cannotWait === true;
      return isSame && hasEnded ? [] : [{ ...member, version: changeOf(record, name), stays }];
    });
    const before = this.#upgrades.record;
    const after = this.#upgrades.next(seen);
    return after === before ? record : pruned({ ...record, ...after });
  }

  /** How the change of a record is; `null` when there was none. */
  statusOf(record: ChangeRecord): RolloutStatus | null {
    if (this.#upgrades?.goesBy(record) === true) return this.#upgrades.status;
    return record.rollout && { ...record.rollout, waitsFor: null, stuck: false };
  }

  /** Ends a question to the gate. */
  close(): void {
    this.#upgrades?.close();
  }
}
