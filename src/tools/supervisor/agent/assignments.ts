import { rmSync } from 'node:fs';
import { join } from 'node:path';
import type { Clock } from '../../../core/clock.ts';
import type { Report } from '../../../core/report.ts';
import {
  Changes,
  confirmChange,
  initialChangeRecord,
  isChanging,
  keyOf,
  memberStartSpec,
  toStartSpec,
  withTarget,
  type ChangeMember,
  type ChangeRecord,
  type StartSpec,
  type StartSpecs,
} from '../rollout/changes.ts';
import { isInProgress, withAbort, type RolloutStatus } from '../rollout/upgrades.ts';
import type { AgentSettings, Program } from './options.ts';
import { PRIVATE_MODE, readJson, writeJson } from './state-files.ts';
import { Versions } from './versions.ts';

/** The options and the version that a program should run with now. */
export interface Assignment {
  readonly program: Program;
  readonly version: string | null;
  /** Identifies the assignment. If the key changes, the program must restart. */
  readonly key: string;
}

/**
 * Tracks the version and options that each of an agent's programs should have now, including any upgrade or options
 * change in progress. An options change is a rolling restart with new start options (`starts`), such as a new command.
 * Both kinds of rollout are persisted before a program acts on them.
 */
export class Assignments {
  readonly #path: string;
  readonly #firstVersion: string | null;
  readonly #hasVersions: boolean;
  readonly #versions: Versions;
  readonly #changes: Changes;
  #wantedPrograms: readonly Program[];
  /**
   * The persisted state of options changes. `starts` holds the start options of each change, and `deployed` is the id
   * of the change that is in effect.
   */
  #record: ChangeRecord;
  /** The record as last written to disk. */
  #savedJson = '';
  /** Whether `#wantedPrograms` has changed since the record was updated. */
  #isDirty = true;

  /**
   * Resumes any rollout that a previous agent started.
   *
   * @param isResumed - whether that agent's programs may still be running
   * @param report - receives gate failures
   */
  constructor(directory: string, settings: AgentSettings, isResumed: boolean, clock: Clock, report: Report) {
    this.#path = join(directory, 'changes.json');
    this.#hasVersions = settings.versions !== null;
    this.#firstVersion = this.#hasVersions ? settings.version : null;
    this.#wantedPrograms = settings.programs;
    this.#versions = new Versions(directory, settings, clock, report);
    this.#changes = new Changes(settings, clock, report);
    this.#record =
      (isResumed ? (readJson(this.#path) as ChangeRecord | null) : null) ?? initialChangeRecord(this.#targetSpecs());
  }

  /** The programs that should run, with their target options. */
  get desiredPrograms(): readonly Program[] {
    return this.#wantedPrograms;
  }

  #targetSpecs(): StartSpecs {
    return Object.fromEntries(
      this.#wantedPrograms.map((program) => [program.name, toStartSpec(program, this.#firstVersion)]),
    );
  }

  #currentSpecOf(program: Program): StartSpec {
    return memberStartSpec(this.#record, program.name, program.name) ?? toStartSpec(program, this.#firstVersion);
  }

  /** Returns a program's current assignment. */
  assignmentOf(program: Program): Assignment {
    const start = this.#currentSpecOf(program);
    const { command, cwd, env, ready } = start;
    const version = this.#hasVersions
      ? (this.#versions.versionOf(program.name) ?? start.version ?? this.#firstVersion)
      : null;
    return { program: { ...program, command, cwd, env, ready }, version, key: keyOf({ ...start, version }) };
  }

  /**
   * Records that a program taken over from a previous agent runs with outdated options or an outdated version. Returns
   * `true` if the previous agent had already decided to restart it, so that it must restart now. Otherwise its current
   * options are recorded as unknown (`isLost`), and a later rolling restart updates it.
   */
  recordOutdated(program: Program, version: string | null): boolean {
    const { name } = program;
    if (isChanging(this.#record, name) || (this.#versions.versionOf(name) ?? version) !== version) return true;
    const unknownSpec: StartSpec = { ...toStartSpec(program, version ?? this.#firstVersion), isLost: true };
    const { starts, deployed } = this.#record;
    this.#record = { ...this.#record, starts: { ...starts, [deployed]: { ...starts[deployed], [name]: unknownSpec } } };
    return false;
  }

  /** Sets a new program list. Programs that need a restart are restarted one at a time. */
  set(programs: readonly Program[]): void {
    this.#wantedPrograms = programs;
    this.#isDirty = true;
  }

  /** Sets programs and versions that were decided externally, such as by a fleet. They take effect immediately. */
  setExternal(programs: readonly Program[], versions: Readonly<Record<string, string>>, deployed?: string): void {
    this.#versions.set(versions, deployed);
    const starts = programs.map((program): [string, StartSpec] => {
      const [before, start] = [this.#currentSpecOf(program), toStartSpec(program, this.#firstVersion)];
      return [program.name, keyOf(before) === keyOf(start) ? { ...before, ready: start.ready } : start];
    });
    this.#save(initialChangeRecord(Object.fromEntries(starts)));
    this.#wantedPrograms = programs;
    this.#isDirty = false;
  }

  /** Advances the upgrade, based on the programs' states. */
  advanceUpgrade(members: readonly ChangeMember[]): void {
    this.#versions.next(members);
  }

  /** Advances the options change, based on the programs' states. */
  advanceChange(members: readonly ChangeMember[]): void {
    if (this.#isDirty) {
      const { rollout } = this.#record;
      this.#save(
        withTarget(this.#record, { starts: this.#targetSpecs(), isDeployed: this.#versions.isDeployed }, members),
      );
      this.#isDirty = false;
      // A new change may assign its options to some programs at once. `members` still shows their state from before the
      // restart, so do not advance the change until the next call.
      if (this.#record.rollout !== rollout && Object.values(this.#record.versions).includes(this.#record.rollout!.to))
        return;
    }
    const record = this.#changes.next(this.#record, members);
    if (record !== this.#record) this.#save(record);
  }

  /**
   * Begins to upgrade the programs.
   *
   * @throws QuorateError with code `in-fleet`, `no-versions`, `no-such-version` or `rollout-running`
   */
  deploy(version: string, members: readonly ChangeMember[]): void {
    this.#versions.deploy(version, members);
    this.#save(confirmChange(this.#record, members));
  }

  /** Rolls back the upgrade in progress, or else the options change. @throws QuorateError with code `no-rollout` */
  abort(): void {
    if (isInProgress(this.#versions.status)) this.#versions.abort();
    else this.#save(withAbort(this.#record));
  }

  #save(record: ChangeRecord): void {
    const text = JSON.stringify(record);
    if (text !== this.#savedJson) writeJson(this.#path, record, PRIVATE_MODE);
    this.#savedJson = text;
    this.#record = record;
  }

  get status(): { readonly rollout: RolloutStatus | null; readonly change: RolloutStatus | null } {
    return { rollout: this.#versions.status, change: this.#changes.statusOf(this.#record) };
  }

  /** Deletes the stored options. Once no program runs, there is nothing to roll back to. */
  clear(): void {
    rmSync(this.#path, { force: true });
  }

  /** Stops polling the gate, the user's check of a new version. */
  close(): void {
    this.#versions.close();
    this.#changes.close();
  }
}
