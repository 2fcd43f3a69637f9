/**
 * The folders of `src`, from the bottom up. A folder may import from earlier families, and from earlier lists in its
 * own family. Lint enforces this order, and `docs/pictures/draw-families.ts` draws it.
 *
 * @type {Readonly<Record<string, readonly (readonly string[])[]>>}
 */
export const families = {
  base: [['core'], ['collections'], ['waiting'], ['codec', 'id', 'clock', 'hashing', 'quorum', 'config']],
  io: [
    ['driver', 'client'],
    ['requests', 'transport', 'storage', 'sql', 'redis'],
  ],
  traffic: [
    ['members'],
    ['detector', 'resilience'],
    ['health'],
    ['balancer'],
    ['http'],
    ['tcp', 'rpc', 'cache', 'kubernetes'],
  ],
  replication: [
    ['log'],
    ['consensus'],
    ['sessions', 'raft', 'zab', 'paxos', 'membership'],
    ['state', 'merge', 'session-token', 'broadcast'],
  ],
  services: [
    ['coordination'],
    ['engine-client'],
    ['transaction', 'shards', 'primary-backup', 'replicas', 'kubernetes'],
    ['jobs', 'stream'],
    ['app'],
  ],
  tools: [['metrics'], ['inspect'], ['supervisor'], ['cli', 'testing']],
};
