import type { Entry } from '../../../services/coordination/entry.js';
import type { ProgramOptions } from '../agent/options.js';
import type { ProgramState } from '../restarts/supervision.js';
import type { RolloutMember } from '../rollout/rollout.js';
import type { RolloutStatus, VersionRecord } from '../rollout/upgrades.js';

/** A program of a fleet. */
export interface FleetProgram extends ProgramOptions {
  /** The hosts that run it, by the names under which their agents joined. */
  readonly hosts: readonly string[];
}

/** What should run where. */
export interface FleetPlan {
  readonly programs: Readonly<Record<string, FleetProgram>>;
  /** The version that runs until the first `deploy`. @defaultValue that of each agent */
  readonly version?: string;
}

/** What an agent tells the fleet of a program. */
export interface HostProgram {
  readonly name: string;
  readonly state: ProgramState;
  readonly version: string | null;
  readonly leader: boolean;
  readonly ends: number;
  /** There for a job that has ended with code 0. */
  readonly finished?: true;
}

/** What an agent tells the fleet. */
export interface HostRecord {
  readonly programs: readonly HostProgram[];
  /** What its upgrade waits for, if this agent is the controller; otherwise `null`. */
  readonly controls: { readonly waitsFor: string | null; readonly stuck: boolean } | null;
}

const EMPTY: VersionRecord = { versions: {}, rollout: null };

/** All that a fleet has stored, as of one moment. */
export interface FleetView {
  readonly plan: FleetPlan;
  readonly record: VersionRecord;
  /** The revision of the record; `0n` when there is none. */
  readonly revision: bigint;
  readonly hosts: ReadonlyMap<string, HostRecord>;
}

/** A program on a host: what is upgraded, and restarted, alone. */
export function memberName(host: string, program: string): string {
  return `${host}/${program}`;
}

/** The version that a member should run; `null` when that is for its agent to say. */
export function versionIn({ plan, record }: FleetView, member: string): string | null {
  return record.versions[member] ?? record.deployed ?? plan.version ?? null;
}

/** All members that should run. */
export function membersOf(view: FleetView): readonly RolloutMember[] {
  return Object.entries(view.plan.programs).flatMap(([group, { hosts }]) =>
    hosts.map((host) => {
      const name = memberName(host, group);
      const found = view.hosts.get(host)?.programs.find((program) => program.name === group);
      const version = versionIn(view, name) ?? found?.version ?? '';
      const isRight = (found?.version ?? '') === version;
      const isFinished = found?.finished === true && isRight;
      return {
        name,
        version,
        isReady: (found?.state === 'ready' && isRight) || isFinished,
        isFinished,
        isLeader: found?.leader === true,
        ends: isRight ? (found?.ends ?? 0) : 0,
        group,
        isAway: !view.hosts.has(host),
      };
    }),
  );
}

/** How a fleet is. */
export interface FleetStatus {
  readonly hosts: readonly ({ readonly host: string } & HostRecord)[];
  /** The members that should run and are not ready, as `host/program`. */
  readonly missing: readonly string[];
  /** The host whose agent carries out upgrades; `null` while the agents choose one. */
  readonly controller: string | null;
  /** The last upgrade; `null` when there was none. */
  readonly rollout: RolloutStatus | null;
}

/** What entries of the store say. */
export function viewOf(prefix: string, entries: Iterable<Entry>): FleetView {
  let plan: FleetPlan = { programs: {} };
  let record = EMPTY;
  let revision = 0n;
  const hosts = new Map<string, HostRecord>();
  for (const entry of entries) {
    const key = entry.key.slice(prefix.length);
    if (key === 'plan') plan = JSON.parse(entry.text) as FleetPlan;
    else if (key === 'versions') [record, revision] = [JSON.parse(entry.text) as VersionRecord, entry.revision];
    else if (key.startsWith('hosts/')) {
      const host = parseHost(entry.text);
      if (host !== null) hosts.set(key.slice('hosts/'.length), host);
    }
  }
  return { plan, record, revision, hosts };
}

/** What an agent has told; `null` for what none of ours writes, so that one bad host does not stop the others. */
function parseHost(text: string): HostRecord | null {
  try {
    const record = JSON.parse(text) as HostRecord | null;
    return Array.isArray(record?.programs) ? record : null;
  } catch {
    return null;
  }
}

/** What people see of it. */
export function statusOf(view: FleetView): FleetStatus {
  const hosts = Array.from(view.hosts, ([host, record]) => ({ host, ...record }));
  const controller = hosts.find(({ controls }) => controls !== null);
  const { rollout } = view.record;
  const isOver = rollout === null || rollout.phase === 'done' || rollout.phase === 'reverted';
  const progress = controller?.controls ?? { waitsFor: 'the agents to choose a controller', stuck: false };
  return {
    hosts,
    missing: membersOf(view)
      .filter(({ isReady }) => !isReady)
      .map(({ name }) => name),
    controller: controller?.host ?? null,
    rollout: rollout && { ...rollout, ...(isOver ? { waitsFor: null, stuck: false } : progress) },
  };
}
