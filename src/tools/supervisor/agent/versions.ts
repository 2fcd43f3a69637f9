import { existsSync } from 'node:fs';
import { join } from 'node:path';
import type { Clock } from '../../../base/core/clock.js';
import { QuorateError } from '../../../base/core/errors.js';
import type { Report } from '../../../base/core/report.js';
import type { RolloutMember } from '../rollout/rollout.js';
import {
  Upgrades,
  withAbort,
  withoutWatch,
  withRollout,
  type RolloutStatus,
  type VersionRecord,
} from '../rollout/upgrades.js';
import { checkVersion, type AgentSettings } from './options.js';
import { readJson, writeJson } from './state-files.js';

/** The version that each program of an agent should run, on disk, and the upgrade that changes it. */
export class Versions {
  readonly #path: string;
  readonly #settings: AgentSettings;
  readonly #clock: Clock;
  readonly #report: Report;
  /** What is on disk. */
  #record: VersionRecord;
  #upgrades: Upgrades;
  /** Whether others say what runs, and this agent does not upgrade by itself. */
  #isGiven = false;

  /**
   * Goes on with what another agent has begun.
   *
   * @param report - gets the failures of the gate
   */
  constructor(directory: string, settings: AgentSettings, clock: Clock, report: Report) {
    this.#report = report;
    this.#path = join(directory, 'versions.json');
    this.#settings = settings;
    this.#clock = clock;
    this.#record = (readJson(this.#path) as VersionRecord | null) ?? { versions: {}, rollout: null };
    this.#upgrades = new Upgrades(this.#record, settings, clock, report);
  }

  /** The version that a deploy or a fleet has given a program; `null` when it has the first one, or none. */
  of(program: string): string | null {
    if (this.#settings.versions === null) return null;
    const { versions, deployed = null } = this.#record;
    return Object.hasOwn(versions, program) ? versions[program]! : deployed;
  }

  /** Whether an upgrade was done. */
  get isDeployed(): boolean {
    return this.#record.deployed !== undefined;
  }

  /** Begins to upgrade programs from the versions that they have. @throws QuorateError with code `in-fleet`, `no-versions`, `no-such-version` or `rollout-running` */
  deploy(version: string, members: readonly RolloutMember[]): void {
    if (this.#isGiven)
      throw new QuorateError('in-fleet', 'the agent is part of a fleet; deploy through the fleet instead');
    const folder = join(requireVersions(this.#settings.versions), checkVersion(version));
    if (!existsSync(folder))
      throw new QuorateError(
        'no-such-version',
        `there is no folder ${folder}; put the version there first, or give its URL and SHA-256`,
      );
    const from = Object.fromEntries(members.map((member) => [member.name, member.version]));
    this.#begin(
      withRollout(
        withoutWatch(this.#record, version, members, this.status),
        version,
        from,
        this.status?.stuck === true,
      ),
    );
  }

  /** Undoes the upgrade that is under way. @throws QuorateError with code `no-rollout` */
  abort(): void {
    this.#begin(withAbort(this.#record));
  }

  /** Takes over versions that others have decided on. */
  set(versions: Readonly<Record<string, string>>): void {
    this.#isGiven = true;
    if (JSON.stringify(versions) !== JSON.stringify(this.#record.versions) || this.#record.rollout !== null)
      this.#begin({ versions, rollout: null });
  }

  #begin(record: VersionRecord): void {
    if (record === this.#record) return;
    this.#save(record);
    this.#upgrades.close();
    this.#upgrades = new Upgrades(record, this.#settings, this.#clock, this.#report);
  }

  /** Goes on with the upgrade, by how the programs are. */
  next(members: readonly RolloutMember[]): void {
    this.#save(this.#upgrades.next(members));
  }

  #save(record: VersionRecord): void {
    if (record === this.#record) return;
    writeJson(this.#path, record);
    this.#record = record;
  }

  get status(): RolloutStatus | null {
    return this.#upgrades.status;
  }

  close(): void {
    this.#upgrades.close();
  }
}

/** Returns the folder of versions. @throws QuorateError with code `no-versions` if there is none */
export function requireVersions(versions: string | null): string {
  if (versions !== null) return versions;
  const message =
    'the programs have no versions; set the option versions to a folder with a subfolder for each version';
  throw new QuorateError('no-versions', message);
}
