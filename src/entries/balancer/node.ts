/**
 * Signs session cookies. Needs Node.js; the rest of the balancer runs anywhere.
 *
 * @module balancer/node
 */
export { hmacSigner, type HmacSignerOptions } from '../../traffic/balancer/node.js';
