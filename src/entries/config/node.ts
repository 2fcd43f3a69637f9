/**
 * Reads settings from files, environment variables and the command line. Needs Node.js; `quorate/config` runs anywhere.
 *
 * @module config/node
 */
export { environment, type EnvironmentOptions, type VariablesOptions } from '../../base/config/node/variables.ts';
export { file, type ConfigFormat, type FileOptions } from '../../base/config/node/file.ts';
export { flags } from '../../base/config/node/flags.ts';
