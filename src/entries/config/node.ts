/**
 * Reads settings from files, environment variables and the command line. Needs Node.js; `quorate/config` runs anywhere.
 *
 * @module config/node
 */
export { environment, type EnvironmentOptions, type VariablesOptions } from '../../services/config/node/variables.ts';
export { file, type ConfigFormat, type FileOptions } from '../../services/config/node/file.ts';
export { flags } from '../../services/config/node/flags.ts';
