/**
 * Implements `withFaults` for test clusters: crashes, stops and partitions members at random while a workload runs.
 * `World` is the test's simulated environment, and disturbances are background message loss, duplication and delay.
 */
import { InvalidOptionError } from '../../../core/errors.ts';
import type { NodeId } from '../../../core/node-id.ts';
import { checkOptionKeys } from '../../../core/options.ts';
import { sleepInBackground } from '../../../core/waiting/index.ts';
import type { AnyState } from '../../../replication/state/define.ts';
import type { Member, Members } from './members.ts';
import { checkDisturbances, type Disturbances } from './network.ts';
import type { World } from './world.ts';

/** One fault that `withFaults` injected into a cluster, or the end of such a fault. */
export interface Fault {
  /** When the fault happened, by `clock.now()`. */
  readonly atMs: number;
  /**
   * The kind of fault, named after the method of {@link TestCluster} with the same effect. Unlike the method, a `heal`
   * here does not end the disturbances.
   */
  readonly type: 'crash' | 'stop' | 'restart' | 'partition' | 'isolate' | 'heal';
  /** The affected members. For `partition`, one of the two sides. */
  readonly members: readonly NodeId[];
}

/** Options of `withFaults` of a {@link TestCluster}. */
export interface FaultOptions {
  /**
   * Picks the state definition with which a member restarts, for tests of upgrades.
   *
   * @param random - returns seeded random numbers, uniform in [0, 1)
   * @defaultValue the member's previous definition, which is also used if the function returns `undefined`
   */
  readonly definitionFor?: (id: NodeId, random: () => number) => AnyState | undefined;
  /** Called for each fault as it happens. */
  readonly onFault?: (fault: Fault) => void;
  /**
   * How unreliable the network and the disks are during the workload. Without delays, calls take no time, so no fault
   * happens during a call.
   *
   * @defaultValue `{ loss: 0.01, duplication: 0.01, maxDelayMs: 20, maxWriteMs: 10 }`
   */
  readonly disturbances?: Disturbances;
}

/** Hooks with which a test app adds its own faults. */
interface Extension {
  /** Whether to inject faults at random times. */
  readonly injectsTimedFaults: boolean;
  /** Runs after the timed faults have ended, and before the members catch up. Idle time is skipped meanwhile. */
  readonly beforeRepair?: (hasFailed: boolean) => Promise<void>;
}

const DISTURBANCES: Disturbances = { loss: 0.01, duplication: 0.01, maxDelayMs: 20, maxWriteMs: 10 };

/**
 * Three upper limits, each in multiples of the election timeout: the delay before the first fault, the duration of a
 * fault, and the gap between two faults.
 */
const [MAX_FIRST_DELAY, MAX_DURATION, MAX_GAP] = [0.1, 3, 3];

/** The fraction of faults that pause a process. Applies only to members that support `freeze`. */
const FREEZE_SHARE = 0.2;

/**
 * Injects random faults into a cluster, one at a time. Each fault is short, so that calls can succeed before they time
 * out.
 */
export class RandomFaults {
  readonly #world: World;
  readonly #members: Members;
  readonly #random: () => number;
  readonly #longestMs: number | undefined;
  /** The options of the running workload; `null` if there is none. */
  #options: FaultOptions | null = null;

  /** @param longestMs - lets a few faults last up to this long, so that leases expire */
  constructor(world: World, members: Members, longestMs?: number) {
    this.#longestMs = longestMs;
    this.#world = world;
    this.#members = members;
    this.#random = world.random('faults');
  }

  /** Runs a workload under faults, and repairs the cluster afterwards. */
  async during<Value>(
    workload: () => Value | PromiseLike<Value>,
    options: FaultOptions,
    extension: Extension = { injectsTimedFaults: true },
  ): Promise<Value> {
    const disturbances = this.#check(workload, options);
    const { network, driver } = this.#world;
    const [done, previousDisturbances] = [new AbortController(), network.disturbances];
    this.#options = options;
    network.disturbances = disturbances;
    // Only the first failure is thrown, since it is the root cause. For example, a failed restart makes later calls
    // time out.
    const failures: unknown[] = [];
    const recordFailure = (error: unknown): undefined => void failures.push(error);
    const injecting = extension.injectsTimedFaults
      ? this.#injectUntil(done.signal).catch(recordFailure)
      : Promise.resolve();
    const repair = async (): Promise<void> => {
      await driver.call(injecting.then(() => this.#undo()));
      if (extension.beforeRepair) await driver.keep(extension.beforeRepair(failures.length > 0));
      await driver.call(this.#members.settleStart(this.#members.all).then(() => this.#members.catchUp()));
    };
    const value = await (async () => workload())().catch(recordFailure);
    done.abort();
    network.disturbances = previousDisturbances;
    if (!this.#members.isClosed) await repair().catch(recordFailure);
    this.#options = null;
    if (failures.length > 0) throw failures[0];
    return value as Value;
  }

  #check(workload: () => unknown, options: FaultOptions): Required<Disturbances> {
    this.#members.checkOpen();
    checkOptionKeys('withFaults', options, 'definitionFor onFault disturbances');
    if (this.#options === null) return checkDisturbances(options.disturbances ?? DISTURBANCES);
    throw new InvalidOptionError('workload', workload, 'the only running workload; await the earlier withFaults first');
  }

  async #injectUntil(signal: AbortSignal): Promise<void> {
    const { timeline } = this.#world;
    const continuesAfter = async (ms: number): Promise<boolean> => {
      await sleepInBackground(timeline.clock, ms, signal);
      timeline.recordActivity();
      return !signal.aborted && !this.#members.isClosed;
    };
    for (let gap = MAX_FIRST_DELAY; await continuesAfter(this.#randomDelayMs(gap)); gap = MAX_GAP) {
      if ((await this.#injectFault()) && (await continuesAfter(this.#faultMs()))) await this.#undo();
    }
  }

  #randomDelayMs(maxElectionTimeouts: number): number {
    return Math.ceil(this.#random() * maxElectionTimeouts * this.#world.settings.electionTimeoutMs);
  }

  #faultMs(): number {
    return this.#longestMs === undefined
      ? this.#randomDelayMs(MAX_DURATION)
      : Math.ceil(this.#random() ** 3 * this.#longestMs);
  }

  /** Injects one fault. Returns `false` if the fault has already ended, and needs no undoing. */
  async #injectFault(): Promise<boolean> {
    const { network } = this.#world;
    const { all, running, leader } = this.#members;
    const victim = (this.#random() < 0.5 ? leader : undefined) ?? running[Math.floor(this.#random() * running.length)];
    if (victim === undefined) return true;
    if (victim.freeze !== undefined && this.#random() < FREEZE_SHARE) {
      await victim.freeze(this.#faultMs());
      return false;
    }
    const draw = this.#random();
    if (draw < 0.5) {
      const victims = draw < 0.1 ? running : [victim];
      this.#report('crash', victims);
      await Promise.all(victims.map((member) => member.crash()));
    } else if (draw < 0.6) {
      this.#report('stop', [victim]);
      await this.#members.stop(victim);
    } else if (draw < 0.8 || all.length === 1) {
      this.#report('isolate', [victim]);
      network.isolate(victim.id);
    } else {
      const others = all.filter((member) => member !== victim);
      const side = [victim, ...others.slice(1).filter(() => this.#random() < 0.25)];
      this.#report('partition', side);
      network.partition([side, others.filter((member) => !side.includes(member))].map(idsOf));
    }
    return true;
  }

  async #undo(): Promise<void> {
    const { network } = this.#world;
    const { all } = this.#members;
    if (network.ids.some((a) => all.some(({ id }) => !network.canReach(a, id)))) this.#report('heal', []);
    network.reconnect();
    for (const member of all) await this.restart(member);
  }

  /** Starts a member if it is down. */
  async restart(member: Member): Promise<void> {
    if (!member.isDown) return;
    const definition = this.#options?.definitionFor?.(member.id, this.#random) ?? member.definition;
    this.#report('restart', [member]);
    await this.#members.start(member, definition);
  }

  #report(type: Fault['type'], members: readonly Member[]): void {
    this.#options?.onFault?.({ atMs: this.#world.timeline.clock.now(), type, members: idsOf(members) });
  }
}

function idsOf(members: readonly Member[]): NodeId[] {
  return members.map(({ id }) => id);
}
