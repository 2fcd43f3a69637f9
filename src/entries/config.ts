/**
 * Settings from several sources, validated by a schema and replaced atomically. Runs anywhere. To read files,
 * environment variables and flags, see `quorate/config/node`.
 *
 * @module config
 */
export { openConfig } from '../services/config/config.ts';
export type { Config, ConfigListener, ConfigOptions, ConfigStatus } from '../services/config/config.ts';
export { ConfigError, type ConfigProblem } from '../services/config/config-error.ts';
export { Secret, secret } from '../services/config/secret.ts';
export { sharedSettings, type NumberedSettings, type VersionedSettings } from '../services/config/shared-settings.ts';
export { defaults } from '../services/config/source.ts';
export type { ConfigLayer, ConfigSource, ConfigSourceListener, ConfigValues } from '../services/config/source.ts';
