/**
 * Consistent hashing, which assigns keys to nodes so that few keys move when a node is added or removed. Also has hash
 * functions for keys. Results are the same on every platform and in every process.
 *
 * @module hashing
 */
export type { ConsistentHash, Nodes, NodesLike, WeightedNode } from '../base/hashing/consistent-hash.js';
export { hashKey128, hashKey32, type Key, type KeyHash, type KeyLike } from '../base/hashing/key.js';
export { jump } from '../base/hashing/jump.js';
export { JumpHash, type JumpHashOptions } from '../base/hashing/jump-hash.js';
export { KetamaRing, type KetamaRingOptions, type Md5 } from '../base/hashing/ketama.js';
export { NginxRing } from '../base/hashing/nginx.js';
export { BoundedLoads, type BoundedLoadsOptions, type Lease } from '../base/hashing/bounded-loads.js';
export { AnchorHash, type AnchorHashOptions } from '../base/hashing/anchor.js';
export type { BucketState } from '../base/hashing/bucket-hash.js';
export { MementoHash, type MementoHashOptions } from '../base/hashing/memento.js';
export { Maglev, type MaglevOptions, type MaglevPermutation } from '../base/hashing/maglev.js';
export { MultiProbe, type MultiProbeOptions } from '../base/hashing/multi-probe.js';
export { RendezvousHash, type RendezvousHashOptions } from '../base/hashing/rendezvous.js';
export { HashRing, Ring, type HashRingOptions } from '../base/hashing/ring.js';
export type { PointList, Points } from '../base/hashing/points.js';
export { spreadOverZones, type ZoneOf } from '../base/hashing/zones.js';
