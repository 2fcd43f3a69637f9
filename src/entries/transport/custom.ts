/**
 * Builds a custom transport on anything that carries bytes, such as HTTP or a broker. You write the code that delivers
 * packets. Runs anywhere.
 *
 * @module transport/custom
 */
export type { CustomTransportOptions, Destination } from '../../transport/custom/options.ts';
export type { CustomTransport } from '../../transport/custom/transport.ts';
export { createTransport } from '../../transport/custom.ts';
export type { Transport } from '../../core/transport.ts';
export { QuorateError } from '../../core/errors.ts';
