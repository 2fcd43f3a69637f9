/**
 * Run the embedded store of `quorate/coordination` on Node.js: a member with `openStore`, a client with `connectStore`. `stopOnSignals`
 * closes a store of any engine when the process is asked to end.
 *
 * @module coordination/node
 */
export { connectStore } from './node/connect.js';
export type { ConnectStoreOptions } from './node/connect.js';
export { openStore } from './node/member.js';
export type { OpenStoreOptions } from './node/member.js';
export { stopOnSignals } from '../waiting/shutdown.js';
