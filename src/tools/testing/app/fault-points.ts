import { AsyncLocalStorage } from 'node:async_hooks';
import { evictOldest } from '../../../base/collections/evict.js';
import type { NodeId } from '../../../base/core/node-id.js';
import type { Activity } from '../../../base/waiting/simulated.js';
import type { SimulatedProcess } from './process.js';

/** The phase of the user's code in which a fault can be injected. */
export type FaultPhase = 'start' | 'timer' | 'write' | 'committed' | 'end';

/** A point in the user's code that a process has reached, and where a fault can be injected. */
export interface FaultPoint {
  /** The process that reached the point. */
  readonly owner: SimulatedProcess;
  readonly phase: FaultPhase;
  /** Identifies the point in the code. It is the same for every job and process that reaches the point. */
  readonly label: string;
  /** A human-readable description of the point. */
  readonly description: string;
  /** For a timer: captures the stack of the code that set the timer. */
  readonly origin?: Error | undefined;
}

/**
 * A piece of user code in progress. `code` names the handler or step, and `item` the job, record or saga that it works
 * on, if any.
 */
interface RunningActivity extends Activity {
  readonly owner: SimulatedProcess;
  /** How many timers and writes the activity has started. */
  waits: number;
}

/** The maximum number of jobs, saga steps and stream records that are tracked to report duplicate executions. */
const MAX_REMEMBERED = 10_000;

/**
 * Tracks the user's code that runs in the members of a test app. Calls `inject` at each point where a fault could
 * interrupt that code: the start and end of a handler, a timer, or a write.
 */
export class FaultPoints {
  /** Called at each fault point while fault injection is on. Returns whether it crashed or froze the process. */
  inject: ((point: FaultPoint) => boolean) | undefined;
  readonly #context = new AsyncLocalStorage<RunningActivity>();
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
  async run<Result>(simProcess: SimulatedProcess, activity: Activity, work: () => Result): Promise<Awaited<Result>> {
    const running = { ...activity, owner: simProcess, waits: 0 };
    const { code, item } = activity;
    const name = nameOf(activity);
    const reachPhase = (phase: FaultPhase, when: string): Promise<void> | undefined =>
      this.#reach({ owner: simProcess, phase, label: `${code}: ${phase}`, description: `in ${name}, ${when}` });
    const recovery = reachPhase('start', 'just before it began');
    if (recovery) await recovery;
    if (item !== undefined) this.#recordRun(name, simProcess.id);
    this.#running.add(running);
    try {
      return await this.#context.run(running, work);
    } finally {
      this.#running.delete(running);
      await reachPhase('end', `after it ended but before its result was ${item === undefined ? 'returned' : 'stored'}`);
    }
  }

  /** Adds a fault point just before a timer's callback. */
  timer(simProcess: SimulatedProcess, callback: () => void): () => void {
    const pointAt = this.#beginWait(simProcess, 'timer');
    const origin = this.inject && new Error();
    return () => {
      if (this.inject?.({ ...pointAt('timer', 'before its timer fired'), origin }) === true) simProcess.call(callback);
      else callback();
    };
  }

  /**
   * Performs a write to the app with two fault points: before it is sent, and after it has committed but before the
   * caller gets the result.
   */
  write(simProcess: SimulatedProcess, call: string, send: () => Promise<unknown>): Promise<unknown> {
    const pointAt = this.#beginWait(simProcess, call);
    const sent = this.#reach(pointAt('write', `before ${call} was sent`))?.then(send) ?? send();
    return sent.then(async (result) => {
      await this.#reach(pointAt('committed', `after ${call} committed but before it returned`));
      return result;
    });
  }

  close(): void {
    this.#context.disable();
  }

  /**
   * Returns a function that creates the fault points of a new timer or write. Inside a handler or other activity, the
   * label includes a sequence number, which distinguishes the activity's timers and writes. Elsewhere, such as in a
   * polling loop, it has no number.
   */
  #beginWait(simProcess: SimulatedProcess, wait: string): (phase: FaultPhase, when: string) => FaultPoint {
    const running = this.#context.getStore();
    const isInside = running?.owner === simProcess && this.#running.has(running);
    const location = isInside ? `${running.code}: wait ${++running.waits}, ${wait}` : `the program: ${wait}`;
    const name = isInside ? nameOf(running) : 'the program';
    return (phase, when) => {
      const label = phase === 'committed' ? `${location} committed` : location;
      return { owner: simProcess, phase, label, description: `in ${name}, ${when}` };
    };
  }

  /**
   * Offers a point to the injector. After a fault, returns a promise that resolves when the process unfreezes, or never
   * if it crashed.
   */
  #reach(point: FaultPoint): Promise<void> | undefined {
    return this.inject?.(point) === true ? new Promise((resolve) => point.owner.call(resolve)) : undefined;
  }

  #recordRun(name: string, id: NodeId): void {
    if (this.inject === undefined) return;
    this.#processesByWork.set(name, [...(this.#processesByWork.get(name) ?? []), id]);
    evictOldest(this.#processesByWork, MAX_REMEMBERED);
  }
}

/** The first frames of a stack that are in neither Node.js nor the simulator. */
export function callersIn(origin: Error | undefined): string[] {
  const frames = origin?.stack?.split('\n').slice(1) ?? [];
  const ownFolder = /([^\s(]+[\\/])[^\\/]+$/.exec(frames[0] ?? '')?.[1] ?? '';
  return frames.filter((frame) => !frame.includes(ownFolder) && !/node:|<anonymous>\)/.test(frame)).slice(0, 2);
}

function nameOf({ code, item }: Activity): string {
  return item === undefined ? code : `${code} (${item})`;
}
