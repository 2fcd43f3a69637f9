import * as h from '../../../src/entries/hashing.ts';
import { md5 } from '../../../src/entries/hashing/node.ts';
import { planMoves, rebalance, Rebalancer, ShardMap } from '../../../src/entries/hashing/sharding.ts';
import type { Tables } from '../table.ts';

export default {
  'quorate/hashing': {
    plain: `NginxRing Ring hashKey128 hashKey32 jump spreadOverZones`,
    rows: {
      BoundedLoads: { make: (more) => new h.BoundedLoads([], more) },
      HashRing: { make: (more) => new h.HashRing([], more) },
      JumpHash: { make: (more) => new h.JumpHash([], more) },
      Maglev: { make: (more) => new h.Maglev([], more) },
      MementoHash: { make: (more) => new h.MementoHash([], more) },
      MultiProbe: { make: (more) => new h.MultiProbe([], more) },
      RendezvousHash: { make: (more) => new h.RendezvousHash([], more) },
      AnchorHash: { make: (more) => new h.AnchorHash([], { capacity: 1, ...more }) },
      KetamaRing: { make: (more) => new h.KetamaRing([], { md5, ...more }) },
    },
  },
  'quorate/hashing/sharding': {
    plain: `EpochMismatchError checkEpoch newerMap`,
    rows: {
      ShardMap: { make: (more) => ShardMap.byHash(1, more) },
      planMoves: { make: (more) => planMoves(ShardMap.byHash(1), ShardMap.byHash(1), more) },
      rebalance: { make: (more) => rebalance(ShardMap.byHash(1), ['a'], { replicas: 1, ...more }) },
      Rebalancer: { make: (more) => new Rebalancer(ShardMap.byHash(1), [], more) },
    },
  },
  'quorate/hashing/node': {
    plain: `ketamaRing md5`,
    rows: {},
  },
} satisfies Tables;
