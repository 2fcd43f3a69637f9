/**
 * `openConfig` and the `Config` that it returns. A `Config` reads all sources, validates the merged settings, and
 * repeats this whenever a source changes. `ReloadScheduler` decides when those reloads run.
 */
import { tryOrUndefined } from '../../core/callback-results.ts';
import type { Cancel, Clock } from '../../core/clock.ts';
import { copyData } from '../../core/copy-data.ts';
import { isQuorateError } from '../../core/errors.ts';
import { Listeners } from '../../core/listeners.ts';
import { checkNumber, checkOptionKeys } from '../../core/options.ts';
import { reasonOf } from '../../core/reason.ts';
import { type Report, type ReportOptions, Reporter } from '../../core/report.ts';
import { checkSchema, type SchemaOutput, type StandardSchema } from '../../core/standard-schema.ts';
import { systemClock } from '../../core/system.ts';
import {
  checkSignal,
  exponentialMs,
  unlessAborted,
  waitAtMost,
  withTimeout,
  Lifetime,
} from '../../core/waiting/index.ts';
import { buildSettings, type BuiltSettings, type NamedLayer } from './build.ts';
import { ConfigError, type ConfigProblem } from './config-error.ts';
import type { ConfigReadOptions, ConfigSource } from './source.ts';
import { isDeepEqual } from './tree.ts';

/**
 * The upper limit for the delay and timeout options: one day. A limit is needed because native timers overflow after
 * about 24 days.
 */
const MAX_DELAY_MS = 86_400_000;

/** After this many announced changes in a row, a source is used although it has not settled. */
const MAX_CHANGES = 10;

/** The backoff between the reads of a source that keeps failing. */
const [FIRST_RETRY_MS, MAX_RETRY_MS] = [1000, 60_000];

/**
 * Options of {@link openConfig}. Rejected changes, and sources that cannot be watched, are reported to `onError` or
 * `log`.
 */
export interface ConfigOptions<Schema extends StandardSchema<unknown, unknown>> extends ReportOptions {
  /** Validates the settings: a schema from zod, valibot, arktype or another library that follows Standard Schema. */
  readonly schema: Schema;
  /** Where the settings come from. Later sources win. */
  readonly sources: Iterable<ConfigSource>;
  /**
   * How long a file, or a source that has announced a change, must stay unchanged before the change is applied, in
   * milliseconds. This avoids using a half-written file. A source other than a file waits ten times at most.
   *
   * @defaultValue 100. Editors need less time than that to write a file
   */
  readonly settleMs?: number;
  /**
   * The interval at which all sources are polled, in milliseconds, up to a day; `Infinity` for never. Use it for
   * sources that cannot be watched, such as network drives.
   *
   * @defaultValue `Infinity`
   */
  readonly refreshMs?: number;
  /** The timeout for reading the sources and validating them, in milliseconds, up to a day. @defaultValue 10000 */
  readonly timeoutMs?: number;
  /** A signal that cancels the first read of the sources. */
  readonly signal?: AbortSignal | undefined;
  /** @defaultValue `systemClock` */
  readonly clock?: Clock;
}

/** The status of the settings. */
export interface ConfigStatus {
  /** The version of the current settings. It starts at 1 and grows with each change. */
  readonly version: number;
  /** When the current settings were applied, in milliseconds since 1970. */
  readonly changedAt: number;
  /** Why newer settings were rejected; null if the newest settings are in use. */
  readonly error: unknown;
  /** Settings that the schema does not know or replaces with a fallback, and where each is defined. */
  readonly ignored: readonly string[];
}

/** Called after a change, with the new and the previous settings. */
export type ConfigListener<Value> = (value: Value, previous: Value) => void;

/**
 * Settings that can change while the program runs. A change is applied completely or not at all. If it is rejected, the
 * last good settings stay. Open it with {@link openConfig}.
 */
export class Config<Value> implements AsyncDisposable {
  readonly #schema: StandardSchema<unknown, Value>;
  readonly #sources: readonly ConfigSource[];
  readonly #clock: Clock;
  readonly #report: Report;
  readonly #reporter: Reporter;
  readonly #scheduler: ReloadScheduler;
  readonly #listeners = new Listeners<Parameters<ConfigListener<Value>>>();
  readonly #unwatch: (() => void)[] = [];
  #current: { readonly value: Value } | null = null;
  #status: ConfigStatus = { version: 0, changedAt: 0, error: null, ignored: [] };
  #loggedWarnings: ReadonlySet<string> = new Set();
  /**
   * A copy of the sources' contents when they were last applied or rejected. An automatic reload that finds the same
   * contents does not run the schema, whose results may never be equal.
   */
  #lastHandled: unknown;
  /** A copy of each source's contents at the last read, and in how many reads in a row they have changed. */
  #lastRead: readonly { readonly contents: unknown; readonly changes: number }[] = [];
  /** The indexes of the sources that have announced a change since the last read began. */
  #announced = new Set<number>();
  /** How many reads in a row have failed for a reason that may pass. */
  #failures = 0;

  /** @internal */
  constructor(options: ConfigOptions<StandardSchema<unknown, Value>>) {
    checkOptionKeys('openConfig', options, 'schema sources onError log settleMs refreshMs timeoutMs signal clock');
    const { settleMs = 100, refreshMs = Infinity, timeoutMs = 10_000 } = options;
    this.#schema = checkSchema('schema', options.schema);
    this.#sources = [...options.sources];
    this.#clock = options.clock ?? systemClock;
    this.#reporter = new Reporter(options);
    this.#report = this.#reporter.failures('the settings may be out of date');
    this.#scheduler = new ReloadScheduler({
      clock: this.#clock,
      settleMs: checkNumber('settleMs', settleMs, { min: 0, max: MAX_DELAY_MS, integer: false }),
      refreshMs:
        refreshMs === Infinity ? refreshMs : checkNumber('refreshMs', refreshMs, { min: 1, max: MAX_DELAY_MS }),
      timeoutMs: checkNumber('timeoutMs', timeoutMs, { min: 1, max: MAX_DELAY_MS, integer: false }),
      reload: (signal, isExplicit) => this.#load(signal, isExplicit),
    });
  }

  /** @internal Watches the sources, and reads the first settings. */
  async start(signal: AbortSignal | null | undefined): Promise<void> {
    const failed = (error: unknown): void => this.#onError(error);
    try {
      for (const [index, source] of this.#sources.entries()) {
        const changed = (): void => {
          this.#announced.add(index);
          this.#scheduler.changed();
        };
        this.#unwatch.push(source.watch?.({ changed, failed }) ?? (() => {}));
      }
      await this.reload({ signal });
    } catch (error) {
      await this.close();
      throw error;
    }
  }

  /** The current settings: a frozen object that each change replaces. O(1). */
  get value(): Value {
    return this.#current!.value;
  }

  /** Returns the status of the settings, including why newer ones were rejected. */
  status(): ConfigStatus {
    return copyData(this.#status);
  }

  /**
   * Calls `listener` after each change, with the new and the previous settings. If `listener` throws, its error becomes
   * an uncaught exception.
   *
   * @returns a function that unsubscribes; calling it twice is harmless
   */
  subscribe(listener: ConfigListener<Value>): () => void {
    return this.#listeners.add(listener);
  }

  /**
   * Reads all sources now and applies the result, without waiting for `settleMs`.
   *
   * @throws ConfigError if the settings are rejected (the previous ones stay); ClosedError after `close`
   */
  async reload(options: { readonly signal?: AbortSignal | null | undefined } = {}): Promise<Value> {
    const signal = checkSignal(checkOptionKeys('reload', options, 'signal').signal);
    await waitAtMost({ clock: this.#clock, signal }, this.#scheduler.run());
    return this.value;
  }

  async #load(signal: AbortSignal, isExplicit: boolean): Promise<void> {
    const announced = this.#announced;
    this.#announced = new Set();
    const snapshot = await readSources(this.#sources, { signal, isExplicit, clock: this.#clock });
    const { contents } = snapshot;
    if (!this.#hasSettled(snapshot, announced) && !isExplicit && !isDeepEqual(contents, this.#lastHandled))
      return this.#scheduler.changed();
    this.#lastRead = this.#lastRead.map((read) => ({ ...read, changes: 0 }));
    this.#failures = snapshot.mayRecover ? this.#failures + 1 : 0;
    if (this.#failures > 0) this.#scheduler.retryIn(exponentialMs(FIRST_RETRY_MS, this.#failures - 1, MAX_RETRY_MS));
    if (!isExplicit && isDeepEqual(contents, this.#lastHandled)) return;
    this.#lastHandled = contents;
    try {
      if (snapshot.problems.length > 0) throw new ConfigError(snapshot.problems);
      this.#apply(await unlessAborted(buildSettings(snapshot.layers, this.#schema), signal));
    } catch (error) {
      if (isQuorateError(signal.reason, 'closed')) throw error;
      if (isExplicit) this.#status = { ...this.#status, error };
      else this.#onError(error);
      throw error;
    }
  }

  /**
   * Whether each file, and each source that has announced a change, is as it was at the last read. Any other source may
   * differ at each read, as when it issues credentials, so reading it again would prove nothing.
   */
  #hasSettled({ contents, mustSettle }: SourceSnapshot, announced: ReadonlySet<number>): boolean {
    this.#lastRead = contents.map((current, index) => {
      const last = this.#lastRead[index];
      const isSame = last === undefined || isDeepEqual(current, last.contents, { ignoresInstances: true });
      return { contents: current, changes: isSame ? 0 : last.changes + 1 };
    });
    return this.#lastRead.every(
      ({ changes }, index) =>
        changes === 0 || (!mustSettle[index] && (!announced.has(index) || changes >= MAX_CHANGES)),
    );
  }

  #apply({ value, ignored, warnings }: BuiltSettings<Value>): void {
    for (const warning of warnings)
      if (!this.#loggedWarnings.has(warning)) this.#reporter.warn('ambiguous-setting', warning);
    this.#loggedWarnings = new Set(warnings);
    const previous = this.#current;
    if (previous !== null && isDeepEqual(previous.value, value)) {
      this.#status = { ...this.#status, error: null, ignored };
      return;
    }
    this.#current = { value };
    this.#status = { version: this.#status.version + 1, changedAt: this.#clock.wall(), error: null, ignored };
    if (previous !== null) this.#listeners.emit(value, previous.value);
  }

  #onError(error: unknown): void {
    this.#status = { ...this.#status, error };
    this.#report(error);
  }

  /** Stops watching. The settings stay as they are. */
  async close(): Promise<void> {
    this.#scheduler.close();
    this.#listeners.clear();
    for (const unwatch of this.#unwatch.splice(0)) unwatch();
  }

  /** The same as {@link Config.close}. */
  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }
}

/**
 * Reads settings, validates them with a schema, and watches for changes until you close the result. It does not keep
 * the process alive.
 *
 * - A reference or JSON string is not merged with a later object, so the two together are rejected.
 * - In a union of objects, conversions are found by trial and error, so prefer a discriminated union for large ones.
 * - If more than 100 settings have a `preprocess` that throws for anything but a string, `.catch()` may replace a
 *   string without a conversion being tried. Use `z.string().transform()` there.
 * - After a name in capitals, `:-` and `:+` are the shell's: `${WORKERS:-1}` gives 1. After any other name, they are
 *   rejected before a number. Write `${offset:1}` for one, and `${offset:--1}` for minus one.
 * - A name in capitals is a variable, unless a setting is spelled the same. So `${PORT}` is not the setting `port`.
 * - In a file, `$NAME` is rejected if that variable is set, or if it is in capitals and has an underscore or is the
 *   whole value.
 *   Write `${DB_HOST}` for the variable, and `${$}DB_HOST` for the text. `$$` stays two characters, except before `{`.
 * - A misspelled name in a discriminated union is only listed as ignored, since it may belong to another branch.
 *
 * `${A:-x}` uses `x` if `A` is empty or not set. `${A-x}` and `${A:x}` use it only if `A` is not set. `${A:=x}` and
 * `${A=x}` work like `${A:-x}` and `${A-x}`, and also set `A` for later references.
 *
 * A source that cannot be read is tried again, with a backoff of up to a minute.
 *
 * @throws ConfigError if the first settings are rejected; InvalidOptionError
 */
export async function openConfig<Schema extends StandardSchema<unknown, unknown>>(
  options: ConfigOptions<Schema>,
): Promise<Config<SchemaOutput<Schema>>> {
  const config = new Config(options as ConfigOptions<StandardSchema<unknown, SchemaOutput<Schema>>>);
  await config.start(options.signal);
  return config;
}

/** The result of reading all sources once. */
interface SourceSnapshot {
  readonly layers: readonly NamedLayer[];
  /** Errors from the sources that could not be read. */
  readonly problems: readonly ConfigProblem[];
  /** For each source, a copy of its values or problems, and its layer's `mustSettle`. */
  readonly contents: readonly unknown[];
  readonly mustSettle: readonly boolean[];
  /** Whether a source has failed for another reason than its contents. */
  readonly mayRecover: boolean;
}

/** Reads all sources concurrently. If the signal aborts, sources that are still pending count as failed. */
async function readSources(sources: readonly ConfigSource[], options: ConfigReadOptions): Promise<SourceSnapshot> {
  let mayRecover = false;
  const layers: NamedLayer[] = [];
  const unparsed = new Set<number>();
  const problems: (readonly ConfigProblem[])[] = [];
  const read = async (source: ConfigSource, index: number): Promise<void> => {
    const { name } = source;
    try {
      layers[index] = { ...(await unlessAborted(Promise.resolve(source.read(options)), options.signal)), name };
    } catch (error) {
      const problem = { setting: '', message: reasonOf(error), place: name };
      problems[index] = error instanceof ConfigError ? error.problems : [problem];
      if (error instanceof ConfigError) unparsed.add(index);
      else mayRecover = true;
    }
  };
  await Promise.all(sources.map(read));
  const contents = sources.map((_, index) => problems[index] ?? contentsOf(layers[index]!));
  // Contents that cannot be parsed may be those of a half-written file.
  const mustSettle = sources.map((_, index) => layers[index]?.mustSettle === true || unparsed.has(index));
  return { layers: layers.flat(), problems: problems.flat(), contents, mustSettle, mayRecover };
}

/** Copies a layer's data, since its source may change the same objects later. */
function contentsOf({ values, variables = {}, definitions = new Map() }: NamedLayer): unknown {
  const contents = [values, variables, [...definitions]];
  return tryOrUndefined(() => copyData(contents)) ?? contents; // validation rejects what is too deep to copy
}

/** Options of a {@link ReloadScheduler}. */
interface ReloadSchedulerOptions {
  readonly clock: Clock;
  /** The delay between a change and the reload that it triggers. */
  readonly settleMs: number;
  /** The polling interval while nothing changes; `Infinity` disables polling. */
  readonly refreshMs: number;
  /** The timeout of one reload. */
  readonly timeoutMs: number;
  /**
   * Reads the sources and applies the settings.
   *
   * @param isExplicit - true for an explicit reload, false if a change or polling triggered it
   */
  readonly reload: (signal: AbortSignal, isExplicit: boolean) => Promise<void>;
}

/** Schedules a reload after each change. It runs one reload at a time, and uses a single timer. */
class ReloadScheduler {
  readonly #options: ReloadSchedulerOptions;
  #current: Promise<void> | null = null;
  /** The reload that is queued behind the current one. */
  #next: Promise<void> | null = null;
  #isNextExplicit = false;
  /** Whether something changed after the last reload began. */
  #isStale = false;
  #retryMs = Infinity;
  readonly #lifetime = new Lifetime('the config');
  /** Cancels the timer of the next reload. */
  #cancelTimer: Cancel = () => {};

  constructor(options: ReloadSchedulerOptions) {
    this.#options = options;
  }

  /** Schedules a reload, because a source may have changed. */
  changed(): void {
    if (this.#isStale) return;
    this.#isStale = true;
    if (this.#current === null && this.#next === null) this.#schedule();
  }

  /** Called during a reload, to limit the wait for the next one. */
  retryIn(ms: number): void {
    this.#retryMs = ms;
  }

  /** Runs a reload that starts no earlier than this call. Concurrent callers share the queued reload. */
  run(): Promise<void> {
    this.#isNextExplicit = true;
    return (this.#next ??= this.#begin());
  }

  async #begin(): Promise<void> {
    await this.#current?.catch(() => {});
    this.#lifetime.requireOpen();
    const isExplicit = this.#isNextExplicit;
    this.#current = this.#next;
    this.#next = null;
    this.#isNextExplicit = false;
    this.#isStale = false;
    this.#retryMs = Infinity;
    this.#cancelTimer();
    const { clock, timeoutMs, reload } = this.#options;
    const limit = { clock, timeoutMs, signal: this.#lifetime.signal, awaitsAction: true, letsProcessExit: true };
    try {
      await withTimeout({ ...limit, what: 'a source or the schema' }, (signal) => reload(signal, isExplicit));
    } catch (error) {
      this.#lifetime.requireOpen();
      throw error;
    } finally {
      this.#current = null;
      if (this.#next === null) this.#schedule();
    }
  }

  #schedule(): void {
    const { clock, settleMs, refreshMs } = this.#options;
    const waitMs = this.#isStale ? settleMs : Math.min(refreshMs, this.#retryMs);
    this.#cancelTimer();
    if (this.#lifetime.isClosed || waitMs === Infinity) return;
    this.#cancelTimer = clock.after(waitMs, () => {
      this.#next ??= this.#begin();
      this.#next.catch(() => {}); // the reload has already reported the error
    });
  }

  /** Aborts the current reload, and prevents further reloads. */
  close(): void {
    void this.#lifetime.close();
    this.#cancelTimer();
  }
}
