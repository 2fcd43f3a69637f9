/**
 * A transport between nodes of one process, which runs anywhere: for tests, demos and programs that keep several nodes
 * in one process.
 *
 * @module transport/memory
 */
export { MemoryNetwork, type MemoryNetworkOptions, type MemoryTransportOptions } from '../../io/transport/memory.js';
