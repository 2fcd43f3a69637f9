/**
 * Crashes and freezes the processes of a simulated app at fault points: places in the user's code such as the start or
 * end of a handler, a timer or a write. The `world` is the simulated environment that the processes share.
 */
import { isQuorateError } from '../../../core/errors.ts';
import { checkNumber, checkOptionKeys, pickOptions } from '../../../core/options.ts';
import { sleepInBackground } from '../../../core/waiting/index.ts';
import type { AnyState } from '../../../replication/state/define.ts';
import { RandomFaults, type Fault } from '../state/faults.ts';
import type { Members } from '../state/members.ts';
import { faultsAt, isCallPhase, type FaultPoint, type PointFault } from './fault-points.ts';
import type { SimulatedMember } from './member.ts';
import { locate, userFrames } from './origin.ts';
import type { SimulatedProcess } from './process.ts';
import { MIN_FAULT_MS, UNSKIPPED_MS } from './recovery.ts';
import type { AppFaultOptions } from './test-app.ts';
import type { AppWorld } from './world.ts';

/** Chooses the fault to inject when a process reaches a point in the user's code; `undefined` for no fault. */
export type FaultPlan = (point: FaultPoint) => PointFault | undefined;

const RESTART_DELAY_MS = 1000;
const POLL_MS = 100;
const WORKLOAD_TIMEOUT_MS = 30 * 60_000;
/** How often the workload's timeout is extended. Random faults would otherwise extend it forever if the workload hangs. */
const MAX_EXTENSIONS = 10;

/**
 * An app is idle after `QUIET_MS` without work. The wait for an app that never idles, such as one with a frequent
 * schedule, ends after `MAX_IDLE_WAIT_MS`. Neither limits the wait for a takeover or a retry.
 */
const [QUIET_MS, MAX_IDLE_WAIT_MS] = [10_000, 120_000];

/**
 * At most `MAX_BURST` random faults are injected per `BURST_MS`. With more, a correct job could be interrupted so often
 * that the queue treats it as a poison job (a job that crashes its workers).
 */
const [MAX_BURST, BURST_MS] = [2, 180_000];

/**
 * The default network and disk delays. There is no random message loss: as with TCP, only partitions and crashes lose
 * messages.
 */
const DISTURBANCES = { maxDelayMs: 10, maxWriteMs: 10 };

/** What each fault does to a process, for error messages. */
const FAULT_DESCRIPTIONS: Readonly<Record<Exclude<PointFault, 'freeze'>, string>> = {
  crash: 'crashed',
  rejection: 'got a rejection',
  'lost response': 'lost the response',
};

/** The codes with which Node.js reports a request that was not sent, and one whose response was lost. */
const ERROR_CODES = { rejection: 'ECONNREFUSED', 'lost response': 'ECONNRESET' };

/** Implements a test app's `withFaults`: injects faults at points in the user's code, until the app is idle. */
export class EventFaults {
  readonly #world: AppWorld;
  readonly #members: Members<SimulatedMember>;
  readonly #timedFaults: RandomFaults;
  readonly #random: () => number;
  readonly #plan: FaultPlan | undefined;
  /** Resolves when the current injected fault ends; `undefined` if no fault is active. */
  #activeFault: Promise<void> | undefined;
  /** No fault is injected at a point after this time. */
  #injectsUntil = 0;
  /** Whether a workload runs under faults. */
  #isActive = false;

  /** @param plan - decides which faults to inject. If given, no random faults are injected */
  constructor(world: AppWorld, members: Members<SimulatedMember>, plan: FaultPlan | undefined) {
    this.#world = world;
    this.#members = members;
    this.#timedFaults = new RandomFaults(world, members, MIN_FAULT_MS);
    this.#random = world.random('fault points');
    this.#plan = plan;
  }

  async during<Value>(workload: () => Value | PromiseLike<Value>, options: AppFaultOptions = {}): Promise<Value> {
    checkOptionKeys('withFaults', options, 'definitionFor disturbances timeoutMs waitForRecovery');
    const { disturbances = DISTURBANCES, timeoutMs = WORKLOAD_TIMEOUT_MS, waitForRecovery = true } = options;
    const world = this.#world;
    const onFault = ({ type, members: ids }: Fault): void => {
      // Record only network faults in the trace. Each member records its own crashes, stops and freezes.
      if (['partition', 'isolate', 'heal'].includes(type)) world.record([type, ...ids].join(' '));
      world.expectWork(MIN_FAULT_MS);
    };
    const run = (): Promise<Value> => {
      const plan = this.#plan ?? this.#randomPlan();
      this.#isActive = true;
      this.#injectsUntil = Infinity;
      world.recovery.reset(true, waitForRecovery);
      world.faultPoints.inject = (point) => this.#inject(point, plan);
      return this.#awaitWorkload(workload, timeoutMs);
    };
    const beforeRepair = async (hasFailed: boolean): Promise<void> => {
      this.#isActive = false;
      if (!hasFailed) await this.#untilIdle();
      world.faultPoints.inject = undefined;
      await this.#activeFault;
      world.recovery.reset(false);
    };
    const faultOptions = { ...pickOptions(options, 'definitionFor'), disturbances, onFault };
    return world.perform(() =>
      this.#timedFaults.during(run, faultOptions, { injectsTimedFaults: this.#plan === undefined, beforeRepair }),
    );
  }

  /** Stops, crashes or freezes a member for the test. If a fault has taken it down, first waits for its restart. */
  async interrupt(member: SimulatedMember, action: () => Promise<void>): Promise<void> {
    const { clock } = this.#world.timeline;
    const giveUpAt = clock.now() + MAX_IDLE_WAIT_MS;
    while (this.#isActive && !member.isRunning && clock.now() < giveUpAt) await sleepInBackground(clock, POLL_MS);
    await action();
  }

  /** Restarts a member for the test. The end of a random fault may have started it already, with the old release. */
  async restart(member: SimulatedMember, definition: AnyState): Promise<void> {
    while (this.#isActive && !member.isDown) await this.interrupt(member, () => this.#members.stop(member));
    await this.#members.restart(member, definition);
  }

  /**
   * Creates a plan that injects faults at random points. The probability depends on the seed, so that some runs get
   * their faults early in the workload and others late.
   */
  #randomPlan(): FaultPlan {
    const rate = 0.03 + 0.4 * this.#random() ** 2;
    const faultTimes: number[] = [];
    return (point) => {
      const faults = faultsAt(point);
      if (faults.length === 0) return undefined;
      const now = this.#world.timeline.clock.now();
      if (now - (faultTimes.at(-MAX_BURST) ?? -Infinity) < BURST_MS || this.#random() >= rate) return undefined;
      faultTimes.push(now);
      const error = faults.find((fault) => fault in ERROR_CODES);
      if (error !== undefined && (!faults.includes('crash') || this.#random() < 0.4)) return error;
      const isHealthy = this.#members.all.every(({ isRunning, isFrozen }) => isRunning && !isFrozen);
      return isHealthy && faults.includes('freeze') && this.#random() < 0.3 ? 'freeze' : 'crash';
    };
  }

  #inject(point: FaultPoint, plan: FaultPlan): boolean | Error {
    const { owner: simProcess, phase, description } = point;
    const world = this.#world;
    const member = this.#members.running.find(({ id }) => id === simProcess.id);
    if (member === undefined || !simProcess.isAlive || this.#members.isClosed) return false;
    if (phase !== 'timer' && !isCallPhase(phase)) world.expectWork(QUIET_MS); // polling must not keep the app busy
    if (phase !== 'timer' && !world.database && world.mayJobAwaitLease) world.timeline.recordWork();
    const mayInject = this.#activeFault === undefined && world.timeline.clock.now() < this.#injectsUntil;
    const fault = mayInject ? plan(point) : undefined;
    if (fault === undefined) return false;
    const freezeMs = world.recovery.takeoverMs(simProcess);
    const effect = fault === 'freeze' ? `froze for ${Math.round(freezeMs / 1000)} s` : FAULT_DESCRIPTIONS[fault];
    const event = `process ${simProcess.id} ${effect} ${description}`;
    const interrupted = world.faultPoints.latestActivityOf(simProcess);
    world.history.addFault(event, phase === 'timer' ? userFrames(point.origin) : [], () => locate(point, interrupted));
    if (fault === 'rejection' || fault === 'lost response') {
      world.record(event);
      const error = Object.assign(new Error(`injected fault: ${event}`), { code: ERROR_CODES[fault] });
      world.recovery.expectFailure(simProcess, error);
      world.failOnUnhandledRejection();
      return error;
    }
    this.#activeFault = world.test
      .enter(() => (fault === 'freeze' ? this.#freeze(member, simProcess, freezeMs) : this.#crash(member)))
      .catch((error: unknown) => void (this.#members.isClosed || world.fail(simProcess.id, error)))
      .finally(() => (this.#activeFault = undefined));
    return true;
  }

  #freeze(member: SimulatedMember, simProcess: SimulatedProcess, ms: number): Promise<void> {
    const { recovery, timeline } = this.#world;
    recovery.expectTakeover(simProcess);
    recovery.endsAt = Math.max(recovery.endsAt, timeline.clock.now() + ms + QUIET_MS);
    return member.freeze(ms);
  }

  async #crash(member: SimulatedMember): Promise<void> {
    await member.crash();
    await sleepInBackground(this.#world.timeline.clock, RESTART_DELAY_MS);
    await this.#timedFaults.restart(member);
  }

  /** Awaits the workload. The time that long leases and backoffs add to the recovery does not count as its time. */
  async #awaitWorkload<Value>(workload: () => Value | PromiseLike<Value>, timeoutMs: number): Promise<Value> {
    const { driver, recovery } = this.#world;
    checkNumber('timeoutMs', timeoutMs, { min: 0, integer: false });
    let [hasSettled, grantedMs] = [false, 0];
    const work = (async () => workload())().finally(() => (hasSettled = true));
    for (let extensions = 0; ; extensions++) {
      try {
        return await driver.run(work, { timeoutMs });
      } catch (error) {
        const isLate = !hasSettled && isQuorateError(error, 'timeout');
        if (!isLate || recovery.overtimeMs <= grantedMs || extensions === MAX_EXTENSIONS) throw error;
        [timeoutMs, grantedMs] = [recovery.overtimeMs - grantedMs, recovery.overtimeMs];
      }
    }
  }

  /**
   * Waits until the app has recovered from all faults and is idle. An app that stays busy gets `MAX_IDLE_WAIT_MS`, in
   * addition to a long recovery.
   */
  async #untilIdle(): Promise<void> {
    const world = this.#world;
    const { recovery } = world;
    const { clock, protocolClock } = world.timeline;
    const { extraWaitMs } = recovery.settings;
    if (extraWaitMs !== undefined) await sleepInBackground(clock, extraWaitMs + MIN_FAULT_MS);
    this.#injectsUntil = clock.now() + MAX_IDLE_WAIT_MS;
    const giveUpAt = (): number =>
      Math.max(this.#injectsUntil, recovery.overtimeMs > 0 ? recovery.endsAt - MIN_FAULT_MS + MAX_IDLE_WAIT_MS : 0);
    const isBusy = (): boolean => world.faultPoints.isBusy || clock.now() < world.workExpectedAt;
    world.expectWork(QUIET_MS);
    // Bounded, because the app may block the database forever.
    let pauseBudgetMs = MAX_IDLE_WAIT_MS;
    while (clock.now() < recovery.endsAt || (clock.now() < giveUpAt() && isBusy())) {
      const skippableMs = recovery.endsAt - UNSKIPPED_MS - clock.now();
      if (skippableMs > 0) await sleepInBackground(clock, skippableMs);
      const before = protocolClock.now();
      const isRecovering = clock.now() < recovery.endsAt;
      await sleepInBackground(clock, 1000);
      // Leases and polls are paused while a transaction blocks the test database, so recovery takes that much longer.
      const pausedMs = Math.min(Math.round(1000 - (protocolClock.now() - before)), pauseBudgetMs);
      pauseBudgetMs -= pausedMs;
      if (isRecovering) recovery.endsAt += pausedMs;
      world.workExpectedAt += pausedMs;
    }
  }
}
