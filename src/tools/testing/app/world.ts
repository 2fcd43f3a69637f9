/**
 * The environment ("world") of a simulated app: the virtual clock, network, trace and failure state that its processes
 * share. The inherited `driver` advances the clock while the test waits for something.
 */
import type { Cancel } from '../../../core/clock.ts';
import { QuorateError } from '../../../core/errors.ts';
import { inMicrotask } from '../../../core/microtask.ts';
import type { NodeId } from '../../../core/node-id.ts';
import { reasonOf } from '../../../core/reason.ts';
import { type Report, Reporter, type Warner } from '../../../core/report.ts';
import type { App } from '../../../services/app/app.ts';
import type { Settings } from '../state/options.ts';
import { World } from '../state/world.ts';
import type { SharedSession } from './database/session.ts';
import { FaultPoints } from './fault-points.ts';
import { History } from './history.ts';
import { processes, SimulatedProcess } from './process.ts';
import { Recovery } from './recovery.ts';
import type { ExplorationRun } from './scenario-runner.ts';

/** How long the virtual clock keeps running after the test calls a member's app directly, in milliseconds. */
const DIRECT_CALL_MS = 100;

/** The environment that all processes of a simulated app share. */
export class AppWorld extends World {
  readonly history: History;
  /** The process of the test itself and of its clients. It never crashes. */
  readonly test: SimulatedProcess;
  readonly faultPoints = new FaultPoints();
  readonly recovery: Recovery;
  /** The processes that are alive. */
  readonly liveProcesses = new Set<SimulatedProcess>();
  /** The app is not idle before this time. */
  workExpectedAt = 0;
  /**
   * The random generator for the bytes that nanoid and uuid prefetch. It is separate from the others, so that a
   * prefetch does not shift the random numbers of the rest of the run.
   */
  readonly poolRandom = this.random('pools');
  readonly clients: App[] = [];
  /** Set if the app runs on a database. */
  database: SharedSession | undefined;
  /** The first failure that no caller awaited. */
  #failure: { readonly error: unknown; wasThrown: boolean } | undefined;
  #pendingCalls = 0;
  #holdCount = 0;
  #released = Promise.withResolvers<void>();
  /** Whether a process has called the app of another. The history records only the first such call. */
  #hasCrossCall = false;
  readonly #warner: Warner = new Reporter(this.settings.options);

  constructor(settings: Settings, { replay, recovery }: Partial<ExplorationRun> = {}) {
    super(settings, true);
    this.recovery = new Recovery(this.timeline, recovery);
    this.timeline.onSkip = (ms) => this.liveProcesses.forEach((simProcess) => simProcess.onSkip(ms));
    this.history = new History(settings.seed, this.timeline.clock, this.faultPoints, replay);
    this.test = new SimulatedProcess('the test', this, this.random('test'));
  }

  override record(event: string): void {
    this.history.add(event);
    this.timeline.recordWork();
  }

  expectWork(inMs: number): void {
    this.workExpectedAt = Math.max(this.workExpectedAt, this.timeline.clock.now() + inMs);
  }

  /** Whether a running job may be waiting for a long lease to expire. Its renewals must not prevent skips then. */
  get mayJobAwaitLease(): boolean {
    const { recovery, timeline, faultPoints } = this;
    return recovery.expiresLeases && timeline.clock.now() < recovery.endsAt && faultPoints.isBusy;
  }

  /** Runs a call that the test makes on the test app, and adds the seed to any error. */
  async perform<Value>(call: () => Promise<Value>): Promise<Value> {
    this.timeline.recordWork();
    this.#pendingCalls++;
    try {
      this.#throwFailure();
      return await this.test.enter(call).finally(() => this.#throwFailure());
    } catch (error) {
      throw this.history.explain(error);
    } finally {
      this.#pendingCalls--;
      this.timeline.recordWork(); // the test continues from here
    }
  }

  /** Records a failure, and rejects the test's pending and future calls with it. */
  fail(id: NodeId, error: unknown): void {
    if (this.#failure !== undefined) return;
    this.record(`${id} fails`);
    this.#failure = { error: this.history.explain(error), wasThrown: false };
    this.driver.rejectAll(error);
    if (this.#pendingCalls > 0) return;
    // No call on the test app is pending that could throw the error. The test may be awaiting a client's response that
    // will never arrive, so close the clients to unblock it.
    this.#warner.warn('simulation-failed', `all clients close, because ${id} failed: ${reasonOf(error)}`);
    this.test.clock.after(0, () => void this.closeClients().catch(() => {}));
  }

  /** From now on, an unhandled rejection fails the test with the fault's description, instead of ending Node.js. */
  failOnUnhandledRejection(): void {
    process.off('unhandledRejection', this.#onUnhandled).on('unhandledRejection', this.#onUnhandled);
  }

  readonly #onUnhandled = (cause: unknown): void => {
    const message = `an unhandled rejection would end the process; await or catch the call: ${reasonOf(cause)}`;
    this.fail((processes.getStore() ?? this.test).id, new QuorateError('simulation-failed', message, { cause }));
  };

  /** Removes the hooks that this world has installed in Node.js. */
  removeHooks(): void {
    process.off('unhandledRejection', this.#onUnhandled);
  }

  async closeClients(): Promise<void> {
    await Promise.all(this.clients.map((client) => client.close()));
  }

  /** Returns `onError` for an app: it also records each report. */
  createReporter(id: NodeId): Report<unknown[]> {
    const { options } = this.settings;
    const report = new Reporter<unknown[]>(options).failures(`${id} of a test app failed`);
    return (error, ...details) => {
      this.record(`${id} reports: ${reasonOf(error)}`);
      report(error, ...details);
    };
  }

  /**
   * Takes a hold, the simulated equivalent of a handle that keeps a process alive. The virtual clock advances while the
   * test has any hold. Holds by members are ignored.
   */
  hold(): Cancel {
    if ((processes.getStore() ?? this.test) !== this.test) return () => {};
    if (this.#holdCount++ === 0) void this.#driveUntil((this.#released = Promise.withResolvers<void>()).promise);
    let isHeld = true;
    return () => {
      if (isHeld && --this.#holdCount === 0) this.#released.resolve();
      isHeld = false;
    };
  }

  /**
   * Keeps the virtual clock running like {@link hold}, but does not count as activity. It is used for SQL statements,
   * so that a client's polling does not stop the simulation from skipping idle time.
   */
  holdQuietly(): Cancel {
    if ((processes.getStore() ?? this.test) !== this.test) return () => {};
    const { promise, resolve } = Promise.withResolvers<void>();
    // A test failure rejects all of the driver's waits. That error is reported elsewhere, so just wait again.
    const keep = (): void => void (this.test.isAlive && this.driver.keep(promise).catch(keep));
    keep();
    return resolve;
  }

  /** Call this whenever the app of `simProcess` is used, to detect calls from other processes. */
  recordUse(simProcess: SimulatedProcess): void {
    if (simProcess === this.test) return;
    const caller = processes.getStore();
    if (caller === undefined) return this.#onDirectCall();
    if (caller === simProcess || caller === this.test || this.#hasCrossCall) return;
    this.#hasCrossCall = true;
    const problem = `${caller.id} calls the app of another process (${simProcess.id}), and will hang when that crashes`;
    const remedy = 'simulated processes share module variables, so keep the app in a variable of main';
    this.record(problem);
    this.#warner.warn('simulation-failed', `${problem}; ${remedy}`);
  }

  /** @throws a failure that no call of the test has thrown */
  close(): void {
    this.test.kill();
    this.removeHooks();
    this.driver.close();
    if (this.#failure?.wasThrown === false) this.#throwFailure();
  }

  /**
   * Keeps the virtual clock running for `DIRECT_CALL_MS` after the test calls a member's app directly. Normally a
   * pending call keeps it running by calling `hold()`. But a member takes one hold for all its pending calls. If its
   * own code took that hold, the hold is ignored and the test's call takes none, so the clock would stop and the call
   * hang.
   */
  #onDirectCall(): void {
    inMicrotask(() => this.#holdCount === 0 && this.timeline.clock.after(DIRECT_CALL_MS, this.hold()));
  }

  async #driveUntil(released: Promise<void>): Promise<void> {
    // Keep advancing the clock even after a failure, because the call that took the hold needs time to pass in order to
    // settle.
    while (this.test.isAlive && this.#holdCount > 0 && released === this.#released.promise)
      await this.driver.run(released).catch(() => {});
  }

  #throwFailure(): void {
    if (this.#failure === undefined) return;
    this.#failure.wasThrown = true;
    throw this.#failure.error;
  }
}
