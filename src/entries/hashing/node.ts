/**
 * MD5 by Node.js, for rings that agree with other clients of memcached. Needs Node.js; `quorate/hashing` runs anywhere.
 *
 * @module hashing/node
 */
export { md5, ketamaRing } from '../../base/hashing/node.js';
