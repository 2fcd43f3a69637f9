import type { Cancel } from '../../../base/core/clock.js';
import type { NodeId } from '../../../base/core/node-id.js';
import { reasonOf } from '../../../base/core/reason.js';
import { reporter, warn, type Report } from '../../../base/core/report.js';
import { deferred } from '../../../base/waiting/index.js';
import type { App } from '../../../services/app/app.js';
import type { Settings } from '../state/options.js';
import { World } from '../state/world.js';
import { FaultPoints } from './fault-points.js';
import { History } from './history.js';
import { processes, SimulatedProcess } from './process.js';

/** How long the clock may move after the test has called into a member directly, in milliseconds. */
const DIRECT_CALL_MS = 100;

/** What the processes of a simulated app share. */
export class AppWorld extends World {
  readonly history: History;
  /** The process of the test itself and of its clients. It never crashes. */
  readonly test: SimulatedProcess;
  readonly points = new FaultPoints();
  /** The app is not idle before this time. */
  workExpectedAt = 0;
  /** Fills the pools of id packages. A stream of its own, so that a refill does not change the rest of the run. */
  readonly poolRandom = this.random('pools');
  readonly clients: App[] = [];
  /** The first failure that no caller awaited. */
  #failure: { readonly error: unknown; wasThrown: boolean } | undefined;
  #openCalls = 0;
  #holds = 0;
  #released = deferred();
  #hasWarned = false;

  /** @param replay - tells the reader of an error how to repeat the run */
  constructor(settings: Settings, replay?: string) {
    super(settings, true);
    this.history = new History(settings.seed, this.timeline.clock, this.points, replay);
    this.test = new SimulatedProcess('the test', this, this.random('test'));
  }

  override note(event: string): void {
    this.history.add(event);
    this.timeline.noteWork();
  }

  expectWork(inMs: number): void {
    this.workExpectedAt = Math.max(this.workExpectedAt, this.timeline.clock.now() + inMs);
  }

  /** Runs a call of the test. Its error names the seed. */
  async perform<Value>(call: () => Promise<Value>): Promise<Value> {
    this.timeline.noteWork();
    this.#openCalls++;
    try {
      this.#throwFailure();
      return await this.test.enter(call).finally(() => this.#throwFailure());
    } catch (error) {
      throw this.history.explain(error);
    } finally {
      this.#openCalls--;
      this.timeline.noteWork(); // the test goes on from here
    }
  }

  /** Rejects the open calls of the test, and all later ones. */
  fail(id: NodeId, error: unknown): void {
    if (this.#failure !== undefined) return;
    this.note(`${id} fails`);
    this.#failure = { error: this.history.explain(error), wasThrown: false };
    this.driver.rejectAll(error);
    if (this.#openCalls > 0) return;
    // The test may await a client instead, for an answer that will never come.
    warn(this.settings.options, 'simulation-failed', `all clients close, because ${id} failed: ${reasonOf(error)}`);
    this.test.clock.after(0, () => void this.closeClients().catch(() => {}));
  }

  async closeClients(): Promise<void> {
    await Promise.all(this.clients.map((client) => client.close()));
  }

  /** Returns `onError` for an app: it also records each report. */
  reporterOf(id: NodeId): Report<unknown[]> {
    const { options } = this.settings;
    const report = reporter<unknown[]>(options, `${id} of a test app failed`);
    return (error, ...details) => {
      this.note(`${id} reports: ${reasonOf(error)}`);
      report(error, ...details);
    };
  }

  /** What would keep the test's process alive moves the clock instead. The waits of members do not. */
  hold(): Cancel {
    if ((processes.getStore() ?? this.test) !== this.test) return () => {};
    if (this.#holds++ === 0) void this.#driveUntil((this.#released = deferred()).promise);
    let isHeld = true;
    return () => {
      if (isHeld && --this.#holds === 0) this.#released.resolve();
      isHeld = false;
    };
  }

  /** To be called when the app of `owner` does something, to notice calls from other processes. */
  noteUse(owner: SimulatedProcess): void {
    if (owner === this.test) return;
    const caller = processes.getStore();
    if (caller === undefined) return this.#noteDirectCall();
    if (caller === owner || caller === this.test || this.#hasWarned) return;
    this.#hasWarned = true;
    const found = `${caller.id} calls the app of another process (${owner.id}), and will hang when that crashes`;
    const remedy = 'simulated processes share module variables, so keep the app in a variable of the option program';
    this.note(found);
    warn(this.settings.options, 'simulation-failed', `${found}; ${remedy}`);
  }

  /** @throws a failure that no call of the test has thrown */
  close(): void {
    this.test.kill();
    this.points.close();
    this.driver.close();
    if (this.#failure?.wasThrown === false) this.#throwFailure();
  }

  /** Calls of a member share one hold, so the test's call takes none while the member has an open call of its own. */
  #noteDirectCall(): void {
    queueMicrotask(() => this.#holds === 0 && this.timeline.clock.after(DIRECT_CALL_MS, this.hold()));
  }

  async #driveUntil(released: Promise<void>): Promise<void> {
    // The call that holds must end by itself, also after a failure.
    while (this.test.isAlive && this.#holds > 0 && released === this.#released.promise)
      await this.driver.run(released).catch(() => {});
  }

  #throwFailure(): void {
    if (this.#failure === undefined) return;
    this.#failure.wasThrown = true;
    throw this.#failure.error;
  }
}
