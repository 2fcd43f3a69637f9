/** What only the folders above this one need of it: no entry of the package. */
export { orderedMapOf } from './collections/ordered-map.js';
export { seal } from './seal.js';
export { EncodedText } from './values.js';
export { CLIENT_KEYS } from './client.js';
export { LOG_REPLICA_KEYS, REPLICA_KEYS } from './replica.js';
