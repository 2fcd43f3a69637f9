/** Enforces the model checker's limits on states, depth and time, and reports its progress. */
import { InvalidOptionError } from '../../../core/errors.ts';
import { checkNumber, checkOptionKeys } from '../../../core/options.ts';
import type { ExploreOptions, ExploreProgress, StopReason } from './result.ts';

/**
 * The number of ticks (units of search work) between progress reports. If ticks are slow, reports come after fewer of
 * them.
 */
const TICKS_PER_REPORT = 4096;
/**
 * The maximum number of ticks between clock checks when `maxMs` is set. It is low because ticks can suddenly become a
 * thousand times slower, and the search would overrun its time limit.
 */
const MAX_TICKS_PER_CHECK = 64;

/** The resource limits of a search, and the reason why it stopped. */
export class Budget {
  readonly maxStates: number;
  readonly maxDepth: number;
  /** Set once. The search ends at its next check of this field. */
  stopped: StopReason | null = null;
  /** Returns the search's current progress. */
  progress: () => Omit<ExploreProgress, 'elapsedMs'> = () => ({ distinct: 0, generated: 0, depth: 0, waiting: 0 });
  readonly #maxMs: number;
  readonly #now: () => number;
  readonly #start: number;
  readonly #onProgress: ((progress: ExploreProgress) => void) | undefined;
  readonly #memory: (() => number) | undefined;
  readonly #memoryBefore: number;
  readonly #maxTicksPerCheck: number;
  #ticksPerCheck = 1;
  #ticksLeft = 1;
  #ticksSinceReport = 0;
  #checkedAt = 0;
  #reportedAt = 0;

  /** @throws InvalidOptionError naming the option, the value and what is allowed */
  constructor(options: ExploreOptions) {
    checkOptionKeys('the explorer', options, 'order maxStates maxDepth maxMs now freeze memory onProgress');
    this.maxStates = checkNumber('maxStates', options.maxStates ?? 10_000_000, {
      min: 1,
      max: 2 ** 31,
    });
    this.maxDepth = checkLimit('maxDepth', options.maxDepth, 1);
    this.#maxMs = checkLimit('maxMs', options.maxMs, 0);
    if (this.#maxMs < Infinity && options.now === undefined) {
      throw new InvalidOptionError('now', undefined, 'a clock when maxMs is set');
    }
    this.#maxTicksPerCheck = this.#maxMs < Infinity ? MAX_TICKS_PER_CHECK : TICKS_PER_REPORT;
    this.#now = options.now ?? ((): number => 0);
    this.#onProgress = options.onProgress;
    this.#memory = options.memory;
    this.#memoryBefore = this.#memory?.() ?? 0;
    this.#start = this.#now();
  }

  /** The time since the search began. */
  get elapsedMs(): number {
    return this.#now() - this.#start;
  }

  /** The memory that the search has used so far; `null` if it is not measured. */
  memoryUsed(): number | null {
    return this.#memory === undefined ? null : this.#memory() - this.#memoryBefore;
  }

  /** Stops the search. Only the first reason is reported. */
  stop(reason: StopReason): void {
    this.stopped ??= reason;
  }

  /** Call this once for each unit of work that the model does. Returns whether the search may continue. */
  tick(): boolean {
    if (this.stopped === null && --this.#ticksLeft === 0) this.#checkClock();
    return this.stopped === null;
  }

  /**
   * Checks the time limit and reports progress. The interval between checks doubles, or halves if the last one took a
   * millisecond or more.
   */
  #checkClock(): void {
    const { elapsedMs } = this;
    if (elapsedMs >= this.#maxMs) this.stop('maxMs');
    this.#ticksSinceReport += this.#ticksPerCheck;
    if (this.#ticksSinceReport >= TICKS_PER_REPORT || elapsedMs - this.#reportedAt >= 1) {
      this.#ticksSinceReport = 0;
      this.#reportedAt = elapsedMs;
      this.#onProgress?.({ ...this.progress(), elapsedMs });
    }
    const isSlow = elapsedMs - this.#checkedAt >= 1;
    this.#checkedAt = elapsedMs;
    this.#ticksPerCheck = isSlow
      ? Math.ceil(this.#ticksPerCheck / 2)
      : Math.min(2 * this.#ticksPerCheck, this.#maxTicksPerCheck);
    this.#ticksLeft = this.#ticksPerCheck;
  }
}

function checkLimit(name: string, value: number | undefined, min: number): number {
  return value === undefined || value === Infinity ? Infinity : checkNumber(name, value, { min });
}
