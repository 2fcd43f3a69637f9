/**
 * Connects a supervisor agent to a fleet through a coordination store. Background loops watch the plan (which programs
 * run on which hosts), publish this host's status, download missing versions, and campaign for the role of controller,
 * which drives rollouts.
 */
import { copyData } from '../../../core/copy-data.ts';
import { reasonOf } from '../../../core/reason.ts';
import { type Report, Reporter } from '../../../core/report.ts';
import { backOffMs, sleepInBackground, waitAtMost, Lifetime } from '../../../core/waiting/index.ts';
import type { Entry } from '../../../services/coordination/entry.ts';
import { Election } from '../../../services/coordination/recipes/election.ts';
import type { CoordinationStore } from '../../../services/coordination/store.ts';
import type { PartCommand } from '../../inspect/part.ts';
import type { Agent } from '../agent/agent.ts';
import { hasFinished } from '../agent/status.ts';
import { changeNumberOf } from '../rollout/changes.ts';
import type { UpgradeRules } from '../rollout/upgrades.ts';
import { Controller } from './controller.ts';
import { HostFetches } from './fetches.ts';
import type { Fleet } from './fleet.ts';
import {
  memberName,
  targetOptionsOf,
  toFleetStatus,
  targetVersionOf,
  buildView,
  type Download,
  type FleetStatus,
  type FleetView,
  type HostRecord,
} from './view.ts';

/** Options of {@link FleetMember}. */
interface FleetMemberOptions {
  readonly agent: Agent;
  readonly host: string;
  readonly store: CoordinationStore;
  readonly prefix: string;
  readonly name: string;
  readonly rules: UpgradeRules;
  readonly ttlMs: number;
  readonly report?: Report;
}

/** The interval of status reports and controller steps, in milliseconds. */
const POLL_MS = 200;
/** How long `close` waits for the store to end the sessions, in milliseconds. */
const CLOSE_MS = 2000;
/** The backoff before a loop restarts, for example after a store outage. */
const BACK_OFF = { backoffMs: 250, maxBackoffMs: 2000 };

/**
 * An agent's membership in a fleet. It follows the plan, reports the status of its programs, and acts as the controller
 * if elected.
 */
export class FleetMember implements AsyncDisposable {
  /** Identifies this kind of part to the `quorate/inspect` status page. */
  readonly kind = 'fleet';
  /** The commands that operators can run on the `quorate/inspect` status page. */
  readonly commands: Readonly<Record<string, PartCommand>>;
  readonly #options: Required<FleetMemberOptions>;
  readonly #entries = new Map<string, Entry>();
  readonly #lifetime = new Lifetime('the membership in the fleet');
  readonly #loops: Promise<unknown>;
  readonly #fetches: HostFetches;
  /**
   * A version that this host needs but has not downloaded yet. The plan is not applied to the agent until the download
   * is done.
   */
  #missingDownload: Download | undefined;
  #view: FleetView | null = null;
  /** The programs and versions last passed to the agent, as JSON. */
  #appliedJson = '';
  /** For each program, the sequence number of the plan change that its current options come from. */
  #changeByProgram: ReadonlyMap<string, string> = new Map();
  #upgradeProgress: HostRecord['controls'] = null;
  #changeProgress: HostRecord['controls'] = null;
  #problem: string | null = null;

  /** @internal */
  constructor(fleet: Fleet, options: FleetMemberOptions) {
    this.#options = {
      ...options,
      report: options.report ?? new Reporter({}).failures('a member of the fleet has a problem'),
    };
    const version = { type: 'text', description: 'the new version' } as const;
    this.commands = {
      deploy: {
        description: 'Upgrades the programs of all hosts, one after the other, and rolls back if the version is bad.',
        args: { version },
        run: (args, signal) => fleet.deploy(String(args.version), { signal }),
      },
      abort: {
        description: 'Rolls back the upgrade in progress, or else the change of the plan.',
        run: (_, signal) => fleet.abort({ signal }),
      },
    };
    this.#fetches = new HostFetches(options.agent, options.host);
    this.#loops = Promise.all([
      this.#watchStore(),
      this.#publishStatus(),
      this.#runElection(),
      this.#downloadMissing(),
    ]);
  }

  /** Returns the status of the fleet, as this host knows it. */
  status(): (FleetStatus & { readonly problem: string | null }) | null {
    return this.#view && { ...copyData(toFleetStatus(this.#view)), problem: this.#problem };
  }

  /** Repeats an action with backoff until the member is closed. */
  async #repeatUntilClosed(action: () => Promise<void>): Promise<void> {
    const { signal } = this.#lifetime;
    const { clock } = this.#options.store;
    for (let attempts = 1; !signal.aborted; attempts++) {
      const startedAt = clock.now();
      try {
        await action();
      } catch (error) {
        if (signal.aborted) return;
        this.#problem = reasonOf(error);
        this.#options.report(error);
      }
      if (clock.now() - startedAt > BACK_OFF.maxBackoffMs) attempts = 1;
      await sleepInBackground(clock, backOffMs(BACK_OFF, attempts), signal);
    }
  }

  /** Watches the fleet's keys in the store, and applies each change. */
  #watchStore(): Promise<void> {
    const { store, prefix } = this.#options;
    return this.#repeatUntilClosed(async () => {
      for await (const event of store.watch(prefix, { signal: this.#lifetime.signal })) {
        if (event.type === 'resync') this.#entries.clear();
        if (event.type === 'resync') for (const entry of event.entries) this.#entries.set(entry.key, entry);
        else if (event.type === 'put') this.#entries.set(event.entry.key, event.entry);
        else this.#entries.delete(event.key);
        this.#view = buildView(prefix, this.#entries.values());
        this.#fetches.follow(this.#view);
        this.#applyPlan();
        this.#problem = null;
      }
    });
  }

  /** Downloads a version that was deployed while this host was offline. */
  #downloadMissing(): Promise<void> {
    const { agent } = this.#options;
    const { signal } = this.#lifetime;
    return this.#repeatUntilClosed(async () => {
      const missing = this.#missingDownload;
      if (missing === undefined) return;
      if (agent.downloads.lacks(missing.version)) await agent.fetch(missing.version, missing, { signal });
      this.#applyPlan();
    });
  }

  /** Passes this host's programs to the agent. Without a plan, the agent keeps its current programs. */
  #applyPlan(): void {
    const { agent, host, prefix } = this.#options;
    if (!this.#entries.has(`${prefix}plan`)) return;
    const view = this.#view!;
    this.#missingDownload = this.#fetches.missing(view);
    if (this.#missingDownload !== undefined) return;
    const hostPrograms = Object.entries(view.plan.programs).filter(([, { hosts }]) => hosts.includes(host));
    const versions = hostPrograms.flatMap(([name]): [string, string][] => {
      const version = targetVersionOf(view, host, name);
      return version === null ? [] : [[name, version]];
    });
    const programs = Object.fromEntries(hostPrograms.map(([name]) => [name, targetOptionsOf(view, host, name)]));
    const { deployed } = view.record;
    const text = JSON.stringify([programs, versions, deployed]);
    // Skip the call if this host's programs are unchanged, as when the event was only a host's status report.
    if (text !== this.#appliedJson)
      agent.setPrograms(programs, Object.fromEntries(versions), ...(deployed ? [deployed] : []));
    this.#appliedJson = text;
    const { change } = view.record;
    this.#changeByProgram = new Map(
      hostPrograms.map(([name]) => [name, change ? changeNumberOf(change, memberName(host, name)) : '0']),
    );
  }

  /** Publishes the programs' status for as long as this agent lives. */
  #publishStatus(): Promise<void> {
    const { store, prefix, host, ttlMs, report: onError } = this.#options;
    const { signal } = this.#lifetime;
    return this.#repeatUntilClosed(async () => {
      await using session = await store.openSession({ ttlMs, signal, onError });
      for (
        let lastPublished = '';
        !session.signal.aborted && !signal.aborted;
        await sleepInBackground(store.clock, POLL_MS, signal)
      ) {
        const text = JSON.stringify(this.#buildHostRecord());
        if (text !== lastPublished) await store.put(`${prefix}hosts/${host}`, text, { session, signal });
        lastPublished = text;
      }
    });
  }

  /**
   * Builds this host's status report. `ends` counts a program's consecutive exits. `controls` and `changes` hold the
   * progress of the upgrade and of the plan change, while this agent drives them.
   */
  #buildHostRecord(): HostRecord {
    const { programs } = this.#options.agent.status();
    return {
      programs: programs.map(({ name, state, version, leader, ends, lastEnd }) => ({
        ...{ name, state, version, leader, ends },
        ...(hasFinished(state, lastEnd) && { finished: true }),
        ...(this.#changeByProgram.has(name) && { change: this.#changeByProgram.get(name)! }),
      })),
      controls: this.#upgradeProgress,
      changes: this.#changeProgress,
      fetched: this.#fetches.results,
      ...(this.#missingDownload && { downloading: this.#missingDownload.version }),
    };
  }

  /** Campaigns for the controller role, and drives upgrades and plan changes while elected. */
  #runElection(): Promise<void> {
    const { store, name, host, ttlMs, report: onError } = this.#options;
    const { signal } = this.#lifetime;
    return this.#repeatUntilClosed(async () => {
      // Two controllers do no harm, because each writes only if the record is unchanged.
      const election = new Election(store, `fleet-${name}`, { owner: host, ttlMs, onError, unsafe: true });
      await using grant = await election.campaign({ signal });
      await this.#control(() => !grant.signal.aborted);
    });
  }

  async #control(shouldControl: () => boolean): Promise<void> {
    const { signal } = this.#lifetime;
    const controller = new Controller(this.#options);
    try {
      for (; shouldControl() && !signal.aborted; await sleepInBackground(this.#options.store.clock, POLL_MS, signal)) {
        if (this.#view === null) continue;
        const progress = await controller.next(this.#view, signal);
        this.#changeProgress = progress.change;
        this.#upgradeProgress = progress.upgrade;
      }
    } finally {
      controller.close();
      this.#changeProgress = null;
      this.#upgradeProgress = null;
    }
  }

  /**
   * Leaves the fleet; the programs stay as they are. Closing twice is harmless. If the store is unreachable, other
   * agents notice only after `ttlMs`.
   */
  async close(): Promise<void> {
    void this.#lifetime.close();
    this.#fetches.close();
    await waitAtMost({ clock: this.#options.store.clock, timeoutMs: CLOSE_MS }, this.#loops);
  }

  /** The same as `close`, for `await using`. */
  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }
}
