/**
 * MD5 from Node.js, for rings that must agree with other memcached clients. Needs Node.js; `quorate/hashing` runs
 * anywhere.
 *
 * @module hashing/node
 */
export { md5, ketamaRing } from '../../hashing/node.ts';
