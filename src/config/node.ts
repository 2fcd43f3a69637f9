/**
 * Settings of files, of the environment and of the command line. Needs Node.js; `quorate/config` runs anywhere.
 *
 * @module config/node
 */
export { environment } from './node/variables.js';
export type { EnvironmentOptions, VariablesOptions } from './node/variables.js';
export { file } from './node/file.js';
export type { ConfigFormat, FileOptions } from './node/file.js';
export { flags } from './node/flags.js';
