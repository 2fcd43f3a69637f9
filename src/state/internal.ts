/** What only the folders above this one need of it: no entry of the package. */
export { seal } from './seal.js';
export { CLIENT_KEYS } from './client.js';
export { LOG_REPLICA_KEYS, REPLICA_KEYS } from './replica.js';
