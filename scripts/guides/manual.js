/**
 * The table of contents of the manual. The site's sidebar, the groups of the API reference and `llms.txt` follow it.
 */
import { readFileSync } from 'node:fs';
import { parse } from 'yaml';

/** The files of `docs/guide`, in reading order. */
const SECTIONS = {
  Primitives: 'balancer hashing detector quorum raft paxos id transport custom-transports custom-storage combining',
  Tutorials:
    'tutorials/chat tutorials/sharded-service tutorials/raft-store tutorials/quorum-store tutorials/redis-failover tutorials/http-client',
  Basics:
    'getting-started app engines/app-sql choosing guarantees glossary core requirements stability replicated-kv how-it-is-tested',
  'Route traffic': 'http tcp-proxy health resilience layers rate-limits cache',
  'Call services': 'rpc rpc-reference grpc grpc-reference protobuf connect idempotency frameworks',
  'Replicate data':
    'state state-releases state-testing session-tokens replicas merge merge-reference entities shards clocks',
  'Coordinate processes': `coordination locks registry tasks kubernetes etcd-api
    engines/etcd engines/sql engines/redis engines/consul engines/zookeeper engines/nats`,
  'Run jobs':
    'jobs job-reference schedules schedule-reference engines/jobs-embedded engines/jobs-sql engines/jobs-redis engines/jobs-operating engines/jobs-threads engines/jobs-migrating',
  'Stream events': `stream stream-reference event-sourcing event-sourcing-reference engines/stream-embedded engines/stream-sql engines/stream-redis
    engines/stream-nats engines/stream-kafka engines/stream-operating`,
  Transactions: 'transactions saga-reference databases orms outbox engines/rabbitmq commit',
  'More protocols': 'membership membership-reference registers zab primary-backup sessions disk-state-machine',
  'Send and store bytes': 'transport-reference requests codec storage host hosting-a-core',
  'Test your system': 'app-testing testing explorer linearizability conformance',
  Operate:
    'production hosted-databases operations upgrading upgrading-older raft-operating outgrowing inspect metrics stateful-set supervisor config errors',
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

/** @type {Map<string, string>} */
const texts = new Map(guides.map(({ path }) => [path, readFileSync(`docs/${path}`, 'utf8')]));

/** A guide's Markdown. @param {Guide} guide */
export function textOf({ path }) {
  return texts.get(path) ?? '';
}

/**
 * The guides of an import path. With `name`, only those that mention it, unless none does.
 *
 * @param {string} module without `quorate/`
 * @param {string} [name]
 */
export function guidesOf(module, name) {
  const all = guides.filter(({ api }) => api.includes(module));
  const mentioning = name === undefined ? [] : all.filter((guide) => new RegExp(`\\b${name}\\b`).test(textOf(guide)));
  return mentioning.length === 0 ? all : mentioning;
}

/** @param {string} path @returns {Guide} */
function readGuide(path) {
  const [, frontMatter = ''] = /^---\n([^]*?)\n---\n/.exec(readFileSync(`docs/${path}`, 'utf8')) ?? [];
  return { path, title: '', description: '', api: [], .../** @type {Partial<Guide>} */ (parse(frontMatter)) };
}

/** Returns a heading's anchor, using GitHub's rules so that the same links work there. @param {string} heading */
export function slugify(heading) {
  return heading
    .toLowerCase()
    .replace(/[^\p{L}\p{N}_ -]/gu, '')
    .replaceAll(' ', '-');
}
