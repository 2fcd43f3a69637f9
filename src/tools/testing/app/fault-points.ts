import { AsyncLocalStorage } from 'node:async_hooks';
import { evictOldest } from '../../../core/collections/evict.ts';
import type { NodeId } from '../../../core/node-id.ts';
import type { Activity } from '../../../core/waiting/simulated.ts';
import { captureStack, type Origin } from './origin.ts';
import type { SimulatedProcess } from './process.ts';

/** The phase of the user's code in which a fault can be injected. */
export type FaultPhase = 'start' | 'timer' | 'write' | 'committed' | 'end' | 'before' | 'after';

/** A fault that can be injected at a {@link FaultPoint}. The last two make a call reject. */
export type PointFault = 'crash' | 'freeze' | 'rejection' | 'lost response';

/** A point in the user's code that a process has reached, and where a fault can be injected. */
export interface FaultPoint {
  /** The process that reached the point. */
  readonly owner: SimulatedProcess;
  readonly phase: FaultPhase;
  /** Identifies the point in the code. It is the same for every job and process that reaches the point. */
  readonly label: string;
  /** A human-readable description of the point. */
  readonly description: string;
  /** The code that made the call or set the timer. */
  readonly origin?: Origin | undefined;
  readonly activity?: Pick<RunningActivity, 'code' | 'origin' | 'previousOrigin'>;
  /** The distinct calls that led here. It tells apart the kinds of requests or jobs that share a label. */
  readonly path?: string;
  /**
   * Returns the faults that can be injected here; by default, a crash and a freeze. It is a function because a fake's
   * method may turn out to be asynchronous only after it has been called.
   */
  readonly faults?: () => readonly PointFault[];
}

/** The faults that can be injected at a point. */
export const faultsAt = ({ faults }: Pick<FaultPoint, 'faults'>): readonly PointFault[] =>
  faults?.() ?? ['crash', 'freeze'];

/** Whether a phase is just before or after a call, such as a SQL statement or a call of a fake service. */
export const isCallPhase = (phase: FaultPhase): boolean => phase === 'before' || phase === 'after';

/**
 * A piece of user code in progress. `code` names the handler or step, and `item` the job, record or saga that it works
 * on, if any.
 */
interface RunningActivity extends Activity {
  readonly owner: SimulatedProcess;
  /** How many timers and writes the activity has started. */
  waits: number;
  /** How often the activity has made each call. */
  readonly calls: Map<string, number>;
  /** How many of its writes are in flight. */
  openWrites: number;
  /** The code that passed the handler, step or request to quorate. */
  readonly origin: Origin | undefined;
  /** The code that made the latest call. */
  previousOrigin?: Origin | undefined;
  /** The distinct calls that it has made, up to `MAX_PATH_CALLS`. */
  readonly path: Set<string>;
}

/** Details of a call that only its caller knows. */
export interface CallDetails {
  /** Tells apart calls with the same name, as the text of a statement does. @defaultValue the name */
  readonly signature?: string;
  /** @defaultValue the current stack */
  readonly origin?: Origin | undefined;
}

const MAX_PATH_CALLS = 20;

/** The maximum number of jobs, saga steps and stream records that are tracked to report duplicate executions. */
const MAX_TRACKED_ITEMS = 10_000;

/**
 * How many calls with the same name get their own fault points within one activity. Later calls reuse the last label,
 * so that a loop does not create a point per iteration.
 */
const MAX_DISTINCT_CALLS = 3;

/**
 * Tracks the user's code that runs in the members of a test app. Calls `inject` at each point where a fault could
 * interrupt that code: the start and end of a handler, a timer, a write, or a call of a fake or database.
 */
export class FaultPoints {
  /**
   * Called at each fault point while fault injection is on. Returns whether it crashed or froze the process, or the
   * error with which the call must reject.
   */
  inject: ((point: FaultPoint) => boolean | Error) | undefined;
  readonly #originsByCode = new Map<string, Origin>();
  readonly #context = new AsyncLocalStorage<{
    readonly running: RunningActivity | undefined;
    readonly isInWrite: boolean;
  }>();
  readonly #running = new Set<RunningActivity>();
  readonly #processesByWork = new Map<string, NodeId[]>();

  /**
   * Whether a handler or saga step is running. Code that runs under a lock does not count, because it may hold the lock
   * forever.
   */
  get isBusy(): boolean {
    for (const running of this.#running) if (!running.owner.isAlive) this.#running.delete(running);
    return [...this.#running].some(({ item }) => item !== undefined);
  }

  /** The activity that a process has started last, among those that still run. */
  latestActivityOf(simProcess: SimulatedProcess): FaultPoint['activity'] {
    return contextOf([...this.#running].filter(({ owner }) => owner === simProcess).at(-1)).activity;
  }

  /** Captures the current stack, if a fault can be injected. */
  captureOrigin(): Origin | undefined {
    return this.inject && [captureStack()];
  }

  /** Records that the current stack passes the named handler or step to quorate. */
  recordOrigin(code: string): void {
    if (!this.#originsByCode.has(code)) evictOldest(this.#originsByCode.set(code, [captureStack()]), MAX_TRACKED_ITEMS);
  }

  /** Describes the work that ran more than once. */
  get repeats(): string[] {
    return [...this.#processesByWork]
      .filter(([, ids]) => ids.length > 1)
      .map(
        ([name, ids]) =>
          `${name} ran ${ids.length === 2 ? 'twice' : `${ids.length} times`}, on ${[...new Set(ids)].join(' and ')}`,
      );
  }

  /**
   * Runs user code (a handler, saga step, request or function under a lock), with a fault point before it and another
   * after it.
   */
  async run<Result>(
    simProcess: SimulatedProcess,
    activity: Activity,
    work: () => Result,
    origin = this.#originOf(activity),
  ): Promise<Awaited<Result>> {
    const progress = { waits: 0, openWrites: 0, calls: new Map<string, number>(), path: new Set<string>() };
    const running: RunningActivity = { ...activity, ...progress, owner: simProcess, origin };
    const { code, item } = activity;
    const name = nameOf(activity);
    const reachPhase = (phase: FaultPhase, when: string): Promise<void> | undefined =>
      this.reach({
        ...contextOf(running),
        owner: simProcess,
        phase,
        label: `${code}: ${phase}`,
        description: `in ${name}, ${when}`,
      });
    const recovery = reachPhase('start', 'just before it began');
    if (recovery) await recovery;
    if (item !== undefined) this.#recordRun(name, simProcess.id);
    this.#running.add(running);
    try {
      return await this.#context.run({ running, isInWrite: false }, work);
    } finally {
      this.#running.delete(running);
      await reachPhase('end', `after it ended but before its result was ${item === undefined ? 'returned' : 'stored'}`);
    }
  }

  /** Runs a request. If it responds while a write is in flight, the process can also crash right after the response. */
  async serve<Result>(
    owner: SimulatedProcess,
    work: () => Result,
    respond: (result: Awaited<Result>) => void,
    origin?: Origin,
  ): Promise<void> {
    let running: RunningActivity | undefined;
    const handle = (): Result => {
      running = this.#activityOf(owner);
      return work();
    };
    respond(await this.run(owner, { code: 'a request' }, handle, origin));
    if (!running?.openWrites) return;
    const description = 'after it answered a request, with a write that it had not awaited';
    this.inject?.({
      ...contextOf(running),
      owner,
      phase: 'after',
      label: 'a request: after its response',
      description,
      faults: () => ['crash'],
    });
  }

  /** Adds a fault point just before a timer's callback. `ms` is the delay of a timer that fires once. */
  timer(simProcess: SimulatedProcess, callback: () => void, ms?: number): () => void {
    const running = this.#activityOf(simProcess);
    if (ms !== undefined && running?.item !== undefined)
      simProcess.world.recovery.expectTimer(simProcess, ms, () => this.#running.has(running));
    const pointAt = this.#beginWait(simProcess, 'timer');
    return () => {
      if (this.inject?.(pointAt('timer', 'before its timer fired')) === true) simProcess.call(callback);
      else callback();
    };
  }

  /**
   * Performs a write to the app with two fault points: before it is sent, and after it has committed but before the
   * caller gets the result.
   */
  write(simProcess: SimulatedProcess, call: string, send: () => Promise<unknown>): Promise<unknown> {
    const pointAt = this.#beginWait(simProcess, call);
    const committed = pointAt('committed', `after ${call} committed but before it returned`);
    return this.#sendBetween(pointAt('write', `before ${call} was sent`), committed, send);
  }

  /**
   * Performs a write that has reached the engine. It gets fault points if the user's code caused it, unless it is part
   * of a call that already has them.
   */
  engineWrite<Result>(
    simProcess: SimulatedProcess,
    call: string,
    send: () => Promise<Result>,
    details?: CallDetails,
  ): Promise<Result> {
    if (this.#activityOf(simProcess) === undefined || this.isInWrite) return send();
    return this.#sendBetween(...this.pointsOfCall(simProcess, call, details), send);
  }

  /** Whether the running code belongs to a handler, step, request or function under a lock. */
  isInActivity(simProcess: SimulatedProcess): boolean {
    return this.#activityOf(simProcess) !== undefined;
  }

  /** Whether the running code is part of a write that has fault points. */
  get isInWrite(): boolean {
    return this.#context.getStore()?.isInWrite === true;
  }

  /** Creates the points before and after the effect of a new call. Pass them to {@link reach}. */
  pointsOfCall(
    owner: SimulatedProcess,
    call: string,
    details: CallDetails = {},
  ): [before: FaultPoint, after: FaultPoint] {
    const running = this.#activityOf(owner);
    const count = (running?.calls.get(call) ?? 0) + 1;
    running?.calls.set(call, count);
    const activity = running ?? { code: 'the program' };
    const context = this.#recordCall(running, details.signature ?? call, details.origin);
    const numbered = (number: number): string => (number === 1 ? call : `${call} (call ${number})`);
    const pointAt = (phase: FaultPhase): FaultPoint => ({
      ...context,
      owner,
      phase,
      label: `${activity.code}: ${phase} ${numbered(Math.min(count, MAX_DISTINCT_CALLS))}`,
      description: `in ${nameOf(activity)}, ${phase} ${numbered(count)}`,
    });
    return [pointAt('before'), pointAt('after')];
  }

  /** Counts a write as in flight for the running activity, until it settles. */
  trackWrite(sent: Promise<unknown>): void {
    const running = this.#context.getStore()?.running;
    if (running === undefined) return;
    running.openWrites++;
    const end = (): void => void running.openWrites--;
    sent.then(end, end);
  }

  /** The code of a compensation ends with the code of its step. */
  #originOf({ code }: Activity): Origin | undefined {
    return this.#originsByCode.get(code.replace(/^the \w+ of (?=the step )/, '')) ?? this.captureOrigin();
  }

  /** Adds a call to the path of its activity, and returns the fields that the call's points share. */
  #recordCall(
    running: RunningActivity | undefined,
    signature: string,
    origin = this.captureOrigin(),
  ): Pick<FaultPoint, 'origin' | 'activity' | 'path'> {
    if (running !== undefined && running.path.size < MAX_PATH_CALLS) running.path.add(signature);
    const context = { ...contextOf(running), origin };
    if (running !== undefined) running.previousOrigin = origin;
    return context;
  }

  #activityOf(simProcess: SimulatedProcess): RunningActivity | undefined {
    const running = this.#context.getStore()?.running;
    return running?.owner === simProcess && this.#running.has(running) ? running : undefined;
  }

  #sendBetween<Result>(before: FaultPoint, after: FaultPoint, send: () => Promise<Result>): Promise<Result> {
    const running = this.#context.getStore()?.running;
    const sendInContext = (): Promise<Result> => this.#context.run({ running, isInWrite: true }, send);
    const sent = this.reach(before)?.then(sendInContext) ?? sendInContext();
    this.trackWrite(sent);
    return sent.then(async (result) => {
      await this.reach(after);
      return result;
    });
  }

  /**
   * Returns a function that creates the fault points of a new timer or write. Inside a handler or other activity, the
   * label includes a sequence number, which distinguishes the activity's timers and writes. Elsewhere, such as in a
   * polling loop, it has no number.
   */
  #beginWait(simProcess: SimulatedProcess, wait: string): (phase: FaultPhase, when: string) => FaultPoint {
    const running = this.#activityOf(simProcess);
    const location = running ? `${running.code}: wait ${++running.waits}, ${wait}` : `the program: ${wait}`;
    const name = running ? nameOf(running) : 'the program';
    const context = this.#recordCall(running, wait);
    return (phase, when) => {
      const label = phase === 'committed' ? `${location} committed` : location;
      return { ...context, owner: simProcess, phase, label, description: `in ${name}, ${when}` };
    };
  }

  /**
   * Offers a point to the injector. After a fault, returns a promise that resolves when the process unfreezes, or never
   * if it crashed. It rejects if the fault is an error.
   */
  reach(point: FaultPoint): Promise<void> | undefined {
    const outcome = this.inject?.(point) ?? false;
    if (typeof outcome !== 'boolean') return Promise.reject(outcome);
    return outcome ? new Promise((resolve) => point.owner.call(resolve)) : undefined;
  }

  #recordRun(name: string, id: NodeId): void {
    if (this.inject === undefined) return;
    this.#processesByWork.set(name, [...(this.#processesByWork.get(name) ?? []), id]);
    evictOldest(this.#processesByWork, MAX_TRACKED_ITEMS);
  }
}

/** The fields that a point takes from the current state of its activity. */
function contextOf(running: RunningActivity | undefined): Pick<FaultPoint, 'activity' | 'path'> {
  if (running === undefined) return {};
  const { code, origin, previousOrigin, path } = running;
  return { activity: { code, origin, previousOrigin }, path: [...path].join('\n') };
}

function nameOf({ code, item }: Activity): string {
  return item === undefined ? code : `${code} (${item})`;
}
