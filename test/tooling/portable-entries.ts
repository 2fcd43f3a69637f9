import { entries } from '../../scripts/entries.js';

const needNode = [
  'quorate/app',
  'quorate/id/node',
  'quorate/hashing/node',
  'quorate/balancer/node',
  'quorate/config/node',
  'quorate/health/node',
  'quorate/http/node',
  'quorate/rpc/grpc',
  'quorate/inspect/node',
  'quorate/kubernetes',
  'quorate/jobs/node',
  'quorate/stream/node',
  'quorate/state/node',
  'quorate/app/testing',
  'quorate/membership/node',
  'quorate/transaction/rabbitmq',
  'quorate/transport/tcp',
  'quorate/transport/udp',
  'quorate/transport/gossip',
  'quorate/transport/websocket/node',
  'quorate/storage/file',
  'quorate/storage/encrypted',
  'quorate/coordination/node',
  'quorate/coordination/nats',
  'quorate/coordination/redis',
  'quorate/coordination/etcd-server',
  'quorate/coordination/zookeeper',
  'quorate/jobs/redis',
  'quorate/stream/redis',
  'quorate/stream/nats',
  'quorate/stream/kafka',
  'quorate/supervisor',
];

/** The entry points that do not require Node.js. */
export const portable = entries.filter(({ name }) => !needNode.includes(name));
