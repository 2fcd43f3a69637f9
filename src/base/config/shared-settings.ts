import type { ConfigSource, ConfigValues } from './source.js';

/** One version of the settings. */
export interface NumberedSettings {
  /** The version number, which grows with each change of the settings. */
  readonly version: number;
  readonly value: object;
}

/** The methods that this source needs from `Settings` from `quorate/coordination`. */
export interface VersionedSettings {
  /** Returns the current settings. */
  get(options: { readonly signal: AbortSignal }): Promise<NumberedSettings>;
  /** Yields the current settings, and then each change. */
  watch(options: { readonly signal: AbortSignal }): AsyncIterable<NumberedSettings>;
}

/**
 * Reads settings that all processes share: `sharedSettings(new Settings(store, 'shop', { initial: {} }))`. While the
 * store is unreachable, the last settings read from it stay in use, and changes from other sources are still applied.
 *
 * @param settings - a `Settings` from `quorate/coordination`
 * @param name - the name of this source in error messages
 */
export function sharedSettings(settings: VersionedSettings, name = 'shared settings'): ConfigSource {
  let latestSettings: NumberedSettings | null = null;
  return {
    name,
    async read({ signal }) {
      const { version, value } = latestSettings ?? (await settings.get({ signal }));
      return { values: value as ConfigValues, placeOf: () => `${name}, version ${version}` };
    },
    watch({ changed, failed }) {
      const controller = new AbortController();
      const follow = async (): Promise<void> => {
        for await (const next of settings.watch({ signal: controller.signal })) {
          if (controller.signal.aborted) return;
          latestSettings = next;
          changed();
        }
      };
      follow()
        .catch((error: unknown) => controller.signal.aborted || failed(error))
        .finally(() => (latestSettings = null)); // without a watch, every read must query the store
      return () => controller.abort();
    },
  };
}
