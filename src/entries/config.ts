/**
 * Settings from several sources, checked by a schema and changed as a whole. Runs anywhere; files, the environment and flags are in
 * `quorate/config/node`.
 *
 * @module config
 */
export { openConfig } from '../base/config/config.js';
export type { Config, ConfigListener, ConfigOptions, ConfigStatus } from '../base/config/config.js';
export { ConfigError, type ConfigProblem } from '../base/config/config-error.js';
export { Secret, secret } from '../base/config/secret.js';
export { sharedSettings, type NumberedSettings, type VersionedSettings } from '../base/config/shared-settings.js';
export { defaults } from '../base/config/source.js';
export type { ConfigLayer, ConfigSource, ConfigSourceListener, ConfigValues } from '../base/config/source.js';
