/**
 * Builds a custom transport on anything that carries bytes, such as HTTP or a broker. You write the code that delivers
 * packets. Runs anywhere.
 *
 * @module transport/custom
 */
export type { CustomTransportOptions, Destination } from '../../io/transport/custom/options.js';
export type { CustomTransport } from '../../io/transport/custom/transport.js';
export { createTransport } from '../../io/transport/custom.js';
export type { Transport } from '../../base/core/transport.js';
export { QuorateError } from '../../base/core/errors.js';
