import { tryOrUndefined } from '../../../core/callback-results.ts';
import { stringifyStored, withDatesAsStrings } from '../../../core/codec/stored-json.ts';
import { copyData } from '../../../core/copy-data.ts';
import { isTemporary } from '../../../core/error-meaning.ts';
import { ClosedError, InvalidOptionError, MalformedError, QuorateError } from '../../../core/errors.ts';
import { checkNumber, checkOptionKeys, pickOptions } from '../../../core/options.ts';
import { isCount } from '../../../core/parsing.ts';
import { type Report, type ReportOptions, type Warner, Reporter } from '../../../core/report.ts';
import { linkAbort, waitAtMost, holdProcessUntil } from '../../../core/waiting/index.ts';
import { nullOnError } from '../../../engines/client/errors.ts';
import type { CallOptions } from '../../../host/requests/call-options.ts';
import { createStoreReporter, WATCH_FAILED } from '../background.ts';
import { checkName } from '../checks.ts';
import type { Entry } from '../entry.ts';
import { internalsOf } from '../internals.ts';
import type { CoordinationStore, WatchEvent } from '../store.ts';
import { signalOf } from '../waits.ts';
import { copyAsStored, parseObject } from './json.ts';
import { fillNewFields, isFieldList, missingFields, uniquePaths, type FieldPath } from './settings-fields.ts';
import { checkForStorage, isRestored } from './settings-form.ts';
import { stoppable } from './stoppable.ts';

/** One version of the settings. */
export interface SettingsVersion<Value> {
  /** The number of changes so far. Version 0 is the option `initial`. */
  readonly version: number;
  readonly value: Value;
  /** When this version was set, in milliseconds since 1970, by the clock of the process that set it. */
  readonly changedAt: number;
  /** The reason for the change, for people to read. */
  readonly note: string;
}

/** Local storage for this process's copy of the settings, such as a file. */
export interface SettingsCache {
  /** Returns the string that was saved last, or `null` if nothing was saved. */
  load(): string | null | Promise<string | null>;
  /** Replaces the saved string. May return a promise. */
  save(text: string): unknown;
}

/**
 * Options of {@link Settings}. `onError` or `log` receives the errors of `check`, failures of the cache and long
 * outages of watches. If neither is set, these failures are reported like the store's own errors.
 */
export interface SettingsOptions<Value> extends ReportOptions {
  /**
   * The value to use until settings are first set. A field that a later release adds here has this value until it is
   * set. A field that `set` has left out stays absent.
   */
  readonly initial: Value;
  /**
   * Validates settings: returns them if they are valid, and throws otherwise. Runs before settings are stored and when
   * they are received. You can pass a schema's `parse` function. If it converts values, such as seconds to
   * milliseconds, `initial` and `set` take the unconverted form.
   *
   * @defaultValue none: any value is accepted
   */
  readonly check?: (value: unknown) => Value;
  /** How many former versions are kept; 0 to 1000. @defaultValue 20 */
  readonly historyLimit?: number;
  /**
   * Where this process keeps the last settings that it saw, so that it can start while the store is unavailable.
   * Open the store with `lazyConnect` for that.
   *
   * @defaultValue none
   */
  readonly cache?: SettingsCache;
  /** How long to wait for the store before falling back to the cache, in milliseconds. @defaultValue 2000 */
  readonly cacheAfterMs?: number;
}

/** Options of {@link Settings.set}. */
export interface SetOptions extends CallOptions {
  /**
   * Replaces the settings only if their current version has this number.
   *
   * @defaultValue none: the version is not checked
   */
  readonly ifVersion?: number;
  /** The reason for the change, for people to read. @defaultValue `''` */
  readonly note?: string;
}

/** A version as it is stored. */
interface StoredVersion<Value = unknown> extends SettingsVersion<Value> {
  /**
   * The fields of `initial` that the writer left out. Stored format: absent up to 1.1.0, so a field that such a version
   * lacks may have been deleted on purpose, and is not filled in.
   */
  readonly omitted?: readonly FieldPath[] | undefined;
}

const SET_OPTION_KEYS = 'ifVersion note signal';

/**
 * Settings that all processes share. They are stored as one value, so related fields always change together, and a
 * change reaches all processes at once.
 */
export class Settings<Value> {
  readonly #store: CoordinationStore;
  readonly #prefix: string;
  readonly #key: string;
  readonly #initialVersion: SettingsVersion<Value>;
  readonly #initial: Value;
  readonly #hasCheck: boolean;
  readonly #check: (value: unknown) => Value;
  readonly #historyLimit: number;
  readonly #cacheAfterMs: number;
  readonly #lastSeen: LastSeenCache;
  readonly #report: Report;
  /** Names the settings in warnings. */
  readonly #subject: string;
  readonly #warner: Warner;
  readonly #reportWatch: Report;
  #lastValidText: string | undefined;
  /** The last invalid settings that were reported, so that each read does not report them again. */
  #reportedText: string | undefined;

  /** @throws InvalidOptionError */
  constructor(store: CoordinationStore, name: string, options: SettingsOptions<Value>) {
    const { historyLimit = 20, cacheAfterMs = 2000, cache } = options;
    checkOptionKeys('Settings', options, 'initial check historyLimit cache cacheAfterMs onError log');
    this.#store = store;
    this.#subject = `the settings ${name}`;
    this.#warner = new Reporter({ log: options.log ?? internalsOf(store).log });
    this.#prefix = `settings/${checkName(name)}/`;
    this.#key = `${this.#prefix}current`;
    this.#initial = copyData(options.initial);
    this.#hasCheck = options.check !== undefined;
    this.#check = options.check ?? ((value) => value as Value);
    this.#initialVersion = { version: 0, value: this.#check(copyData(options.initial)), changedAt: 0, note: '' };
    this.#historyLimit = checkNumber('historyLimit', historyLimit, { min: 0, max: 1000 });
    this.#cacheAfterMs = checkNumber('cacheAfterMs', cacheAfterMs, { min: 0, integer: false });
    this.#report = createStoreReporter(store, options, 'settings could not be read or cached');
    this.#reportWatch = createStoreReporter(store, options, WATCH_FAILED);
    this.#lastSeen = new LastSeenCache(cache, this.#report);
  }

  /**
   * Returns the current settings. If `check` refuses them, reports that and returns the last valid or cached settings.
   *
   * @throws whatever `check` throws, if there are no earlier valid settings; QuorateError with code `unavailable` or
   * `timeout` when neither the store nor the cache has an answer
   */
  async get(options?: CallOptions): Promise<SettingsVersion<Value>> {
    const controller = new AbortController();
    const unlink = linkAbort(controller, [signalOf('get', options, this.#warner)]);
    const request = this.#store.get(this.#key, { signal: controller.signal });
    const limit = { clock: this.#store.clock, timeoutMs: this.#lastSeen.hasCache ? this.#cacheAfterMs : Infinity };
    try {
      const entry = await waitAtMost(limit, request).catch((error: unknown) => {
        if (controller.signal.aborted || !isTemporary(error)) throw error;
      });
      const cached = entry === undefined ? await this.#fromCache() : null;
      if (cached !== null) return cached;
      const found = await request;
      return found === null ? copyData(this.#initialVersion) : await this.#parseOrFallBack(found.text);
    } finally {
      unlink();
      if (this.#lastSeen.hasCache) controller.abort(new ClosedError('the read of the settings'));
    }
  }

  /**
   * Parses stored settings, or returns the last valid or cached settings if they are invalid. Settings from a newer
   * release may fail this release's `check`, which must not stop the process.
   */
  async #parseOrFallBack(text: string): Promise<SettingsVersion<Value>> {
    try {
      return this.#parseAndCache(text);
    } catch (error) {
      const earlier =
        this.#lastValidText === undefined ? await this.#fromCache() : this.#parseAndCache(this.#lastValidText);
      if (earlier === null) throw error;
      if (text !== this.#reportedText) this.#report(error);
      this.#reportedText = text;
      return earlier;
    }
  }

  /** Parses, validates and caches stored settings. @throws MalformedError; any error of `check` */
  #parseAndCache(text: string): SettingsVersion<Value> {
    const { value, omitted, ...version } = parseVersion({ key: this.#key, text });
    const accepted = { ...version, value: this.#checkAndComplete(value, omitted) };
    if (omitted === undefined && !this.#hasCheck) this.#warnOfMissing(value);
    this.#lastValidText = text;
    this.#lastSeen.save(text);
    return accepted;
  }

  /** Checks stored settings, and adds the fields of `initial` that their writer did not know. */
  #checkAndComplete(value: unknown, omitted: StoredVersion['omitted']): Value {
    if (omitted === undefined) return this.#check(value);
    const completed = fillNewFields(this.#initial, copyData(value), omitted);
    // The defaults of `check` come first. If it requires a new field, it gets that of `initial`.
    const checked = tryOrUndefined(() => this.#check(value)) ?? this.#check(completed);
    return fillNewFields(this.#initialVersion.value, checked, omitted);
  }

  /** Stored format: a version without `omitted` does not say whether a missing field is new or deleted. */
  #warnOfMissing(value: unknown): void {
    const fields = missingFields(this.#initial, value).map((path) => path.join('.'));
    if (fields.length === 0) return;
    const message = `${this.#subject} were stored by an older quorate without ${fields.join(', ')}, which initial has; call set once, with the fields that you need`;
    this.#warner.warnOnce('invalid-option', message);
  }

  async #fromCache(): Promise<SettingsVersion<Value> | null> {
    const text = await this.#lastSeen.load();
    if (text === null) return null;
    try {
      return this.#parseAndCache(text);
    } catch (error) {
      this.#report(error);
      return null;
    }
  }

  /**
   * Replaces the settings of all processes, and resolves with the new version.
   *
   * @throws whatever `check` throws; QuorateError with code `conflict` when `ifVersion` is not the current version
   */
  async set(value: Value, options: SetOptions = {}): Promise<SettingsVersion<Value>> {
    const { signal } = checkOptionKeys('set', options, SET_OPTION_KEYS, this.#warner);
    const { checked, stored } = checkForStorage(copyData(value), this.#check);
    const isTyped = !this.#hasCheck || !isRestored(stored, checked, this.#check);
    const dated = copyAsStored('value', stored, isTyped);
    const copy = (isTyped ? dated : withDatesAsStrings(dated)) as Value; // a `check` that restores dates expects strings
    const omitted = missingFields(this.#initialVersion.value, checked);
    // Keep the omissions of newer releases, whose fields this one does not know.
    const written = this.#set(copy, (earlier = []) => uniquePaths([...earlier, ...omitted]), options, { signal });
    return { ...(await holdProcessUntil(this.#store.clock, written)), value: checked };
  }

  async #set(
    value: Value,
    omittedAfter: (earlier: StoredVersion['omitted']) => StoredVersion['omitted'],
    { ifVersion, note = '' }: SetOptions,
    callOptions: CallOptions,
  ): Promise<SettingsVersion<Value>> {
    if (typeof note !== 'string') throw new InvalidOptionError('note', note, 'a string');
    const store = this.#store;
    for (;;) {
      const entry = await store.get(this.#key, callOptions);
      const { version, omitted }: StoredVersion = entry === null ? this.#initialVersion : parseVersion(entry);
      if (ifVersion !== undefined && version !== ifVersion) {
        const problem = `the settings ${this.#prefix} have version ${version}, not ${ifVersion}`;
        throw new QuorateError('conflict', `${problem}; read them again before you change them`);
      }
      // Archive the old version first, so that a crash here leaves no gap in the history.
      if (entry !== null && this.#historyLimit > 0) await store.put(this.#historyKey(version), entry.text, callOptions);
      const next = { version: version + 1, value, changedAt: Math.max(Math.floor(store.clock.wall()), 0), note };
      const text = stringifyStored({ ...next, omitted: omittedAfter(omitted) });
      const put = store.put(this.#key, text, { ...callOptions, ifRevision: entry?.revision ?? 0n });
      if ((await nullOnError('conflict', put)) === null) continue; // another process was faster
      this.#lastValidText = text;
      this.#lastSeen.save(text);
      if (entry !== null && entry.text === this.#reportedText && ifVersion === undefined)
        this.#warnOfOverwrite(version);
      await this.#pruneHistory(next.version - this.#historyLimit).catch(this.#report); // the next change retries this
      return next;
    }
  }

  #warnOfOverwrite(version: number): void {
    const message = `version ${version} of ${this.#subject}, which check refuses, was replaced; if a newer release set it, roll back to it there`;
    this.#warner.warnOnce('conflict', message);
  }

  /** Versions are zero-padded, so that the oldest are listed first. */
  #historyKey(version: number): string {
    return `${this.#prefix}history/${`${version}`.padStart(16, '0')}`;
  }

  /** Deletes all versions older than `before`. */
  async #pruneHistory(before: number): Promise<void> {
    const first = this.#historyKey(Math.max(before, 0));
    for (;;) {
      const { entries } = await this.#store.list(`${this.#prefix}history/`, { limit: 10 });
      const old = entries.filter(({ key }) => key < first);
      if (old.length === 0) return;
      for (const { key } of old) await this.#store.delete(key);
    }
  }

  /** Returns the kept versions as they were stored, newest first, including the current one. */
  async history(options?: CallOptions): Promise<readonly SettingsVersion<unknown>[]> {
    const { entries } = await this.#store.list(this.#prefix, { signal: signalOf('history', options, this.#warner) });
    const versions = new Map(
      entries.map((entry) => {
        const { omitted: _, ...version } = parseVersion(entry);
        return [entry.key, version];
      }),
    );
    const current = versions.get(this.#key);
    if (current === undefined) return [];
    const former = Array.from(versions.values()).filter(({ version }) => version < current.version);
    return [current, ...former.reverse()];
  }

  /**
   * Restores the value of an earlier version, as a new version. Version 0 is the option `initial`.
   *
   * @throws QuorateError with code `not-found` for a version that is not kept; what {@link Settings.set} throws
   */
  async rollback(version: number, options: SetOptions = {}): Promise<SettingsVersion<Value>> {
    checkNumber('version', version, { min: 0 });
    const { signal } = checkOptionKeys('rollback', options, SET_OPTION_KEYS, this.#warner);
    const setOptions = { note: `rollback to version ${version}`, ...pickOptions(options, SET_OPTION_KEYS) };
    if (version === 0) return this.set(this.#initial, setOptions);
    // Store the old value unchanged, since `check` may strip the fields of a newer release.
    const { value: stored, omitted } = await this.#readOldVersion(version, { signal });
    const value = this.#checkAndComplete(structuredClone(stored), omitted);
    const written = this.#set(stored, () => omitted, setOptions, { signal });
    return { ...(await holdProcessUntil(this.#store.clock, written)), value };
  }

  /** Reads an earlier version, without validating its value. */
  async #readOldVersion(version: number, options: CallOptions): Promise<StoredVersion<Value>> {
    const entry = await this.#store.get(this.#historyKey(version), options);
    if (entry !== null) return parseVersion(entry) as StoredVersion<Value>;
    const problem = `${this.#prefix} has no former version ${version}`;
    throw new QuorateError('not-found', `${problem}; history() lists the available versions`);
  }

  /**
   * Yields the current settings, then each change. Changes that `check` refuses are skipped, so that one mistake does
   * not stop all processes. Starts from the cache if the store is unavailable.
   *
   * @throws the error of `check`, if `check` refuses the first settings that the watch reads, and there are no earlier
   * or cached settings.
   */
  watch(options: CallOptions = {}): AsyncIterableIterator<SettingsVersion<Value>> {
    return stoppable(signalOf('watch', options, this.#warner), (signal) => this.#follow(signal));
  }

  async *#follow(signal: AbortSignal): AsyncGenerator<SettingsVersion<Value>, void> {
    const { clock } = this.#store;
    const events = this.#store.watch(this.#key, { signal, onError: this.#reportWatch })[Symbol.asyncIterator]();
    let last: SettingsVersion<Value> | null = null;
    try {
      let next = events.next();
      if (this.#lastSeen.hasCache && (await waitAtMost({ clock, timeoutMs: this.#cacheAfterMs }, next)) === undefined) {
        last = await this.#fromCache();
        if (last !== null) yield last;
      }
      for (; ; next = events.next()) {
        const event = await next;
        if (event.done === true) return;
        const found: SettingsVersion<Value> | null = await this.#versionAfterEvent(event.value, last);
        if (found === null || (found.version === last?.version && found.changedAt === last.changedAt)) continue;
        last = found;
        yield found;
      }
    } finally {
      void events.return?.();
    }
  }

  /** Returns the settings after a watch event, or `null` if the current settings remain in effect. */
  async #versionAfterEvent(
    event: WatchEvent,
    last: SettingsVersion<Value> | null,
  ): Promise<SettingsVersion<Value> | null> {
    if (event.type === 'delete') return null;
    const entry = event.type === 'put' ? event.entry : event.entries[0];
    if (entry === undefined) return last ?? copyData(this.#initialVersion);
    if (last === null) return this.#parseOrFallBack(entry.text);
    try {
      return this.#parseAndCache(entry.text);
    } catch (error) {
      this.#report(error);
      return null;
    }
  }
}

/** Parses a stored version. @throws MalformedError */
function parseVersion({ key, text }: Pick<Entry, 'key' | 'text'>): StoredVersion {
  const fields: Partial<StoredVersion> = parseObject(text) ?? {};
  const { version, value, changedAt, note, omitted } = fields;
  const isVersion = isCount(version) && value !== undefined && isCount(changedAt) && typeof note === 'string';
  if (isVersion) return { version, value, changedAt, note, omitted: isFieldList(omitted) ? omitted : undefined };
  throw new MalformedError(`the key ${key} does not hold settings written by quorate; delete it, or use another name`);
}

/** The last settings that this process saw. A cache that fails is reported, and does no other harm. */
class LastSeenCache {
  readonly #cache: SettingsCache | undefined;
  readonly #report: Report;
  #savedText = '';
  /** Settings that the cache does not have yet, or failed to save. */
  #unsavedText: string | undefined;
  #saving: Promise<void> = Promise.resolve();

  constructor(cache: SettingsCache | undefined, report: Report) {
    this.#cache = cache;
    this.#report = report;
  }

  get hasCache(): boolean {
    return this.#cache !== undefined;
  }

  async load(): Promise<string | null> {
    if (this.#unsavedText !== undefined) return this.#unsavedText;
    const before = this.#savedText;
    try {
      const text = (await this.#cache?.load()) ?? null;
      if (this.#savedText !== before) return this.#savedText;
      // Treat the loaded string as saved, so that `save` skips it. Rewriting a cache file would briefly empty it while
      // other processes may be reading it.
      if (text !== null) this.#savedText = text;
      return text;
    } catch (error) {
      this.#report(error);
      return null;
    }
  }

  /** Saves sequentially, and skips pending values that a newer value has superseded. */
  save(text: string): void {
    if (this.#cache === undefined || text === this.#savedText) return;
    this.#savedText = this.#unsavedText = text;
    this.#saving = this.#saving.then(async () => {
      if (this.#savedText === text) await this.#cache?.save(text);
      if (this.#unsavedText === text) this.#unsavedText = undefined;
    });
    this.#saving = this.#saving.catch(this.#report);
  }
}
