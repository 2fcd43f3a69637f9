/**
 * The folders of `src`, from the bottom up. A folder may import from earlier layers, and from earlier lists in its own
 * layer. Lint enforces this order, and `docs/pictures/draw-layers.ts` draws it.
 *
 * @type {readonly { name: string, purpose: string, lists: readonly (readonly string[])[] }[]}
 */
export const layers = [
  {
    name: 'core',
    purpose: 'seams, errors, options, warnings, closing and waiting',
    lists: [['core'], ['core/collections'], ['core/waiting'], ['core/codec', 'core/calls', 'core/node']],
  },
  {
    name: 'host',
    purpose: 'runs a protocol on a transport, a journal and a clock',
    lists: [
      ['host/driver'],
      ['host/requests'],
      ['host/members'],
      ['host/log'],
      ['host/consensus', 'host/sessions'],
      ['host/cluster', 'host/forwarding'],
    ],
  },
  {
    name: 'primitives',
    purpose: 'each a folder at the top of src',
    lists: [['id', 'clock', 'hashing', 'quorum', 'transport'], ['detector', 'storage', 'raft', 'paxos'], ['balancer']],
  },
  {
    name: 'engines',
    purpose: 'clients of other servers',
    lists: [['engines/client'], ['engines/sql', 'engines/redis']],
  },
  {
    name: 'traffic',
    purpose: 'calls between servers',
    lists: [
      ['traffic/resilience', 'traffic/health'],
      ['traffic/http'],
      ['traffic/tcp', 'traffic/rpc', 'traffic/cache', 'traffic/kubernetes'],
    ],
  },
  {
    name: 'replication',
    purpose: 'the same data in several processes',
    lists: [
      ['replication/zab', 'replication/membership'],
      ['replication/state', 'replication/merge', 'replication/session-token', 'replication/broadcast'],
    ],
  },
  {
    name: 'services',
    purpose: 'what applications call',
    lists: [
      ['services/config', 'services/coordination'],
      ['services/engine-client', 'services/primary-backup'],
      ['services/transaction', 'services/shards', 'services/replicas', 'services/kubernetes'],
      ['services/jobs', 'services/stream'],
      ['services/app'],
    ],
  },
  {
    name: 'tools',
    purpose: 'for operators and tests',
    lists: [['tools/metrics'], ['tools/inspect'], ['tools/supervisor'], ['tools/cli', 'tools/testing']],
  },
];
