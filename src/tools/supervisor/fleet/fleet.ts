import { InvalidOptionError, isQuorateError, QuorateError } from '../../../core/errors.ts';
import { checkNumber, checkOptionKeys, checkOptions } from '../../../core/options.ts';
import { type Report, type ReportOptions, Reporter, type Warner } from '../../../core/report.ts';
import { refuseUnknownKeys } from '../../../core/unknown-keys.ts';
import { checkSignal, sleep, retryTemporary } from '../../../core/waiting/index.ts';
import { nullOnError } from '../../../engines/client/errors.ts';
import type { CallOptions } from '../../../host/requests/call-options.ts';
import type { CoordinationStore } from '../../../services/coordination/store.ts';
import type { Agent } from '../agent/agent.ts';
import { PROGRAM_KEYS, checkPrograms, checkVersion, checkProgramEntries, checkRedacted } from '../agent/options.ts';
import { checkDeploy, type VersionSource } from '../agent/source.ts';
import { confirmChange } from '../rollout/changes.ts';
import { checkRollout, type RolloutOptions } from '../rollout/rollout.ts';
import {
  isInProgress,
  withAbort,
  endWatchPeriod,
  withRollout,
  type Gate,
  type UpgradeRules,
} from '../rollout/upgrades.ts';
import { isFetched, withSource } from './fetches.ts';
import { FleetMember } from './fleet-member.ts';
import {
  membersOf,
  toFleetStatus,
  buildView,
  withPlan,
  type Download,
  type FleetPlan,
  type FleetRecord,
  type FleetStatus,
  type FleetView,
} from './view.ts';

/** How often a deploy checks whether the agents have its version, in milliseconds. */
const POLL_MS = 250;

/** Options of a {@link Fleet}. Use the same options for all agents of a fleet. */
export interface FleetOptions extends ReportOptions {
  /** The pace of upgrades. */
  readonly rollout?: RolloutOptions;
  /**
   * Called during an upgrade to decide whether the new version is good.
   *
   * @defaultValue none: a version counts as good when its programs are ready
   */
  readonly gate?: Gate;
  /** How often to call `gate`, in milliseconds. @defaultValue 5000 */
  readonly gateMs?: number;
  /**
   * How long a silent agent still counts as alive, in milliseconds.
   *
   * @defaultValue 15,000, the same as the default TTL of locks
   */
  readonly ttlMs?: number;
}

/**
 * Runs programs on several machines. A coordination store holds the plan of what runs where, and the agent on each
 * machine follows it. The agents elect a controller to carry out upgrades; if it dies, another agent continues.
 *
 * Anyone who can write to the store can run programs on all these machines.
 *
 * A slow download on a host that was offline causes no rollback. The fleet remembers the URLs of ten earlier versions.
 * Keep them valid, or copy the folder there.
 */
export class Fleet {
  readonly #store: CoordinationStore;
  readonly #prefix: string;
  readonly #name: string;
  readonly #rules: UpgradeRules;
  readonly #ttlMs: number;
  readonly #report: Report;
  readonly #warner: Warner;

  /** @throws InvalidOptionError */
  constructor(store: CoordinationStore, name: string, options: FleetOptions = {}) {
    const { rollout, gate = null, gateMs = 5000, ttlMs = 15_000 } = options;
    checkOptionKeys('Fleet', options, 'rollout gate gateMs ttlMs onError log');
    const reporter = (this.#warner = new Reporter(options));
    this.#report = reporter.failures('a member of the fleet has a problem');
    this.#store = store;
    this.#name = checkName('name', name);
    this.#prefix = `fleets/${name}/`;
    this.#rules = { rollout: checkRollout(rollout), gate, gateMs: checkNumber('gateMs', gateMs, { min: 1 }) };
    this.#ttlMs = checkNumber('ttlMs', ttlMs, { min: 1000 });
  }

  /**
   * Sets what should run where, and resolves once the plan is stored. Agents start and stop programs at once. Programs
   * whose `command`, `cwd` or `env` changed restart one after the other, as in an upgrade, and roll back if that fails:
   * see `change` in {@link Fleet.status}.
   *
   * @throws InvalidOptionError; QuorateError with code `unknown-option` for any unknown key; the errors of the store
   */
  async set(plan: FleetPlan, options?: CallOptions): Promise<void> {
    const { programs, version } = checkRedacted(plan, () => checkOptions('plan', plan, 'an object with programs'));
    refuseUnknownKeys('a plan', plan, 'programs version');
    for (const [program, definition] of checkProgramEntries(programs)) {
      refuseUnknownKeys(`programs.${program}`, definition, `${PROGRAM_KEYS} hosts`);
      const { hosts, ...programOptions } = definition;
      checkPrograms({ [program]: programOptions });
      if (!Array.isArray(hosts)) throw new InvalidOptionError(`programs.${program}.hosts`, hosts, 'a list of hosts');
      for (const host of hosts as readonly string[]) checkName(`programs.${program}.hosts`, host);
    }
    if (version !== undefined) checkVersion(version);
    const text = JSON.stringify({ programs, version });
    await this.#recordOldPlan(options);
    await this.#store.put(`${this.#prefix}plan`, text, checkCall(options, this.#warner));
  }

  /**
   * Copies the current plan into the stored rollout state (`FleetRecord`) before it is overwritten, unless the elected
   * controller has already done so. A rollback of the new plan needs that copy. Skipped if no agent supports rolling
   * plan changes, as shown by `changes` in its report.
   */
  async #recordOldPlan(options: CallOptions | undefined): Promise<void> {
    const withCurrentPlan = (view: FleetView): FleetRecord => {
      try {
        return [...view.hosts.values()].some(({ changes }) => changes !== undefined) ? withPlan(view) : view.record;
      } catch {
        return view.record; // an invalid hand-written plan, which the new plan replaces
      }
    };
    await nullOnError('state-damaged', this.#updateRecord(withCurrentPlan, options));
  }

  /**
   * Upgrades all programs to a version, one after the other, on all hosts. Resolves once the request is stored. The
   * controller then performs the upgrade. With `url` and `sha256`, first waits until all running agents have downloaded
   * the version: see {@link Agent.fetch}.
   *
   * @throws QuorateError with code `rollout-running` if another upgrade has not yet reached its `watchMs` period, or
   * `no-versions` if there is no version to roll back to; `no-such-version` if a download fails, or `no-agent` if no
   * agent runs to make it; also any error of the store
   */
  async deploy(version: string, options?: CallOptions & Partial<VersionSource>): Promise<void> {
    checkVersion(version);
    const { call, source } = checkDeploy(options);
    if (source === null) return this.#updateRecord((view) => withDeploy(view, version), call);
    withDeploy(await this.#view(call), version); // validate early, to avoid a pointless download
    const download = { version, ...source };
    await this.#fetch(download, call);
    await this.#updateRecord((view) => withSource(withDeploy(view, version), download), call);
  }

  /** Waits until the agents have downloaded a version. The request is withdrawn when this call or process ends. */
  async #fetch(download: Download, call: CallOptions): Promise<void> {
    const store = this.#store;
    await using session = await store.openSession({ ...call, ttlMs: this.#ttlMs, onError: this.#report });
    const key = `${this.#prefix}fetches/${session.id}`;
    const id = String(await store.put(key, JSON.stringify(download), { ...call, session }));
    while (!isFetched(await this.#view(call), id)) {
      session.requireValid();
      await sleep(store.clock, POLL_MS, call.signal);
    }
  }

  /**
   * Rolls back the upgrade in progress. If there is none, rolls back the change of the plan in progress.
   *
   * @throws QuorateError with code `no-rollout` if neither is in progress, and any error of the store
   */
  async abort(options?: CallOptions): Promise<void> {
    await this.#updateRecord((view) => {
      const { change } = withPlan(view);
      if (change === undefined || isInProgress(view.record.rollout)) return withAbort(view.record);
      return { ...view.record, change: withAbort(change) };
    }, options);
  }

  /** Updates the record, and retries if the controller writes it concurrently. */
  async #updateRecord(change: (view: FleetView) => FleetRecord, options: CallOptions | undefined): Promise<void> {
    const call = checkCall(options, this.#warner);
    const attempt = async (): Promise<void> => {
      const view = await this.#view(call);
      const record = change(view);
      if (record === view.record) return;
      await this.#store.put(`${this.#prefix}versions`, JSON.stringify(record), { ...call, ifRevision: view.revision });
    };
    const retries = { ...call, clock: this.#store.clock, backoffMs: 10, maxBackoffMs: 1000 };
    await retryTemporary(retries, attempt, (error) => isQuorateError(error, 'conflict'));
  }

  async #view(call: CallOptions): Promise<FleetView> {
    return buildView(this.#prefix, (await this.#store.list(this.#prefix, call)).entries);
  }

  /** Returns the status of the fleet, from the latest reports of its agents. */
  async status(options?: CallOptions): Promise<FleetStatus> {
    return toFleetStatus(await this.#view(checkCall(options, this.#warner)));
  }

  /**
   * Adds an agent to the fleet. The agent then runs the programs that the plan assigns to its host. While the store is
   * unreachable, the agent keeps its current programs.
   *
   * @param host - the name of this machine in the plan; it must be different for each agent
   */
  join(agent: Agent, host: string): FleetMember {
    return new FleetMember(this, {
      agent,
      host: checkName('host', host),
      store: this.#store,
      prefix: this.#prefix,
      name: this.#name,
      rules: this.#rules,
      ttlMs: this.#ttlMs,
      report: this.#report,
    });
  }
}

/** Returns the record with a new upgrade started. @throws QuorateError with code `rollout-running` or `no-versions` */
function withDeploy(view: FleetView, version: string): FleetRecord {
  const members = membersOf(view);
  const unversioned = members.find((member) => member.version === '');
  if (members.length === 0 || unversioned !== undefined)
    throw new QuorateError(
      'no-versions',
      `${unversioned?.name ?? 'the fleet'} has no version to roll back to; set one in the plan`,
    );
  const { change } = view.record;
  const status = toFleetStatus(view).rollout;
  const record = withRollout(
    endWatchPeriod(view.record, version, members, status),
    version,
    Object.fromEntries(members.map((member) => [member.name, member.version])),
    status?.stuck === true,
  );
  if (change === undefined || record === view.record) return record;
  return { ...record, change: { ...confirmChange(change, members), plan: change.plan } };
}

function checkCall(options: CallOptions | undefined, warner: Warner): CallOptions {
  return { signal: checkSignal(checkOptionKeys('a call of Fleet', options, 'signal', warner)?.signal) };
}

function checkName(option: string, name: string): string {
  if (typeof name === 'string' && /^[a-z\d][\w.-]{0,63}$/i.test(name)) return name;
  throw new InvalidOptionError(option, name, 'a name of letters, digits, dots, dashes and underscores, 64 at most');
}
