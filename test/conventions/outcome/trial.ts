import { sleepInBackground } from '../../../src/core/waiting/index.ts';
import { createStore, Mutex } from '../../../src/entries/coordination.ts';
import { ClosedError, systemClock } from '../../../src/entries/core.ts';
import { VirtualClock } from '../../../src/entries/testing.ts';
import { MemoryEngine } from '../../../src/services/coordination/memory-engine.ts';
import { GatewayStatus, type Fault } from './faults.ts';

interface Closable {
  close(): unknown;
}

/** The methods of engines that send no request. */
const LOCAL_METHODS = /^(watch|subscribe|listen|join|partitionOf|constructor)$/;

/** Longer than the drain of a `close`. */
const DELAY_MS = 20_000;

/** One run of a row, with one fault at one step. A step is a request to an engine or a server. */
export class Trial {
  readonly clock = new VirtualClock(0, Date.UTC(2030, 0, 1));
  /** The options that most parts take. */
  readonly options = { clock: this.clock, log(): void {} };
  /** The signal to pass to the call. If the fault needs it, it belongs to a lock. */
  signal = new AbortController().signal;
  /** How many steps the call has begun. */
  steps = 0;
  /** How many calls of {@link Trial.write} took effect. */
  writes = 0;
  /** Set by fixtures with real I/O, which needs real time to pass. */
  hasRealIo = false;
  readonly #fault: Fault;
  readonly #faultyStep: number;
  readonly #kept: Closable[] = [];
  readonly #outages: (() => () => void)[] = [];
  #recoveries: (() => void)[] = [];
  #subject: Closable | undefined;
  #lockOwner: Closable | undefined;
  #isArmed = false;
  #isEngineClosed = false;
  /** Whether timeouts are expected: during the fault, and at the end of the trial. */
  #mayHurry = false;

  constructor(fault: Fault, faultyStep: number) {
    this.#fault = fault;
    this.#faultyStep = faultyStep;
  }

  get hasStruck(): boolean {
    return this.steps >= this.#faultyStep;
  }

  /** Takes the lock whose signal the fault aborts. */
  async prepare(): Promise<void> {
    const { interruption } = this.#fault;
    if (interruption !== 'lock lost' && interruption !== 'lock closed') return;
    const engine = new MemoryEngine(this.clock);
    const store = this.keep(createStore(engine, { onError() {} }));
    this.signal = (await new Mutex(store, 'lock', { ttlMs: 1000 }).lock()).signal;
    this.#lockOwner = interruption === 'lock lost' ? engine : store;
  }

  /** Closes a part at the end of the trial. */
  keep<Part extends Closable>(part: Part): Part {
    this.#kept.unshift(part);
    return part;
  }

  /** Names the part that the fault `closed` closes. */
  subject<Part extends Closable>(part: Part): Part {
    return (this.#subject = this.keep(part));
  }

  /** @param begin - called when the refusals begin; returns a function that ends the outage */
  onOutage(begin: () => () => void): void {
    this.#outages.push(begin);
  }

  /** Runs a step of the call, and applies the fault to it. */
  async step<Result>(apply: () => Result | Promise<Result>): Promise<Result> {
    if (!this.#isArmed) return apply();
    if (this.#isEngineClosed) throw new ClosedError('the engine');
    const { lostAnswer, refusal, interruption } = this.#fault;
    const number = ++this.steps;
    if (number < this.#faultyStep || (number > this.#faultyStep && refusal === undefined)) return apply();
    if (number > this.#faultyStep) throw refusal!();
    this.#mayHurry = true;
    if (refusal !== undefined) {
      if (lostAnswer !== undefined) await Promise.allSettled([(async () => apply())()]);
      this.#recoveries = this.#outages.map((begin) => begin());
      throw (lostAnswer ?? refusal)();
    }
    const result = await apply();
    void (interruption === 'closed' ? this.#subject : this.#lockOwner)?.close();
    await sleepInBackground(this.clock, DELAY_MS);
    return result;
  }

  /** A request of the user's code, whose effect is counted in `writes`. */
  readonly write = (): Promise<number> => this.step(() => ++this.writes);

  /** Like {@link Trial.write}, but over HTTP. */
  readonly fetch = (): Promise<Response> =>
    this.write().then(
      () => new Response(),
      (error: unknown) => {
        if (error instanceof GatewayStatus) return new Response(null, { status: error.status });
        throw error;
      },
    );

  /** Makes each request to an engine a step. Closing the result leaves the engine open, for the view. */
  faulty<Engine extends object>(engine: Engine): Engine {
    return new Proxy(engine, {
      get: (_, name): unknown => {
        const member: unknown = Reflect.get(engine, name);
        if (name === 'groups') return this.faulty(member as object);
        if (name === 'close') return async () => void (this.#isEngineClosed = true);
        if (typeof member !== 'function' || typeof name !== 'string') return member;
        const call = (...values: unknown[]): unknown => member.apply(engine, values);
        return LOCAL_METHODS.test(name) ? call : (...values: unknown[]) => this.step(() => call(...values));
      },
    });
  }

  /** Runs the call under the fault, and then ends the outage. A call that retries forever ends with its part. */
  async run(call: () => unknown): Promise<PromiseSettledResult<unknown> | undefined> {
    this.#isArmed = true;
    const result = (async () => call())();
    let end = await this.settle(result, 90_000);
    if (end === undefined) void this.#subject?.close();
    end ??= await this.settle(result, 60_000);
    this.#isArmed = this.#mayHurry = false;
    for (const recover of this.#recoveries) recover();
    return end;
  }

  /** Advances the clock until the promise settles. Returns `undefined` if that takes more than `limitMs`. */
  async settle<Value>(promise: Promise<Value>, limitMs: number): Promise<PromiseSettledResult<Value> | undefined> {
    let end: PromiseSettledResult<Value> | undefined;
    void Promise.allSettled([promise]).then(([settled]) => (end = settled));
    const deadline = this.clock.now() + limitMs;
    for (let ms = 1; end === undefined && this.clock.now() < deadline; ms = Math.min(2 * ms, 1000)) {
      if (this.hasRealIo) await sleepInBackground(systemClock, 1);
      // Virtual time must not outrun a healthy server, or its calls would time out.
      await this.clock.run(this.hasRealIo && !this.#mayHurry ? 1 : ms);
    }
    return end;
  }

  /** Lets time pass, so that background work and late requests take effect. */
  async pass(ms: number): Promise<void> {
    for (let left = ms; left > 0; left -= 1000) {
      if (this.hasRealIo) await sleepInBackground(systemClock, 1);
      await this.clock.run(1000);
    }
  }

  /** Awaits a promise that must resolve. */
  async result<Value>(promise: Value | Promise<Value>): Promise<Value> {
    if ((await this.settle(Promise.resolve(promise), 120_000)) === undefined) throw new Error('a fixture hangs');
    return promise;
  }

  async close(): Promise<void> {
    this.#mayHurry = true;
    for (const part of this.#kept) await this.settle((async () => part.close())(), 60_000);
  }
}
