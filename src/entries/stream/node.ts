/**
 * Streams that need no server, on Node.js: a member with `openStreams`, a client with `connectStreams`. `stopOnSignals`
 * closes streams of any engine for a graceful shutdown.
 *
 * @module stream/node
 */
export { connectStreams, openStreams } from '../../services/stream/node/member.ts';
export type { ConnectStreamsOptions, OpenStreamsOptions } from '../../services/stream/node/member.ts';
export { stopOnSignals } from '../../core/waiting/shutdown.ts';
