import { rmSync } from 'node:fs';
import { join } from 'node:path';
import type { Clock } from '../../../base/core/clock.js';
import type { Report } from '../../../base/core/report.js';
import {
  Changes,
  confirmed,
  firstRecord,
  isChanging,
  keyOf,
  startIn,
  startOf,
  withWanted,
  type ChangeMember,
  type ChangeRecord,
  type Start,
  type Starts,
} from '../rollout/changes.js';
import { isUnderWay, withAbort, type RolloutStatus } from '../rollout/upgrades.js';
import type { AgentSettings, Program } from './options.js';
import { PRIVATE, readJson, writeJson } from './state-files.js';
import { Versions } from './versions.js';

/** The options and the version that a program should run with now. */
export interface Assignment {
  readonly program: Program;
  readonly version: string | null;
  /** Identifies the assignment. If the key changes, the program must restart. */
  readonly key: string;
}

/**
 * The version and the options that each program of an agent should have now, and the upgrade and the change that lead to others. Both are on
 * disk before a program follows them.
 */
export class Assignments {
  readonly #path: string;
  readonly #firstVersion: string | null;
  readonly #hasVersions: boolean;
  readonly #versions: Versions;
  readonly #changes: Changes;
  #wanted: readonly Program[];
  #record: ChangeRecord;
  /** What is on disk. */
  #saved = '';
  /** Whether the record has not yet taken over what is wanted. */
  #isBehind = true;

  /**
   * Goes on with what another agent has begun.
   *
   * @param isResumed - whether programs of that agent may still run
   * @param report - gets the failures of the gate
   */
  constructor(directory: string, settings: AgentSettings, isResumed: boolean, clock: Clock, report: Report) {
    this.#path = join(directory, 'changes.json');
    this.#hasVersions = settings.versions !== null;
    this.#firstVersion = this.#hasVersions ? settings.version : null;
    this.#wanted = settings.programs;
    this.#versions = new Versions(directory, settings, clock, report);
    this.#changes = new Changes(settings, clock, report);
    this.#record = (isResumed ? (readJson(this.#path) as ChangeRecord | null) : null) ?? firstRecord(this.#starts());
  }

  /** The programs that should run, with the options that they should have in the end. */
  get wanted(): readonly Program[] {
    return this.#wanted;
  }

  #starts(): Starts {
    return Object.fromEntries(this.#wanted.map((program) => [program.name, startOf(program, this.#firstVersion)]));
  }

  #startOf(program: Program): Start {
    return startIn(this.#record, program.name, program.name) ?? startOf(program, this.#firstVersion);
  }

  /** What a wanted program should run as now. */
  of(program: Program): Assignment {
    const start = this.#startOf(program);
    const { command, cwd, env, ready } = start;
    const version = this.#hasVersions ? (this.#versions.of(program.name) ?? start.version ?? this.#firstVersion) : null;
    return { program: { ...program, command, cwd, env, ready }, version, key: keyOf({ ...start, version }) };
  }

  /**
   * Takes note of a program that runs with other options or in another version than it should. Returns whether it must start again now, because
   * the agent before has ended in the middle of that step. Otherwise a change begins for it.
   */
  foundOutdated(program: Program, version: string | null): boolean {
    const { name } = program;
    if (isChanging(this.#record, name) || (this.#versions.of(name) ?? version) !== version) return true;
    const lost: Start = { ...startOf(program, version ?? this.#firstVersion), isLost: true };
    const { starts, deployed } = this.#record;
    this.#record = { ...this.#record, starts: { ...starts, [deployed]: { ...starts[deployed], [name]: lost } } };
    return false;
  }

  /** Takes over other programs. Those that must restart for it do so one after the other. */
  set(programs: readonly Program[]): void {
    this.#wanted = programs;
    this.#isBehind = true;
  }

  /** Takes over programs and versions that others have decided on: they hold at once. */
  give(programs: readonly Program[], versions: Readonly<Record<string, string>>): void {
    this.#versions.set(versions);
    const starts = programs.map((program): [string, Start] => {
      const [before, start] = [this.#startOf(program), startOf(program, this.#firstVersion)];
      return [program.name, keyOf(before) === keyOf(start) ? { ...before, ready: start.ready } : start];
    });
    this.#save(firstRecord(Object.fromEntries(starts)));
    this.#wanted = programs;
    this.#isBehind = false;
  }

  /** Goes on with the upgrade, by how the programs are. */
  upgrade(members: readonly ChangeMember[]): void {
    this.#versions.next(members);
  }

  /** Goes on with the change, by how the programs are. */
  change(members: readonly ChangeMember[]): void {
    if (this.#isBehind) {
      const { rollout } = this.#record;
      this.#save(withWanted(this.#record, { starts: this.#starts(), isDeployed: this.#versions.isDeployed }, members));
      this.#isBehind = false;
      // `members` is stale if a program has already started with the new options.
      if (this.#record.rollout !== rollout && Object.values(this.#record.versions).includes(this.#record.rollout!.to))
        return;
    }
    const record = this.#changes.next(this.#record, members);
    if (record !== this.#record) this.#save(record);
  }

  /** Begins to upgrade the programs. @throws QuorateError with code `in-fleet`, `no-versions`, `no-such-version` or `rollout-running` */
  deploy(version: string, members: readonly ChangeMember[]): void {
    this.#versions.deploy(version, members);
    this.#save(confirmed(this.#record, members));
  }

  /** Undoes the upgrade that is under way, or else the change. @throws QuorateError with code `no-rollout` */
  abort(): void {
    if (isUnderWay(this.#versions.status)) this.#versions.abort();
    else this.#save(withAbort(this.#record));
  }

  #save(record: ChangeRecord): void {
    const text = JSON.stringify(record);
    if (text !== this.#saved) writeJson(this.#path, record, PRIVATE);
    this.#saved = text;
    this.#record = record;
  }

  get status(): { readonly rollout: RolloutStatus | null; readonly change: RolloutStatus | null } {
    return { rollout: this.#versions.status, change: this.#changes.statusOf(this.#record) };
  }

  /** Removes the options from the disk: when no program runs, there is nothing to go back to. */
  forget(): void {
    rmSync(this.#path, { force: true });
  }

  /** Ends the questions to the gate. */
  close(): void {
    this.#versions.close();
    this.#changes.close();
  }
}
