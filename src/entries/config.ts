/**
 * Settings from several sources, validated by a schema and replaced atomically. Runs anywhere. To read files,
 * environment variables and flags, see `quorate/config/node`.
 *
 * @module config
 */
export { openConfig } from '../base/config/config.ts';
export type { Config, ConfigListener, ConfigOptions, ConfigStatus } from '../base/config/config.ts';
export { ConfigError, type ConfigProblem } from '../base/config/config-error.ts';
export { Secret, secret } from '../base/config/secret.ts';
export { sharedSettings, type NumberedSettings, type VersionedSettings } from '../base/config/shared-settings.ts';
export { defaults } from '../base/config/source.ts';
export type { ConfigLayer, ConfigSource, ConfigSourceListener, ConfigValues } from '../base/config/source.ts';
