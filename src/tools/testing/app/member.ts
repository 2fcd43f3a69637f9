/**
 * Starts, crashes, freezes and restarts one member of a simulated app. The `world` is the simulated environment (clock,
 * network and trace) that all members share, and the `program` is the user's code that runs in each.
 */
import { isTemporary } from '../../../core/error-meaning.ts';
import { InvalidOptionError, QuorateError } from '../../../core/errors.ts';
import type { NodeId } from '../../../core/node-id.ts';
import { checkNumber, pickOptions } from '../../../core/options.ts';
import { reasonOf } from '../../../core/reason.ts';
import type { Transport } from '../../../core/transport.ts';
import { sleepInBackground, unlessAborted, waitAtMost } from '../../../core/waiting/index.ts';
import { RAFT_TUNING_KEYS } from '../../../raft/node-options.ts';
import type { AnyState } from '../../../replication/state/define.ts';
import type { App } from '../../../services/app/app.ts';
import type { RunningApp, AppEngine, AppSettings } from '../../../services/app/app.ts';
import { openAppReplica } from '../../../services/app/embedded/member.ts';
import { MemoryStore } from '../../../storage/memory.ts';
import { SlowJournal } from '../state/disk.ts';
import type { Member } from '../state/members.ts';
import { createSimulatedApp, createAppSettings } from './apps.ts';
import { tearingFiles, type TearingFiles } from './files.ts';
import type { Origin } from './origin.ts';
import { SimulatedProcess } from './process.ts';
import type { TestAppOptions, TestHost } from './test-app.ts';
import type { AppWorld } from './world.ts';
import { observeWrites } from './writes.ts';

/** The options of a test app that only members take. */
export const MEMBER_KEYS =
  `${RAFT_TUNING_KEYS} maxBytes maxKeys segmentBytes onWarning maxSessions sessionTimeoutMs` as const;

/** What each simulated process runs. It is typed as a method, so that `app` may also be declared as a `RunningApp`. */
export type Main<ProcessApp, Host, Result> = {
  main(this: void, app: ProcessApp, host: Host): Result | PromiseLike<Result>;
}['main'];

/** The timeout for a program's start, in milliseconds. */
const START_TIMEOUT_MS = 120_000;
/** The delay before a restart after a failure, in milliseconds. */
const RESTART_MS = 1000;

/**
 * Heartbeats per election timeout. Fewer than in production, where the rate would make heartbeats half of all simulated
 * events in an idle app.
 */
const HEARTBEATS_PER_TIMEOUT = 4;

/** One incarnation of a member's process, from start to crash or stop. */
interface Incarnation {
  readonly owner: SimulatedProcess;
  readonly transport: Transport;
  readonly journal: SlowJournal;
  readonly ended: AbortController;
  /** Resolves with the result of the program. */
  readonly started: PromiseWithResolvers<unknown>;
  /** `null` while the app is opening or stopping. */
  app: RunningApp | null;
}

/**
 * A member of a simulated app across its crashes and restarts: its disk, its wall clock, and the process that runs now.
 */
export class SimulatedMember implements Member {
  readonly id: NodeId;
  definition: AnyState;
  clockOffsetMs = 0;
  readonly #world: AppWorld;
  readonly #program: Main<App, TestHost, unknown>;
  readonly #random: () => number;
  readonly #store = new MemoryStore();
  readonly #files: TearingFiles;
  #incarnation: Incarnation | null = null;
  /** Resolves at the next crash or stop. */
  #interrupted = Promise.withResolvers<void>();

  constructor(id: NodeId, definition: AnyState, world: AppWorld, program: Main<App, TestHost, unknown>) {
    this.id = id;
    this.definition = definition;
    this.#world = world;
    this.#program = program;
    this.#random = world.random(`member ${id}`);
    this.#files = tearingFiles(this.#random, () =>
      sleepInBackground(this.#incarnation!.owner.clock, this.#beginWrite()),
    );
  }

  get isRunning(): boolean {
    return this.#incarnation !== null && this.#incarnation.app !== null;
  }

  get isDown(): boolean {
    return this.#incarnation === null;
  }

  get isFrozen(): boolean {
    return this.#incarnation?.owner.isFrozen === true;
  }

  get replica(): Member['replica'] {
    return { node: this.#running.app!.member?.node, ready: () => this.#waitUntilReady() };
  }

  /**
   * Opens the app from the data on the disk. The program starts in the background, since it may need the other members.
   */
  async start(definition: AnyState, started = Promise.withResolvers<unknown>()): Promise<void> {
    if (!this.isDown) throw new InvalidOptionError('id', this.id, 'a member that is down; crash or stop it first');
    const simProcess = new SimulatedProcess(this.id, this.#world, this.#random, () => this.clockOffsetMs);
    const journal = new SlowJournal(this.#store, this.#world.timeline.protocolClock, () => this.#beginWrite());
    const transport = simProcess.transport(this.id);
    const incarnation: Incarnation = (this.#incarnation = {
      owner: simProcess,
      transport,
      journal,
      started,
      ended: new AbortController(),
      app: null,
    });
    this.#world.record(`${this.id} starts`);
    try {
      await this.#files.tear();
      await simProcess.enter(() => this.#open(incarnation, definition));
      this.definition = definition;
    } catch (error) {
      await this.#end(incarnation, 'cannot start');
      throw error;
    }
  }

  /** Runs `work` in the process, once its program has started. */
  async run<Value>(
    work: (app: RunningApp, started: unknown) => Value | PromiseLike<Value>,
    origin?: Origin,
  ): Promise<Value> {
    const { owner } = this.#running;
    const { promise, resolve, reject } = Promise.withResolvers<Value>();
    this.#runInProcess((app, started) =>
      this.#world.faultPoints.serve(owner, () => work(app, started), resolve, origin),
    ).catch(reject);
    return promise;
  }

  #runInProcess<Value>(work: (app: RunningApp, started: unknown) => Promise<Value>): Promise<Value> {
    const { owner: simProcess, app, started, ended } = this.#running;
    const inProcess = async (): Promise<Value> => {
      const result = await started.promise;
      await sleepInBackground(simProcess.clock, 1); // blocks while the process is frozen or dead
      return work(app!, result);
    };
    return unlessAborted(simProcess.enter(inProcess), ended.signal);
  }

  async crash(): Promise<void> {
    await this.#end(this.#interrupt(), 'crashes');
  }

  async stop(): Promise<void> {
    const incarnation = this.#interrupt();
    const app = incarnation.app!;
    incarnation.app = null;
    this.#world.record(`${this.id} stops`);
    try {
      await incarnation.owner.enter(() => app.close());
      await incarnation.journal.close();
    } finally {
      await this.#end(incarnation, 'has stopped');
    }
  }

  async freeze(ms: number): Promise<void> {
    checkNumber('ms', ms, { min: 0, integer: false });
    const thaw = this.#running.owner.freeze();
    this.#world.record(`${this.id} freezes for ${ms} ms`);
    await sleepInBackground(this.#world.timeline.clock, ms);
    this.#world.timeline.recordWork();
    thaw();
  }

  #interrupt(): Incarnation {
    const incarnation = this.#running;
    this.#interrupted.resolve();
    this.#interrupted = Promise.withResolvers<void>();
    return incarnation;
  }

  get #running(): Incarnation {
    if (this.isRunning) return this.#incarnation!;
    throw new QuorateError('closed', `member ${this.id} is not running; await its restart first`);
  }

  /**
   * Returns a random latency for a disk write. Also marks the simulation as busy, since a write means that the app is
   * not idle. While a job may only be renewing its lease, the fault points of the user's code do that instead.
   */
  #beginWrite(): number {
    const { timeline, network, mayJobAwaitLease } = this.#world;
    if (!mayJobAwaitLease) timeline.recordWork();
    return Math.max(Math.ceil(this.#random() * network.disturbances.maxWriteMs), 1);
  }

  async #open(incarnation: Incarnation, state: AnyState): Promise<void> {
    const { id } = this;
    const { owner: simProcess, transport } = incarnation;
    const sql = this.#world.database?.connect(simProcess, id);
    const host = { id, transport, ...(sql && { pool: sql.pool }) };
    const settings = createAppSettings(simProcess, id);
    const engine = sql?.engine ?? (await this.#openReplica(incarnation, state, settings));
    const app = (incarnation.app = createSimulatedApp(simProcess, engine, settings));
    observeWrites(app, simProcess, state);
    this.#supervise(incarnation, () => this.#program(app, host)).catch((error: unknown) => this.#world.fail(id, error));
  }

  async #openReplica(incarnation: Incarnation, state: AnyState, settings: AppSettings): Promise<AppEngine> {
    const { id } = this;
    const { owner: simProcess, transport } = incarnation;
    const options: TestAppOptions = this.#world.settings.options;
    const engine = await openAppReplica({
      heartbeatIntervalMs: Math.ceil(this.#world.settings.electionTimeoutMs / HEARTBEATS_PER_TIMEOUT),
      ...pickOptions(options, MEMBER_KEYS),
      ...settings,
      state,
      transport,
      journal: simProcess.wrapDevice(incarnation.journal),
      files: simProcess.wrapDevice(this.#files),
      members: Object.fromEntries(this.#world.settings.ids.map((member) => [member, null])),
      seed: Math.floor(this.#random() * 2 ** 32),
    });
    const { node } = engine.member;
    node.on('leader', () => void (node.status().leader === id && this.#world.record(`${id} leads`)));
    return engine;
  }

  async #supervise(incarnation: Incarnation, start: () => unknown): Promise<void> {
    try {
      incarnation.started.resolve(await start());
    } catch (error) {
      if (incarnation.app !== null && !isTemporary(error)) throw error;
      await sleepInBackground(incarnation.owner.clock, RESTART_MS);
      if (incarnation.app === null) return; // the member was stopped during startup
      await this.#end(incarnation, `exits: ${reasonOf(error)}`);
      await this.start(this.definition, incarnation.started);
    }
  }

  /** Waits until the program has started and the app answers, or until a fault ends the process. */
  async #waitUntilReady(): Promise<void> {
    const { started } = this.#running;
    const { promise: outcome, resolve } = Promise.withResolvers<true>();
    for (const { promise } of [started, this.#interrupted]) void promise.then(() => resolve(true));
    if (await waitAtMost({ clock: this.#world.timeline.clock, timeoutMs: START_TIMEOUT_MS }, outcome)) {
      if (!this.isRunning) return;
      const incarnation = this.#running;
      return this.#runInProcess((app) => app.ready()).catch((error: unknown) => {
        if (incarnation.app !== null && !incarnation.ended.signal.aborted) throw error;
      });
    }
    const remedy = 'it must return once it has started its work, so do not await an endless loop in it';
    throw new QuorateError(
      'timeout',
      `the program of ${this.id} has not started within ${START_TIMEOUT_MS} ms; ${remedy}`,
    );
  }

  #end({ owner: simProcess, journal, ended, transport }: Incarnation, event: string): Promise<void> {
    this.#incarnation = null;
    this.#world.record(`${this.id} ${event}`);
    simProcess.kill();
    journal.crash();
    const message = `member ${this.id} ended during the call; try again on a member that is running`;
    ended.abort(new QuorateError('closed', message, { outcome: 'unknown' }));
    return transport.close();
  }
}
