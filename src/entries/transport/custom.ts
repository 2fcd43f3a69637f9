/**
 * Builds a custom transport on anything that carries bytes, such as HTTP or a broker. You write the code that delivers
 * packets. Runs anywhere.
 *
 * @module transport/custom
 */
export type { CustomTransportOptions, Destination } from '../../io/transport/custom/options.ts';
export type { CustomTransport } from '../../io/transport/custom/transport.ts';
export { createTransport } from '../../io/transport/custom.ts';
export type { Transport } from '../../base/core/transport.ts';
export { QuorateError } from '../../base/core/errors.ts';
