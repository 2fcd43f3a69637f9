/**
 * A fleet's data in the coordination store, and pure functions that derive from it what each host should run. The data
 * consists of the plan, each host's status report, pending downloads, and the rollout state that the elected agent (the
 * controller) maintains.
 */
import { QuorateError } from '../../../core/errors.ts';
import { tryParseJson } from '../../../core/json.ts';
import type { Entry } from '../../../services/coordination/entry.ts';
import { storedProgramOptions, type ProgramOptions } from '../agent/options.ts';
import type { VersionSource } from '../agent/source.ts';
import type { ProgramState } from '../restarts/supervision.ts';
import {
  changeNumberOf,
  initialChangeRecord,
  isChanging,
  memberStartSpec,
  toStartSpec,
  withTarget,
  type ChangeMember,
  type ChangeRecord,
  type StartSpec,
} from '../rollout/changes.ts';
import type { RolloutRecord } from '../rollout/rollout.ts';
import { isInProgress, type RolloutStatus, type VersionRecord } from '../rollout/upgrades.ts';

/** The definition of a program in a fleet's plan: its options, and the hosts that should run it. */
export interface FleetProgram extends ProgramOptions {
  /** The hosts that run the program, by the names under which their agents joined. */
  readonly hosts: readonly string[];
}

/** The plan of a fleet: which programs should run on which hosts. */
export interface FleetPlan {
  readonly programs: Readonly<Record<string, FleetProgram>>;
  /**
   * The version that runs until the first `deploy`.
   *
   * @defaultValue each agent's last deployed version, or else its option `version`
   */
  readonly version?: string;
}

/** The status of one program, as its agent reports it to the fleet. */
export interface HostProgram {
  readonly name: string;
  readonly state: ProgramState;
  readonly version: string | null;
  readonly leader: boolean;
  /** How many times in a row the program has exited by itself. */
  readonly ends: number;
  /** `true` if the program has exited with code 0 and will not restart. */
  readonly finished?: true;
  /** The sequence number of the plan change that the program's options come from. */
  readonly change?: string;
}

/** The status that an agent reports to the fleet. */
export interface HostRecord {
  readonly programs: readonly HostProgram[];
  /** What the upgrade is waiting for, if this agent is the controller; otherwise `null`. */
  readonly controls: { readonly waitsFor: string | null; readonly stuck: boolean } | null;
  /** Like `controls`, for changes of the plan. */
  readonly changes: { readonly waitsFor: string | null; readonly stuck: boolean } | null;
  /**
   * The results of this host's finished downloads for pending deploys, by id: the reason for the failure, or `null`.
   */
  readonly fetched: Readonly<Record<string, string | null>>;
  /** The version that the agent must download before it can follow the plan. */
  readonly downloading?: string;
}

/**
 * The controller's state. It is stored as one value, so that upgrade steps and plan change steps cannot be reordered.
 */
export interface FleetRecord extends VersionRecord {
  /**
   * The plan change, with the revision of the plan that it reflects.
   */
  readonly change?: ChangeRecord & { readonly plan: string };
  /** Where to download recent versions, for hosts that were offline during their deploy. */
  readonly sources?: readonly Download[];
}

/** A version, and where to get it. */
export interface Download extends VersionSource {
  readonly version: string;
}

const EMPTY_RECORD: VersionRecord = { versions: {}, rollout: null };

/** A snapshot of a fleet's data in the store. */
export interface FleetView {
  readonly plan: FleetPlan;
  /** The revision of the plan; missing when there is none. */
  readonly planRevision?: bigint;
  readonly record: FleetRecord;
  /** The revision of the record; `0n` when there is none. */
  readonly revision: bigint;
  readonly hosts: ReadonlyMap<string, HostRecord>;
  /** The downloads that deploys wait for, by id. */
  readonly fetches?: ReadonlyMap<string, Download>;
}

/** Returns the name of a member: one program on one host, the unit of upgrades and restarts. */
export function memberName(host: string, program: string): string {
  return `${host}/${program}`;
}

/**
 * Whether a host is still downloading a version that already runs elsewhere. Such a host is treated as offline, so that
 * a slow download does not cause a rollback.
 */
function isCatchingUp({ hosts }: FleetView, host: string): boolean {
  const downloading = hosts.get(host)?.downloading;
  return (
    downloading !== undefined &&
    [...hosts.values()].some(({ programs }) => programs.some(({ version }) => version === downloading))
  );
}

/** Returns a member's current start options, or `undefined` if they come directly from the plan. */
function startSpecOf(view: FleetView, host: string, program: string): StartSpec | undefined {
  const { change } = view.record;
  return change === undefined ? undefined : memberStartSpec(change, memberName(host, program), program);
}

/** The version that a member should run, or `null` if its agent decides. */
export function targetVersionOf(view: FleetView, host: string, program: string): string | null {
  const { plan, record } = view;
  const initialVersion = (startSpecOf(view, host, program) ?? plan).version;
  return record.versions[memberName(host, program)] ?? record.deployed ?? initialVersion ?? null;
}

/**
 * Returns the options that a program on a host should run with now. During a rolling restart, it keeps its old start
 * options until the rollout reaches it.
 */
export function targetOptionsOf(view: FleetView, host: string, program: string): ProgramOptions {
  const planned = storedProgramOptions(view.plan.programs[program]!);
  const start = startSpecOf(view, host, program);
  if (start === undefined || JSON.stringify(start) === JSON.stringify(toStartSpec(planned, start.version)))
    return planned;
  const { cwd: _cwd, ...others } = planned;
  const { command, cwd, env, ready } = start;
  return { ...others, command, env, ready, ...(cwd !== null && { cwd }) };
}

/** Describes each planned program on each host for the rollout logic. */
export function membersOf(view: FleetView): readonly ChangeMember[] {
  const { change } = view.record;
  return Object.entries(view.plan.programs).flatMap(([programName, { hosts, stateless }]) =>
    hosts.map((host) => {
      const name = memberName(host, programName);
      const reported = view.hosts.get(host)?.programs.find((program) => program.name === programName);
      const version = targetVersionOf(view, host, programName) ?? reported?.version ?? '';
      const isBehind =
        change !== undefined && isChanging(change, name) && reported?.change !== changeNumberOf(change, name);
      const isCurrent = (reported?.version ?? '') === version && !isBehind;
      const isOffline = !view.hosts.has(host) || isCatchingUp(view, host);
      const consecutiveExits = isCurrent ? (reported?.ends ?? 0) : 0;
      const isFinished = reported?.finished === true && isCurrent;
      return {
        name,
        program: programName,
        version,
        isReady: (reported?.state === 'ready' && isCurrent) || isFinished,
        isFinished,
        hasEnded: reported?.state === 'exited',
        isLeader: reported?.leader === true,
        ends: consecutiveExits,
        group: programName,
        isAway: isOffline,
        stateless,
      };
    }),
  );
}

/** Returns the record updated to the current plan. Starts a change if the plan requires restarts. */
export function withPlan(view: FleetView): FleetRecord {
  const { plan, planRevision, record } = view;
  if (planRevision === undefined || record.change?.plan === String(planRevision)) return record;
  const programs = Object.entries(plan.programs);
  const startSpecs = Object.fromEntries(
    programs.map(([name, program]) => [name, toStartSpec(program, plan.version ?? null)]),
  );
  const target = { starts: startSpecs, isDeployed: record.deployed !== undefined };
  const change = withTarget(record.change ?? initialChangeRecord(startSpecs), target, membersOf(view));
  return { ...record, change: { ...change, plan: String(planRevision) } };
}

/** The status of a fleet. */
export interface FleetStatus {
  readonly hosts: readonly ({ readonly host: string } & HostRecord)[];
  /** The programs that should run but are not ready, each as `host/program`. */
  readonly missing: readonly string[];
  /** The host whose agent carries out upgrades; `null` while the agents choose one. */
  readonly controller: string | null;
  /** The last upgrade; `null` when there was none. */
  readonly rollout: RolloutStatus | null;
  /**
   * The status of the last change of the plan that required restarts. Such changes are numbered, and `to` and `from`
   * hold these numbers instead of versions. `null` or missing when there was none.
   */
  readonly change?: RolloutStatus | null;
}

/** Builds a view from a fleet's store entries. */
export function buildView(prefix: string, entries: Iterable<Entry>): FleetView {
  let plan: FleetPlan = { programs: {} };
  let record = EMPTY_RECORD;
  let revision = 0n;
  let planRevision: bigint | undefined;
  const hosts = new Map<string, HostRecord>();
  const fetches = new Map<string, Download>();
  for (const entry of entries) {
    const key = entry.key.slice(prefix.length);
    if (key === 'plan') [plan, planRevision] = [parseEntry(entry) as FleetPlan, entry.revision];
    else if (key === 'versions') [record, revision] = [parseEntry(entry) as FleetRecord, entry.revision];
    else if (key.startsWith('fetches/')) fetches.set(String(entry.revision), parseEntry(entry) as Download);
    else if (key.startsWith('hosts/')) {
      const host = parseHost(entry.text);
      if (host !== null) hosts.set(key.slice('hosts/'.length), host);
    }
  }
  return { plan, record, revision, hosts, fetches, ...(planRevision !== undefined && { planRevision }) };
}

/**
 * Parses the JSON value of a store entry.
 *
 * @throws QuorateError with code `state-damaged`. It omits the parser's error, which would quote program options
 */
function parseEntry({ key, text }: Entry): unknown {
  try {
    return JSON.parse(text);
  } catch {
    throw new QuorateError(
      'state-damaged',
      `the key ${key} of the store is not JSON; delete it, and set the plan again`,
    );
  }
}

/** Parses an agent's report. Returns `null` if it is invalid, so that one bad host does not block the others. */
function parseHost(text: string): HostRecord | null {
  const record = tryParseJson(text) as HostRecord | null | undefined;
  return Array.isArray(record?.programs) ? record : null;
}

/** Builds the public status from a view. */
export function toFleetStatus(view: FleetView): FleetStatus {
  const hosts = Array.from(view.hosts, ([host, record]) => ({ host, ...record }));
  const controller = hosts.find(({ controls }) => controls !== null);
  const toStatus = (
    rollout: RolloutRecord | null | undefined,
    progress: HostRecord['changes'] | undefined,
  ): RolloutStatus | null => {
    if (!isInProgress(rollout)) return rollout ? { ...rollout, waitsFor: null, stuck: false } : null;
    return { ...rollout!, ...(progress ?? { waitsFor: 'the agents to choose a controller', stuck: false }) };
  };
  return {
    hosts,
    missing: membersOf(view)
      .filter(({ isReady }) => !isReady)
      .map(({ name }) => name),
    controller: controller?.host ?? null,
    rollout: toStatus(view.record.rollout, controller?.controls),
    change: toStatus(withPlan(view).change?.rollout, hosts.find(({ changes }) => changes)?.changes),
  };
}
