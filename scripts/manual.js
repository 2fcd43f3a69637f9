/** The table of contents of the manual. The site's sidebar, the groups of the API reference and `llms.txt` follow it. */
import { readFileSync } from 'node:fs';
import { parse } from 'yaml';

/** The files of `docs/guide`, in the order of reading. */
const SECTIONS = {
  'Start here': 'getting-started app choosing guarantees glossary core requirements replicated-kv how-it-is-tested',
  'Spread load':
    'balancer layers hashing health http tcp-proxy tutorials/redis-failover resilience tutorials/http-client rate-limits cache',
  'Call services': 'rpc grpc protobuf connect frameworks',
  'Detect failures': 'detector membership id',
  'Replicate data': 'state state-releases state-testing session-tokens replicas merge shards clocks',
  'Coordinate processes': `coordination locks registry tasks kubernetes etcd-api
    engines/etcd engines/sql engines/redis engines/consul engines/zookeeper engines/nats`,
  'Run jobs':
    'jobs schedules engines/jobs-embedded engines/jobs-sql engines/jobs-redis engines/jobs-operating engines/jobs-threads engines/jobs-migrating',
  'Stream events': `stream event-sourcing engines/stream-embedded engines/stream-sql engines/stream-redis
    engines/stream-nats engines/stream-kafka engines/stream-operating`,
  Transactions: 'transactions databases orms outbox engines/rabbitmq commit',
  'Reach consensus':
    'raft tutorials/raft-store raft-operating paxos registers zab primary-backup quorum tutorials/quorum-store sessions',
  'Send and store bytes': 'transport custom-transports transport-reference requests codec storage custom-storage host',
  'Test your system': 'app-testing testing explorer linearizability conformance',
  Operate: 'production operations outgrowing inspect metrics stateful-set supervisor config errors',
  Recover: `disasters/index disasters/lost-disk disasters/lost-majority disasters/restore disasters/full-disk
    disasters/old-copy disasters/new-addresses disasters/other-cluster disasters/wrong-clock`,
};

/**
 * @typedef {object} Guide
 * @property {string} path from `docs`, such as `guide/raft.md`
 * @property {string} title
 * @property {string} description one sentence
 * @property {string[]} api the import paths that it explains, without `quorate/`
 */

/** @type {readonly { title: string, guides: Guide[] }[]} */
export const sections = Object.entries(SECTIONS).map(([title, names]) => ({
  title,
  guides: names.split(/\s+/).map((name) => readGuide(`guide/${name}.md`)),
}));

export const guides = sections.flatMap((section) => section.guides);

/** @param {string} path @returns {Guide} */
function readGuide(path) {
  const [, frontMatter = ''] = /^---\n([^]*?)\n---\n/.exec(readFileSync(`docs/${path}`, 'utf8')) ?? [];
  return { path, title: '', description: '', api: [], .../** @type {Partial<Guide>} */ (parse(frontMatter)) };
}
