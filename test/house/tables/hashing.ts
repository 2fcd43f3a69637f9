import type { Tables } from '../table.js';

export default {
  'quorate/hashing': {
    plain: `NginxRing Ring hashKey128 hashKey32 jump spreadOverZones`,
    rows: {},
  },
  'quorate/hashing/sharding': {
    plain: `EpochMismatchError ShardMap checkEpoch newerMap planMoves`,
    rows: {},
  },
  'quorate/hashing/node': {
    plain: `ketamaRing md5`,
    rows: {},
  },
} satisfies Tables;
