import { waitAtMost } from '../../core/waiting/index.ts';
import type { ConfigReadOptions, ConfigSource, ConfigValues } from './source.ts';

/** How long `reload` waits for the store before it uses the version that the watch has delivered. */
const GET_MS = 2000;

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
    async read({ signal, clock, isExplicit }: Partial<ConfigReadOptions> & { readonly signal: AbortSignal }) {
      const watched = latestSettings;
      if (watched !== null && isExplicit === true) {
        // The watch may lag behind a change that the caller has just made. In an outage, its last version has to do.
        const asking = settings.get({ signal }).catch(() => undefined);
        const current = await waitAtMost({ clock: clock!, timeoutMs: GET_MS, letsProcessExit: true }, asking);
        if (
          current !== undefined &&
          latestSettings !== null &&
          (latestSettings === watched || current.version > latestSettings.version)
        )
          latestSettings = current;
      }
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
