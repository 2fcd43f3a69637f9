/**
 * A transport between nodes in the same process, for tests, demos and programs that run several nodes. Runs anywhere.
 *
 * @module transport/memory
 */
export { MemoryNetwork, type MemoryNetworkOptions, type MemoryTransportOptions } from '../../transport/memory.ts';
export type { Transport } from '../../core/transport.ts';
