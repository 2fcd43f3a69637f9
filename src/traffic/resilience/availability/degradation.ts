import { tell } from '../../../base/core/call-listener.js';
import type { Clock } from '../../../base/core/clock.js';
import { InvalidOptionError } from '../../../base/core/errors.js';
import {
  checkFunction,
  checkList,
  checkNumber,
  checkOptionKeys,
  checkOptions,
  checkRecord,
} from '../../../base/core/options.js';
import { checkClock } from '../../../base/core/system.js';
import { RefusedError, signalOf, type CallOptions, type Policy, type Task } from '../policy.js';

/** A part of a program that can be left out under load. */
export interface DegradableFeature {
  /** From which level on it is off. */
  readonly offFrom: number;
  /** Gives what callers get while it is off. @defaultValue they get a `RefusedError` with code `switched-off` */
  readonly fallback?: () => unknown;
}

/** Options of {@link Degradation}. */
export interface DegradationOptions {
  /** From which load on each level applies, the first for level 1: `[0.7, 0.9]`. In the unit that you report. */
  readonly levels: readonly number[];
  /** By the name that calls give as `key`. */
  readonly features: Readonly<Record<string, DegradableFeature>>;
  /** The level falls by one after so long a time with less load. @defaultValue 10000, so that it does not go up and down */
  readonly calmMs?: number;
  /** Called after each change of the level. */
  readonly onLevelChange?: (level: number) => void;
  /** @defaultValue `systemClock` */
  readonly clock?: Clock;
}

/** What {@link Degradation.status} returns. */
export interface DegradationStatus {
  readonly level: number;
  /** Whether `setLevel` keeps the level. */
  readonly isFixed: boolean;
  /** The features that are off. */
  readonly off: readonly string[];
}

/**
 * Switches off features while there is too much load, the least important first, and each by hand. Tell it the load each second or so, for
 * instance the part of a `Bulkhead` that is in use, or the utilisation of the event loop.
 *
 * O(1) a call, without timers.
 */
export class Degradation implements Policy {
  readonly #levels: readonly number[];
  readonly #features: ReadonlyMap<string, DegradableFeature>;
  readonly #switches = new Map<string, boolean>();
  readonly #calmMs: number;
  readonly #onLevelChange: ((level: number) => void) | undefined;
  readonly #clock: Clock;
  #level = 0;
  #isFixed = false;
  /** Since when the load has been below the present level; null while it is not. */
  #calmSince: number | null = null;

  /** @throws InvalidOptionError */
  constructor(options: DegradationOptions) {
    checkOptions('options', options, 'an object with levels and features');
    checkOptionKeys('Degradation', options, 'levels features calmMs onLevelChange clock');
    this.#levels = checkList('levels', options.levels, 'numbers').map((load, i, all) =>
      checkNumber(`levels[${i}]`, load, { min: i === 0 ? 0 : all[i - 1]!, integer: false }),
    );
    const features = checkRecord('features', options.features, 'an object with a feature for each name');
    for (const [name, feature] of features) {
      const { offFrom, fallback } = checkOptionKeys(`the feature ${name}`, feature, 'offFrom fallback');
      checkNumber(`offFrom of ${name}`, offFrom, { min: 1, max: Math.max(1, this.#levels.length) });
      if (fallback !== undefined) checkFunction(`fallback of ${name}`, fallback);
    }
    this.#features = new Map(features);
    this.#calmMs = checkNumber('calmMs', options.calmMs ?? 10_000, { min: 0, integer: false });
    this.#onLevelChange = options.onLevelChange && checkFunction('onLevelChange', options.onLevelChange);
    this.#clock = checkClock(options.clock);
  }

  /** Takes the load as of now: the level rises at once, and falls slowly. */
  report(load: number): void {
    checkNumber('load', load, { min: 0, max: Number.MAX_VALUE, integer: false });
    if (this.#isFixed) return;
    const level = this.#levels.filter((from) => load >= from).length;
    const now = this.#clock.now();
    if (level >= this.#level) {
      this.#calmSince = null;
      return this.#change(level);
    }
    this.#calmSince ??= now;
    if (now - this.#calmSince < this.#calmMs) return;
    this.#calmSince = now;
    this.#change(this.#level - 1);
  }

  /** Keeps a level, whatever the load is; `null` ends that. */
  setLevel(level: number | null): void {
    if (level !== null) this.#change(checkNumber('level', level, { min: 0, max: this.#levels.length }));
    this.#isFixed = level !== null;
    this.#calmSince = null;
  }

  /** Switches a feature by hand, whatever the level is; `null` ends that. */
  setFeature(name: string, isOn: boolean | null): void {
    this.#featureOf(name);
    if (isOn === null) this.#switches.delete(name);
    else this.#switches.set(name, isOn);
  }

  /** Whether a feature is on. */
  isOn(name: string): boolean {
    return this.#switches.get(name) ?? this.#level < this.#featureOf(name).offFrom;
  }

  /**
   * Runs a task of the feature `key`, or its fallback while that is off.
   *
   * @throws RefusedError with code `switched-off`; what the task throws; InvalidOptionError for an unknown feature
   */
  async run<T>(task: Task<T>, options?: CallOptions): Promise<T> {
    const signal = signalOf(options);
    const { key = '' } = options ?? {};
    if (this.isOn(key)) return await task(signal);
    const { fallback } = this.#featureOf(key);
    if (fallback === undefined) throw new RefusedError('switched-off', `${key} is switched off`);
    return (await fallback()) as T;
  }

  /** The level, and what is off. */
  status(): DegradationStatus {
    const off = [...this.#features.keys()].filter((name) => !this.isOn(name));
    return { level: this.#level, isFixed: this.#isFixed, off };
  }

  #featureOf(name: string): DegradableFeature {
    const feature = this.#features.get(name);
    if (feature !== undefined) return feature;
    throw new InvalidOptionError('key', name, `one of: ${[...this.#features.keys()].join(', ')}`);
  }

  #change(level: number): void {
    if (level === this.#level) return;
    this.#level = level;
    tell(() => this.#onLevelChange?.(level));
  }
}
