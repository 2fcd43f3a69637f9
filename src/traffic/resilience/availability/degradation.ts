import { callListeners } from '../../../core/call-listener.ts';
import { RefusedError, signalOf, type CallOptions, type Policy, type Task } from '../../../core/calls/policy.ts';
import type { Clock } from '../../../core/clock.ts';
import { InvalidOptionError } from '../../../core/errors.ts';
import { checkNumber, checkOptionKeys } from '../../../core/options.ts';
import { systemClock } from '../../../core/system.ts';

/** The settings of one feature that can be switched off under high load. */
export interface DegradableFeature {
  /** The lowest degradation level at which the feature is off. It is also off at all higher levels. */
  readonly offFrom: number;
  /**
   * Computes the result while the feature is off.
   *
   * @defaultValue none: callers get a `RefusedError` with code `switched-off`
   */
  readonly fallback?: () => unknown;
}

/** Options of {@link Degradation}. */
export interface DegradationOptions {
  /**
   * The load at which each level starts, beginning with level 1, for example `[0.7, 0.9]`. Use the same unit as in
   * `report`.
   */
  readonly levels: readonly number[];
  /** The features by name. Calls pass that name as `key`. */
  readonly features: Readonly<Record<string, DegradableFeature>>;
  /**
   * How long the load must stay below the threshold of the current level before the level falls by one, in
   * milliseconds.
   *
   * @defaultValue 10000, to prevent flapping
   */
  readonly calmMs?: number;
  /** Called after each change of the level. */
  readonly onLevelChange?: (level: number) => void;
  /** @defaultValue `systemClock` */
  readonly clock?: Clock;
}

/** What {@link Degradation.status} returns. */
export interface DegradationStatus {
  readonly level: number;
  /** Whether the level was fixed with `setLevel`. */
  readonly isFixed: boolean;
  /** The features that are off. */
  readonly off: readonly string[];
}

/**
 * Switches features off under high load, the least important first. You can also switch each feature manually. Report
 * the load about once a second, for example the used fraction of a `Bulkhead` or the event loop utilization.
 *
 * O(1) per call, without timers.
 */
export class Degradation implements Policy {
  readonly #levels: readonly number[];
  readonly #features: ReadonlyMap<string, DegradableFeature>;
  readonly #manualOverrides = new Map<string, boolean>();
  readonly #calmMs: number;
  readonly #onLevelChange: ((level: number) => void) | undefined;
  readonly #clock: Clock;
  #level = 0;
  #isFixed = false;
  /** When the load fell below the current level's threshold; null while it is not below. */
  #belowThresholdSince: number | null = null;

  /** @throws InvalidOptionError */
  constructor(options: DegradationOptions) {
    checkOptionKeys('Degradation', options, 'levels features calmMs onLevelChange clock');
    this.#levels = options.levels.map((load, i, all) =>
      checkNumber(`levels[${i}]`, load, { min: i === 0 ? 0 : all[i - 1]!, integer: false }),
    );
    const features = Object.entries(options.features);
    for (const [name, feature] of features) {
      const { offFrom } = checkOptionKeys(`the feature ${name}`, feature, 'offFrom fallback');
      checkNumber(`offFrom of ${name}`, offFrom, { min: 1, max: Math.max(1, this.#levels.length) });
    }
    this.#features = new Map(features);
    this.#calmMs = checkNumber('calmMs', options.calmMs ?? 10_000, { min: 0, integer: false });
    this.#onLevelChange = options.onLevelChange;
    this.#clock = options.clock ?? systemClock;
  }

  /**
   * Reports the current load. The degradation level rises at once when the load rises. When the load falls, the level
   * falls by one per `calmMs`.
   */
  report(load: number): void {
    checkNumber('load', load, { min: 0, max: Number.MAX_VALUE, integer: false });
    if (this.#isFixed) return;
    const level = this.#levels.filter((from) => load >= from).length;
    const now = this.#clock.now();
    if (level >= this.#level) {
      this.#belowThresholdSince = null;
      return this.#changeLevel(level);
    }
    this.#belowThresholdSince ??= now;
    if (now - this.#belowThresholdSince < this.#calmMs) return;
    this.#belowThresholdSince = now;
    this.#changeLevel(this.#level - 1);
  }

  /**
   * Holds the degradation level at a value, regardless of the load. Pass `null` to let the level follow the load again.
   */
  setLevel(level: number | null): void {
    if (level !== null) this.#changeLevel(checkNumber('level', level, { min: 0, max: this.#levels.length }));
    this.#isFixed = level !== null;
    this.#belowThresholdSince = null;
  }

  /** Switches a feature on or off regardless of the level; `null` makes it automatic again. */
  setFeature(name: string, isOn: boolean | null): void {
    this.#featureOf(name);
    if (isOn === null || isOn === undefined) this.#manualOverrides.delete(name);
    else this.#manualOverrides.set(name, isOn);
  }

  /** Whether a feature is on. */
  isOn(name: string): boolean {
    return this.#manualOverrides.get(name) ?? this.#level < this.#featureOf(name).offFrom;
  }

  /**
   * Runs a task that belongs to the feature named by the option `key`. While the feature is off, runs the feature's
   * fallback instead.
   *
   * @throws RefusedError with code `switched-off` if the feature is off and has no fallback
   * @throws InvalidOptionError if `key` is not the name of a feature
   * @throws any error that the task throws
   */
  async run<T>(task: Task<T>, options?: CallOptions): Promise<T> {
    const signal = signalOf(options);
    const { key = '' } = options ?? {};
    if (this.isOn(key)) return await task(signal);
    const { fallback } = this.#featureOf(key);
    if (fallback === undefined) throw new RefusedError('switched-off', `${key} is switched off`);
    return (await fallback()) as T;
  }

  /** Returns the current level, and the features that are off. */
  status(): DegradationStatus {
    const off = [...this.#features.keys()].filter((name) => !this.isOn(name));
    return { level: this.#level, isFixed: this.#isFixed, off };
  }

  #featureOf(name: string): DegradableFeature {
    const feature = this.#features.get(name);
    if (feature !== undefined) return feature;
    throw new InvalidOptionError('key', name, `one of: ${[...this.#features.keys()].join(', ')}`);
  }

  #changeLevel(level: number): void {
    if (level === this.#level) return;
    this.#level = level;
    callListeners(() => this.#onLevelChange?.(level));
  }
}
