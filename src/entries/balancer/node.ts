/**
 * Signatures of session cookies. Needs Node.js; the other parts of balancers run anywhere.
 *
 * @module balancer/node
 */
export { hmacSigner, type HmacSignerOptions } from '../../traffic/balancer/node.js';
