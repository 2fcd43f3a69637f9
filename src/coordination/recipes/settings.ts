import { checkNumber, checkOptions, isQuorateError, QuorateError } from '../../core/index.js';
import type { CallOptions } from '../../host/index.js';
import { holdProcess } from '../../waiting/index.js';
import { toJson } from './json.js';
import { checkName } from '../checks.js';
import { LastSeen, type SettingsCache } from './settings-cache.js';
import { parseVersion, type SettingsVersion } from './settings-version.js';
import { stoppable } from './stoppable.js';
import type { CoordinationStore, WatchEvent } from '../store.js';
import { ask, within } from './waiting.js';

/** Options of {@link Settings}. */
export interface SettingsOptions<Value> {
  /** What holds until settings are set. */
  readonly initial: Value;
  /**
   * Returns settings that are good, and throws for others: before they are stored, and when they arrive. A schema's `parse` is such a function.
   *
   * @defaultValue takes all
   */
  readonly check?: (value: unknown) => Value;
  /** How many former versions are kept; 0 to 1000. @defaultValue 20 */
  readonly historyLimit?: number;
  /** Where this process keeps the last settings that it saw, so that it can start while the store is away. @defaultValue none */
  readonly cache?: SettingsCache;
  /** How long to wait for the store before the cache is asked, in milliseconds. @defaultValue 2000 */
  readonly cacheAfterMs?: number;
  /** Called when settings arrive that `check` refuses, and when the cache fails. @defaultValue none */
  readonly onError?: (error: unknown) => void;
}

/** Options of {@link Settings.set}. */
export interface SetOptions extends CallOptions {
  /** Sets them only if this is the version that holds. @defaultValue sets them in any case */
  readonly ifVersion?: number;
  /** Why, for people. @defaultValue `''` */
  readonly note?: string;
}

/**
 * Settings that all processes share, and that change in all of them at once. They are one value: what belongs together changes together.
 */
export class Settings<Value> {
  readonly #store: CoordinationStore;
  readonly #prefix: string;
  readonly #key: string;
  readonly #first: SettingsVersion<Value>;
  readonly #check: (value: unknown) => Value;
  readonly #historyLimit: number;
  readonly #cacheAfterMs: number;
  readonly #lastSeen: LastSeen;
  readonly #onError: (error: unknown) => void;

  /** @throws InvalidOptionError */
  constructor(store: CoordinationStore, name: string, options: SettingsOptions<Value>) {
    const { historyLimit = 20, cacheAfterMs = 2000, cache, onError = () => {} } = checkOptions('options', options);
    this.#store = store;
    this.#prefix = `settings/${checkName(name)}/`;
    this.#key = `${this.#prefix}current`;
    this.#check = options.check ?? ((value) => value as Value);
    this.#first = { version: 0, value: this.#check(options.initial), changedAt: 0, note: '' };
    this.#historyLimit = checkNumber('historyLimit', historyLimit, { min: 0, max: 1000 });
    this.#cacheAfterMs = checkNumber('cacheAfterMs', cacheAfterMs, { min: 0, integer: false });
    this.#lastSeen = new LastSeen(cache, onError);
    this.#onError = onError;
  }

  /**
   * The settings that hold now.
   *
   * @throws what `check` throws; QuorateError with code `unavailable` or `timeout` when neither the store nor the cache has an answer
   */
  async get(options?: CallOptions): Promise<SettingsVersion<Value>> {
    const asked = this.#store.get(this.#key, options);
    const release = holdProcess(this.#store.clock);
    try {
      const entry = await within(asked, this.#store.clock, this.#lastSeen.isKept ? this.#cacheAfterMs : Infinity);
      if (entry !== undefined) return entry === null ? this.#first : this.#take(entry.text);
    } catch (error) {
      if (!isQuorateError(error) || (error.code !== 'unavailable' && error.code !== 'timeout')) throw error;
    } finally {
      release();
    }
    return (await this.#fromCache()) ?? asked.then((entry) => (entry === null ? this.#first : this.#take(entry.text)));
  }

  /** What is in the store, or was. @throws MalformedError; what `check` throws */
  #take(text: string): SettingsVersion<Value> {
    const { value, ...version } = parseVersion({ key: this.#key, text });
    const taken = { ...version, value: this.#check(value) };
    this.#lastSeen.save(text);
    return taken;
  }

  async #fromCache(): Promise<SettingsVersion<Value> | null> {
    const text = await this.#lastSeen.load();
    if (text === null) return null;
    try {
      return this.#take(text);
    } catch (error) {
      this.#onError(error);
      return null;
    }
  }

  /**
   * Replaces the settings of all processes, and resolves with the new version.
   *
   * @throws what `check` throws; QuorateError with code `conflict` when `ifVersion` holds no longer
   */
  async set(value: Value, options: SetOptions = {}): Promise<SettingsVersion<Value>> {
    const { ifVersion, note = '', ...call } = checkOptions('options', options);
    const store = this.#store;
    const checked = this.#check(value);
    toJson('value', checked);
    const release = holdProcess(store.clock);
    try {
      for (;;) {
        const entry = await store.get(this.#key, call);
        const { version } = entry === null ? this.#first : parseVersion(entry);
        if (ifVersion !== undefined && version !== ifVersion) throw this.#conflict(ifVersion, version);
        // Before it is replaced, so that no version is missing when this process ends now.
        if (entry !== null && this.#historyLimit > 0) await store.put(this.#historyKey(version), entry.text, call);
        const next = { version: version + 1, value: checked, changedAt: Math.max(store.clock.wall(), 0), note };
        if (!(await this.#replace(next, entry?.revision ?? 0n, call))) continue;
        await this.#forget(next.version - this.#historyLimit).catch(this.#onError); // the next change does it
        return next;
      }
    } finally {
      release();
    }
  }

  #conflict(ifVersion: number, version: number): QuorateError {
    const what = `the settings ${this.#prefix} have version ${version}, and no longer ${ifVersion}`;
    return new QuorateError('conflict', `${what}; read them, and decide again`);
  }

  async #replace(next: SettingsVersion<Value>, ifRevision: bigint, call: CallOptions): Promise<boolean> {
    try {
      await this.#store.put(this.#key, JSON.stringify(next), { ...call, ifRevision });
      return true;
    } catch (error) {
      if (isQuorateError(error, 'conflict')) return false;
      throw error;
    }
  }

  /** Versions have as many digits, so that the oldest are listed first. */
  #historyKey(version: number): string {
    return `${this.#prefix}history/${`${version}`.padStart(16, '0')}`;
  }

  /** Deletes versions before one. */
  async #forget(before: number): Promise<void> {
    const first = this.#historyKey(Math.max(before, 0));
    for (;;) {
      const { entries } = await this.#store.list(`${this.#prefix}history/`, { limit: 10 });
      const old = entries.filter(({ key }) => key < first);
      if (old.length === 0) return;
      for (const { key } of old) await this.#store.delete(key);
    }
  }

  /** The versions that are kept, with the one that holds: newest first, and as they were stored. */
  async history(options?: CallOptions): Promise<readonly SettingsVersion<unknown>[]> {
    const { entries } = await this.#store.list(this.#prefix, options);
    const versions = new Map(entries.map((entry) => [entry.key, parseVersion(entry)]));
    const current = versions.get(this.#key);
    if (current === undefined) return [];
    const former = Array.from(versions.values()).filter(({ version }) => version < current.version);
    return [current, ...former.reverse()];
  }

  /**
   * Sets what an earlier version had, as a new version. Version 0 is the option `initial`.
   *
   * @throws QuorateError with code `not-found` for a version that is not kept; what {@link Settings.set} throws
   */
  async rollback(version: number, options: SetOptions = {}): Promise<SettingsVersion<Value>> {
    checkNumber('version', version, { min: 0 });
    const value = version === 0 ? this.#first.value : await this.#former(version, options);
    return this.set(value, { note: `rollback to version ${version}`, ...options });
  }

  /** What an earlier version had, before it is checked. */
  async #former(version: number, options: CallOptions): Promise<Value> {
    const entry = await this.#store.get(this.#historyKey(version), options);
    if (entry !== null) return parseVersion(entry).value as Value;
    const what = `${this.#prefix} has no former version ${version}`;
    throw new QuorateError('not-found', `${what}; history() lists those that are kept`);
  }

  /**
   * The settings that hold, and then each change. Changes that `check` refuses are left out, so that one mistake does not stop all processes.
   * Begins with the cache while the store is away.
   *
   * @throws what `check` throws for the first settings: the process has none to go on with
   */
  watch(options: CallOptions = {}): AsyncIterableIterator<SettingsVersion<Value>> {
    return stoppable(checkOptions('options', options).signal, (signal) => this.#follow(signal));
  }

  async *#follow(signal: AbortSignal): AsyncGenerator<SettingsVersion<Value>, void> {
    const events = this.#store.watch(this.#key, { signal })[Symbol.asyncIterator]() as AsyncIterator<WatchEvent, void>;
    let next = ask(events);
    let last: SettingsVersion<Value> | null = null;
    if (this.#lastSeen.isKept && (await within(next, this.#store.clock, this.#cacheAfterMs)) === undefined) {
      last = await this.#fromCache();
      if (last !== null) yield last;
    }
    for (;;) {
      const { value: event } = await next;
      if (event === undefined) return;
      next = ask(events);
      const found = this.#read(event, last);
      if (found === null || (found.version === last?.version && found.changedAt === last.changedAt)) continue;
      last = found;
      yield found;
    }
  }

  /** The settings after an event; `null` when the last ones stay. */
  #read(event: WatchEvent, last: SettingsVersion<Value> | null): SettingsVersion<Value> | null {
    if (event.type === 'delete') return null;
    const entry = event.type === 'put' ? event.entry : event.entries[0];
    if (entry === undefined) return last ?? this.#first;
    try {
      return this.#take(entry.text);
    } catch (error) {
      if (last === null) throw error;
      this.#onError(error);
      return null;
    }
  }
}
