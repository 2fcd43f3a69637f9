/** Simulated servers and a load generator, which measure the useful work of balancers and policies in virtual time. */
import { seededRandom, type Cancel } from 'quorate/core';
import { VirtualClock } from 'quorate/testing';
import { EventQueue } from '../../../src/core/collections/event-queue.ts';

/** The call durations over which scenarios run, in milliseconds. */
export const CALL_DURATIONS = [1, 100, 30_000];

/** A faster virtual clock: between timers it waits for one tick, instead of counting hundreds of microtasks. */
class TickClock extends VirtualClock {
  readonly #deadlines = new EventQueue<null>();

  override after(ms: number, callback: () => void): Cancel {
    this.#deadlines.add(this.now() + ms, null);
    return super.after(ms, callback);
  }

  override async run(ms: number): Promise<void> {
    await Promise.resolve(); // a tick follows all pending microtasks only if a microtask requests it
    const { stackTraceLimit } = Error;
    Error.stackTraceLimit = 0; // stack traces are the main cost of a refused call
    try {
      for (const end = this.now() + ms; ;) {
        await new Promise((resolve) => process.nextTick(resolve));
        const { nextAt } = this.#deadlines;
        if (nextAt > end) return this.#advanceTo(end);
        this.#deadlines.take();
        this.#advanceTo(nextAt);
      }
    } finally {
      Error.stackTraceLimit = stackTraceLimit;
    }
  }

  #advanceTo(time: number): void {
    do this.advance(Math.max(0, time - this.now()));
    while (this.now() < time); // rounding can leave the clock just short
  }
}

/**
 * How a server treats new calls. `refuses`: `ECONNREFUSED` at once. `fails`: status 503 after a tenth of the latency.
 * `hangs`: no response, ever. `slow`: ten times the latency.
 */
export type Fault = 'refuses' | 'fails' | 'hangs' | 'slow';
export const FAULTS: readonly Fault[] = ['refuses', 'fails', 'hangs', 'slow'];

export interface ServerOptions {
  /** The mean duration of a call, without its time in the queue. */
  readonly latencyMs: number;
  /** How many calls run at once. Further calls wait in an unbounded queue. Unlimited by default. */
  readonly workers?: number;
  /** Durations vary by up to this fraction of `latencyMs` in each direction. 0.5 by default. */
  readonly jitter?: number;
}

/** A server that, like most real servers, finishes a call even if its caller has given up. */
export class SimulatedServer {
  fault: Fault | null = null;
  /** How many calls have arrived, including failed calls. */
  received = 0;
  readonly #traffic: Traffic;
  readonly #options: ServerOptions;
  /** The time at which each worker becomes free. */
  readonly #workers = new EventQueue<null>();

  constructor(traffic: Traffic, options: ServerOptions) {
    this.#traffic = traffic;
    this.#options = options;
    for (let i = 0; i < (options.workers ?? 0); i++) this.#workers.add(0, null);
  }

  readonly call = async (signal?: AbortSignal): Promise<void> => {
    signal?.throwIfAborted();
    this.received++;
    if (this.fault === 'refuses')
      throw Object.assign(new Error('connect ECONNREFUSED'), { code: 'ECONNREFUSED', syscall: 'connect' });
    if (this.fault === 'fails') {
      await this.#traffic.delay(this.#options.latencyMs / 10, signal);
      throw Object.assign(new Error('status 503'), { status: 503 });
    }
    await this.#traffic.delay(this.fault === 'hangs' ? Infinity : this.#schedule(), signal);
  };

  /** Assigns a call to the next free worker, and returns the time until its response. */
  #schedule(): number {
    const { clock, random } = this.#traffic;
    const { latencyMs, workers, jitter = 0.5 } = this.#options;
    const workMs = latencyMs * (1 + jitter * (2 * random() - 1)) * (this.fault === 'slow' ? 10 : 1);
    if (workers === undefined) return workMs;
    const endsAt = Math.max(this.#workers.nextAt, clock.now()) + workMs;
    this.#workers.take();
    this.#workers.add(endsAt, null);
    return endsAt - clock.now();
  }
}

export interface Load {
  /** The mean rate of calls. They arrive at random times, without waiting for earlier calls. */
  readonly perSecond: number;
  readonly durationMs: number;
  /** A slower response is not useful work. Unlimited by default. */
  readonly deadlineMs?: number;
}

/** The outcomes of the calls that one `offer` started. Calls still in flight are counted when they end. */
export class Outcomes {
  offered = 0;
  /** How many calls succeeded within the deadline. */
  useful = 0;
  late = 0;
  /** The number of failed calls for each error code, or for each message of errors without a code. */
  readonly errors: Record<string, number> = {};

  get usefulShare(): number {
    return this.useful / this.offered;
  }
}

/** The clock, random numbers, servers and load of one scenario. */
export class Traffic {
  readonly clock: VirtualClock = new TickClock(0, 1_800_000_000_000);
  readonly random: () => number;

  constructor(seed = 1) {
    this.random = seededRandom(seed);
  }

  server(options: ServerOptions): SimulatedServer {
    return new SimulatedServer(this, options);
  }

  /**
   * Makes calls for `durationMs`. It leaves the last calls in flight, so that phases follow each other without a gap.
   * Let them end with `clock.run` before reading the outcomes of the last phase.
   */
  async offer(load: Load, call: () => Promise<unknown>): Promise<Outcomes> {
    const { perSecond, durationMs, deadlineMs = Infinity } = load;
    const outcomes = new Outcomes();
    const scheduleArrival = (): Cancel =>
      this.clock.after((-Math.log(1 - this.random()) * 1000) / perSecond, () => {
        cancel = scheduleArrival();
        void this.#measure(call, this.clock.now() + deadlineMs, outcomes);
      });
    let cancel = scheduleArrival();
    await this.clock.run(durationMs);
    cancel();
    return outcomes;
  }

  /** Resolves after `ms` of virtual time, or rejects when the signal aborts. */
  delay(ms: number, signal?: AbortSignal): Promise<void> {
    return new Promise((resolve, reject) => {
      const abort = (): void => reject(signal!.reason);
      signal?.addEventListener('abort', abort);
      this.clock.after(ms, () => {
        signal?.removeEventListener('abort', abort);
        resolve();
      });
    });
  }

  async #measure(call: () => Promise<unknown>, dueAt: number, outcomes: Outcomes): Promise<void> {
    outcomes.offered++;
    try {
      await call();
      outcomes[this.clock.now() <= dueAt ? 'useful' : 'late']++;
    } catch (error) {
      const { message, code = message } = error as NodeJS.ErrnoException;
      outcomes.errors[code] = (outcomes.errors[code] ?? 0) + 1;
    }
  }
}
