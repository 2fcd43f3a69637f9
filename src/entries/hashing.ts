/**
 * Consistent hashing, which assigns keys to nodes so that few keys move when a node is added or removed. Also has hash
 * functions for keys. Results are the same on every platform and in every process.
 *
 * @module hashing
 */
export type { ConsistentHash, Nodes, NodesLike, WeightedNode } from '../base/hashing/consistent-hash.ts';
export { hashKey128, hashKey32, type Key, type KeyHash, type KeyLike } from '../base/hashing/key.ts';
export { jump } from '../base/hashing/jump.ts';
export { JumpHash, type JumpHashOptions } from '../base/hashing/jump-hash.ts';
export { KetamaRing, type KetamaRingOptions, type Md5 } from '../base/hashing/ketama.ts';
export { NginxRing } from '../base/hashing/nginx.ts';
export { BoundedLoads, type BoundedLoadsOptions, type Lease } from '../base/hashing/bounded-loads.ts';
export { AnchorHash, type AnchorHashOptions } from '../base/hashing/anchor.ts';
export type { BucketState } from '../base/hashing/bucket-hash.ts';
export { MementoHash, type MementoHashOptions } from '../base/hashing/memento.ts';
export { Maglev, type MaglevOptions, type MaglevPermutation } from '../base/hashing/maglev.ts';
export { MultiProbe, type MultiProbeOptions } from '../base/hashing/multi-probe.ts';
export { RendezvousHash, type RendezvousHashOptions } from '../base/hashing/rendezvous.ts';
export { HashRing, Ring, type HashRingOptions } from '../base/hashing/ring.ts';
export { spreadOverZones, type ZoneOf } from '../base/hashing/zones.ts';
