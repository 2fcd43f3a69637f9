import { InvalidOptionError } from '../../../base/core/errors.js';
import { checkNumber, checkOptionKeys, checkOptions } from '../../../base/core/options.js';
import type { ExploreOptions, ExploreProgress, StopReason } from './result.js';

/** How often progress is told, in ticks; sooner when they take long. */
const PERIOD = 4096;
/** The clock is read at least so often when there is a limit to the time: the next tick may take a thousand times as long. */
const TIMED_PERIOD = 64;

/** What a search may use, and why it had to stop. */
export class Budget {
  readonly maxStates: number;
  readonly maxDepth: number;
  /** Set once; the search ends as soon as it sees it. */
  stopped: StopReason | null = null;
  /** How far the search is. */
  progress: () => Omit<ExploreProgress, 'elapsedMs'> = () => ({ distinct: 0, generated: 0, depth: 0, waiting: 0 });
  readonly #maxMs: number;
  readonly #now: () => number;
  readonly #start: number;
  readonly #onProgress: ((progress: ExploreProgress) => void) | undefined;
  readonly #memory: (() => number) | undefined;
  readonly #memoryBefore: number;
  readonly #longestPeriod: number;
  #period = 1;
  #ticksLeft = 1;
  #ticksUntold = 0;
  #readAt = 0;
  #toldAt = 0;

  /** @throws InvalidOptionError naming the option, the value and what is allowed */
  constructor(options: ExploreOptions) {
    checkOptionKeys('the explorer', options, 'order maxStates maxDepth maxMs now freeze memory onProgress');
    this.maxStates = checkNumber('maxStates', checkOptions('options', options).maxStates ?? 10_000_000, {
      min: 1,
      max: 2 ** 31,
    });
    this.maxDepth = checkLimit('maxDepth', options.maxDepth, 1);
    this.#maxMs = checkLimit('maxMs', options.maxMs, 0);
    if (this.#maxMs < Infinity && options.now === undefined) {
      throw new InvalidOptionError('now', undefined, 'a clock when maxMs is set');
    }
    this.#longestPeriod = this.#maxMs < Infinity ? TIMED_PERIOD : PERIOD;
    this.#now = options.now ?? ((): number => 0);
    this.#onProgress = options.onProgress;
    this.#memory = options.memory;
    this.#memoryBefore = this.#memory?.() ?? 0;
    this.#start = this.#now();
  }

  /** Since the search began. */
  get elapsedMs(): number {
    return this.#now() - this.#start;
  }

  /** What the search has taken in memory so far; `null` when it is not measured. */
  memoryUsed(): number | null {
    return this.#memory === undefined ? null : this.#memory() - this.#memoryBefore;
  }

  /** Stops the search. The first reason is the one that is told. */
  stop(reason: StopReason): void {
    this.stopped ??= reason;
  }

  /** To be called for whatever a model is asked to do, before or after. Returns whether to go on. */
  tick(): boolean {
    if (this.stopped === null && --this.#ticksLeft === 0) this.#look();
    return this.stopped === null;
  }

  /** Reads the clock: each time after twice as many ticks, or half as many when they took a millisecond. */
  #look(): void {
    const { elapsedMs } = this;
    if (elapsedMs >= this.#maxMs) this.stop('maxMs');
    this.#ticksUntold += this.#period;
    if (this.#ticksUntold >= PERIOD || elapsedMs - this.#toldAt >= 1) {
      this.#ticksUntold = 0;
      this.#toldAt = elapsedMs;
      this.#onProgress?.({ ...this.progress(), elapsedMs });
    }
    const isSlow = elapsedMs - this.#readAt >= 1;
    this.#readAt = elapsedMs;
    this.#period = isSlow ? Math.ceil(this.#period / 2) : Math.min(2 * this.#period, this.#longestPeriod);
    this.#ticksLeft = this.#period;
  }
}

function checkLimit(name: string, value: number | undefined, min: number): number {
  return value === undefined || value === Infinity ? Infinity : checkNumber(name, value, { min });
}
