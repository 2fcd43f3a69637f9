/**
 * Runs the embedded store of `quorate/coordination` on Node.js: a member with `openStore`, a client with
 * `connectStore`. `stopOnSignals` closes a store of any engine for a graceful shutdown.
 *
 * @module coordination/node
 */
export { connectStore, openStore } from '../../services/coordination/node/member.ts';
export type { ConnectedStore, ConnectStoreOptions, OpenStoreOptions } from '../../services/coordination/node/member.ts';
export { stopOnSignals } from '../../core/waiting/shutdown.ts';
