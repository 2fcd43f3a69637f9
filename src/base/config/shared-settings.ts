import type { ConfigSource, ConfigValues } from './source.js';

/** Settings as they were at one time. */
export interface NumberedSettings {
  /** Counts the changes. */
  readonly version: number;
  readonly value: object;
}

/** `Settings` of `quorate/coordination`, as far as they are used here. */
export interface VersionedSettings {
  /** Those that hold now. */
  get(options: { readonly signal: AbortSignal }): Promise<NumberedSettings>;
  /** Those that hold, and then each change. */
  watch(options: { readonly signal: AbortSignal }): AsyncIterable<NumberedSettings>;
}

/**
 * Settings that all processes share: `sharedSettings(new Settings(store, 'shop', { initial: {} }))`. While the store is away, the last
 * ones that it had hold, so that other sources can still change.
 *
 * @param settings - of `quorate/coordination`
 * @param name - for people, in errors
 */
export function sharedSettings(settings: VersionedSettings, name = 'shared settings'): ConfigSource {
  let last: NumberedSettings | null = null;
  return {
    name,
    async read({ signal }) {
      const { version, value } = last ?? (await settings.get({ signal }));
      return { values: value as ConfigValues, placeOf: () => `${name}, version ${version}` };
    },
    watch({ changed, failed }) {
      const over = new AbortController();
      const follow = async (): Promise<void> => {
        for await (const next of settings.watch({ signal: over.signal })) {
          if (over.signal.aborted) return;
          last = next;
          changed();
        }
      };
      follow()
        .catch((error: unknown) => over.signal.aborted || failed(error))
        .finally(() => (last = null)); // from now on the store is asked each time
      return () => over.abort();
    },
  };
}
