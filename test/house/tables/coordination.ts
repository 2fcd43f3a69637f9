import type { Tables } from '../table.js';

export default {
  'quorate/coordination': {
    plain: `Fence HeldLocks SessionLostError StoredEntry conflictError notHeldError unavailableError`,
    rows: {},
  },
  'quorate/coordination/embedded': {
    plain: ``,
    rows: {},
  },
  'quorate/coordination/node': {
    plain: ``,
    rows: {},
  },
  'quorate/coordination/etcd': {
    plain: ``,
    rows: {},
  },
  'quorate/coordination/etcd-gateway': {
    plain: `etcdGateway`,
    rows: {},
  },
  'quorate/coordination/consul': {
    plain: ``,
    rows: {},
  },
  'quorate/coordination/zookeeper': {
    plain: ``,
    rows: {},
  },
  'quorate/coordination/redis': {
    plain: ``,
    rows: {},
  },
  'quorate/coordination/nats': {
    plain: ``,
    rows: {},
  },
  'quorate/coordination/postgres': {
    plain: ``,
    rows: {},
  },
} satisfies Tables;
