/**
 * Consistent hashing, which assigns keys to nodes so that few keys move when a node is added or removed. Also has hash
 * functions for keys. Results are the same on every platform and in every process.
 *
 * @module hashing
 */
export type { ConsistentHash, Nodes, NodesLike, WeightedNode } from '../hashing/consistent-hash.ts';
export { hashKey128, hashKey32, type Key, type KeyHash, type KeyLike } from '../hashing/key.ts';
export { jump } from '../hashing/jump.ts';
export { JumpHash, type JumpHashOptions } from '../hashing/jump-hash.ts';
export { KetamaRing, type KetamaRingOptions, type Md5 } from '../hashing/ketama.ts';
export { NginxRing } from '../hashing/nginx.ts';
export { BoundedLoads, type BoundedLoadsOptions, type Lease } from '../hashing/bounded-loads.ts';
export { AnchorHash, type AnchorHashOptions } from '../hashing/anchor.ts';
export type { BucketState } from '../hashing/bucket-hash.ts';
export { MementoHash, type MementoHashOptions } from '../hashing/memento.ts';
export { Maglev, type MaglevOptions, type MaglevPermutation } from '../hashing/maglev.ts';
export { MultiProbe, type MultiProbeOptions } from '../hashing/multi-probe.ts';
export { RendezvousHash, type RendezvousHashOptions } from '../hashing/rendezvous.ts';
export { HashRing, Ring, type HashRingOptions } from '../hashing/ring.ts';
export { spreadOverZones, type ZoneOf } from '../hashing/zones.ts';
