import { existsSync } from 'node:fs';
import { join } from 'node:path';
import type { Clock } from '../../../core/clock.ts';
import { QuorateError } from '../../../core/errors.ts';
import type { Report } from '../../../core/report.ts';
import type { RolloutMember } from '../rollout/rollout.ts';
import {
  Upgrades,
  withAbort,
  endWatchPeriod,
  withRollout,
  type RolloutStatus,
  type VersionRecord,
} from '../rollout/upgrades.ts';
import { checkVersion, type AgentSettings } from './options.ts';
import { readJson, writeJson } from './state-files.ts';

/** Persists the version that each of an agent's programs should run, and drives upgrades. */
export class Versions {
  readonly #path: string;
  readonly #settings: AgentSettings;
  readonly #clock: Clock;
  readonly #report: Report;
  /** The record as stored on disk. */
  #record: VersionRecord;
  #upgrades: Upgrades;
  /** Whether versions are set externally, such as by a fleet, so that this agent runs no upgrades itself. */
  #isExternal = false;

  /**
   * Resumes any upgrade that a previous agent started.
   *
   * @param report - receives failures of the gate, the user's check of a new version
   */
  constructor(directory: string, settings: AgentSettings, clock: Clock, report: Report) {
    this.#report = report;
    this.#path = join(directory, 'versions.json');
    this.#settings = settings;
    this.#clock = clock;
    this.#record = (readJson(this.#path) as VersionRecord | null) ?? { versions: {}, rollout: null };
    this.#upgrades = new Upgrades(this.#record, settings, clock, report);
  }

  /**
   * Returns the version that a deploy or a fleet assigned to a program, or `null` if it runs the initial version or has
   * none.
   */
  versionOf(program: string): string | null {
    if (this.#settings.versions === null) return null;
    const { versions, deployed = null } = this.#record;
    return Object.hasOwn(versions, program) ? versions[program]! : deployed;
  }

  /** Whether any upgrade has completed. */
  get isDeployed(): boolean {
    return this.#record.deployed !== undefined;
  }

  /**
   * Starts an upgrade from the programs' current versions.
   *
   * @throws QuorateError with code `in-fleet`, `no-versions`, `no-such-version` or `rollout-running`
   */
  deploy(version: string, members: readonly RolloutMember[]): void {
    if (this.#isExternal)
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
        endWatchPeriod(this.#record, version, members, this.status),
        version,
        from,
        this.status?.stuck === true,
      ),
    );
  }

  /** Rolls back the upgrade in progress. @throws QuorateError with code `no-rollout` */
  abort(): void {
    this.#begin(withAbort(this.#record));
  }

  /** Sets versions that were decided externally. The last deploy is kept, in case the fleet's store loses it. */
  set(versions: Readonly<Record<string, string>>, deployed = this.#record.deployed): void {
    this.#isExternal = true;
    const record = { versions, rollout: null, ...(deployed !== undefined && { deployed }) };
    if (JSON.stringify(record) !== JSON.stringify(this.#record)) this.#begin(record);
  }

  #begin(record: VersionRecord): void {
    if (record === this.#record) return;
    this.#save(record);
    this.#upgrades.close();
    this.#upgrades = new Upgrades(record, this.#settings, this.#clock, this.#report);
  }

  /** Advances the upgrade, based on the programs' states. */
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
