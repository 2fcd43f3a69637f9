import type { StatefulSetOptions } from '../../../replication/state/node/stateful-set.js';
import { GROUP as APP } from '../../../services/app/embedded/state.js';
import { GROUP as JOBS } from '../../../services/jobs/embedded/replica.js';
import { GROUP as STREAMS, MOST_KEYS } from '../../../services/stream/embedded/replica.js';
import { journalKeysOf, KEY_OPTIONS, type JournalKeys } from '../journal-keys.js';
import { numberOf, parseOptions, shown, wrong } from '../shell.js';
import { memberOf, STORE_OPTIONS, storeChoice, type StoreChoice } from './choice.js';
import { ETCD_OPTIONS, etcdAccessOf, type EtcdAccess } from './etcd-arguments.js';
import { POD_OPTIONS, podOf } from './stateful-set.js';

const START_OPTIONS = {
  id: { type: 'string' },
  directory: { type: 'string' },
  ...KEY_OPTIONS,
  ...POD_OPTIONS,
  listen: { type: 'string' },
  join: { type: 'boolean' },
  rejoin: { type: 'boolean' },
  moved: { type: 'boolean' },
  failback: { type: 'string' },
  'max-bytes': { type: 'string' },
  'max-keys': { type: 'string' },
  'etcd-port': { type: 'string' },
  ...ETCD_OPTIONS,
  'http-port': { type: 'string' },
  'http-host': { type: 'string' },
  'allow-host': { type: 'string', multiple: true },
  'token-file': { type: 'string' },
} as const;

/** The options of all commands of `quorate cluster`. */
export const CLUSTER_OPTIONS = {
  ...STORE_OPTIONS,
  ...START_OPTIONS,
  learner: { type: 'boolean' },
  force: { type: 'boolean' },
} as const;

/** The groups that a member can host instead of a store. */
const KEPT = [JOBS, STREAMS] as const;

/** The parsed arguments of `cluster start`. */
export interface StartCommand {
  readonly type: 'start';
  readonly json: boolean;
  readonly store: StoreChoice;
  readonly keeps: 'store' | typeof APP | (typeof KEPT)[number];
  /** The member's id. In a pod, the id and `store.members` are empty until `resolvePod` fills them in. */
  readonly id: string;
  readonly statefulSet?: StatefulSetOptions;
  readonly directory: string;
  readonly keys: JournalKeys | null;
  readonly listen: string | null;
  readonly join: boolean;
  readonly rejoin: boolean;
  readonly moved: boolean;
  /** The id of the preferred leader. */
  readonly failback: string | null;
  readonly maxBytes: number | null;
  readonly maxKeys: number | null;
  readonly etcdPort: number | null;
  readonly etcd: EtcdAccess;
  /** The address for the status page, health probes and metrics. */
  readonly http: { readonly port: number; readonly host: string } | null;
  /** The host names that clients may use for the status page and the etcd gateway. */
  readonly hosts: readonly string[];
  readonly tokenFile: string | null;
}

/** An operation on a running cluster. */
export type Operation =
  | { readonly type: 'status' }
  | {
      readonly type: 'add';
      readonly id: string;
      readonly address: string;
      readonly learner: boolean;
      readonly force: boolean;
    }
  | { readonly type: 'remove'; readonly id: string; readonly force: boolean }
  | { readonly type: 'promote'; readonly id: string; readonly force: boolean }
  | { readonly type: 'transfer'; readonly to: string | null }
  | { readonly type: 'backup'; readonly target: string };

/** An operation, and the cluster that it is for. */
export interface OperateCommand {
  readonly type: 'operate';
  readonly json: boolean;
  readonly store: StoreChoice;
  readonly operation: Operation;
}

type Values = ReturnType<typeof parseOptions<typeof CLUSTER_OPTIONS>>['values'];

const VERBS = ['start', 'status', 'add', 'remove', 'transfer', 'promote', 'backup'] as const;
type Verb = (typeof VERBS)[number];

/**
 * The subcommands that accept each option. `status` also accepts the options of `start`, because scripts for version
 * 0.1 may pass them.
 */
const TAKEN_BY: Readonly<Record<string, readonly Verb[] | undefined>> = {
  ...Object.fromEntries(Object.keys(START_OPTIONS).map((name) => [name, ['start', 'status']])),
  learner: ['add'],
  force: ['add', 'remove', 'promote'],
};

/** Parses the arguments after `cluster`. Returns `null` for `--help`. @throws UsageError */
export function clusterCommand(
  args: readonly string[],
  environment: NodeJS.ProcessEnv,
): StartCommand | OperateCommand | null {
  const { values, positionals } = parseOptions(args, CLUSTER_OPTIONS);
  if (values.help === true) return null;
  const [given, ...operands] = positionals;
  const verb = VERBS.find((one) => one === given);
  if (verb === undefined)
    throw wrong(`cluster needs one of ${VERBS.join(', ')}, found ${given === undefined ? 'nothing' : shown(given)}`);
  const stray = Object.keys(values).find((name) => TAKEN_BY[name]?.includes(verb) === false);
  if (stray !== undefined) throw wrong(`--${stray} is not an option of cluster ${verb}`);
  if ((verb === 'start' || verb === 'status') && operands.length > 0)
    throw wrong(`cluster ${verb} takes options only, found ${operands.map(shown).join(' ')}`);
  if (verb === 'start') return startCommand(values, environment);
  const operation = operationOf(verb, operands, values);
  const store = storeChoice(values, environment);
  if (store.url !== null) {
    const remedy = 'give the members with --member ID=HOST:PORT, or use the tools of the other engine';
    throw wrong(`cluster ${verb} is for members that quorate runs, not for --store or QUORATE_STORE: ${remedy}`);
  }
  return { type: 'operate', json: values.json ?? false, store, operation };
}

function operationOf(verb: Exclude<Verb, 'start'>, operands: readonly string[], values: Values): Operation {
  const { learner = false, force = false } = values;
  const one = (what: string): string => {
    if (operands.length === 1 && operands[0] !== '') return operands[0]!;
    throw wrong(`cluster ${verb} takes one ${what}, found ${operands.map(shown).join(' ') || 'nothing'}`);
  };
  switch (verb) {
    case 'status':
      return { type: verb };
    case 'add': {
      const [id, address] = memberOf(one('ID=HOST:PORT'), 'the member of cluster add');
      return { type: verb, id, address, learner, force };
    }
    case 'remove':
    case 'promote':
      return { type: verb, id: one('ID'), force };
    case 'transfer':
      return { type: verb, to: operands.length === 0 ? null : one('ID') };
    case 'backup':
      return { type: verb, target: one('TARGET') };
  }
}

type Who = Pick<StartCommand, 'id' | 'store' | 'statefulSet'>;

function asMember(values: Values, environment: NodeJS.ProcessEnv): Who {
  const [{ id }, store] = [values, storeChoice(values, environment)];
  if (id === undefined) throw wrong('--id must name this member');
  return { id, store };
}

function startCommand(values: Values, environment: NodeJS.ProcessEnv): StartCommand {
  const keys = journalKeysOf(values);
  const part = keptBy(values);
  const who: Who = podOf(values, environment) ?? asMember(values, environment);
  const { id, store } = who;
  const keeps = store.app !== undefined && values.group === undefined ? APP : part;
  const { directory, listen = null, join = false, rejoin = false, moved = false, json = false } = values;
  if (directory === undefined) throw wrong('--directory must say where this member keeps its journal');
  if (store.url !== null) throw wrong('a cluster is started with --member for each member, not with --store');
  if ((who.statefulSet ?? store.app) === undefined && !Object.hasOwn(store.members, id))
    throw wrong(`--member must name this member too, such as --member ${id}=10.0.0.1:4100`);
  if (rejoin && Object.keys(store.members).length === 1) throw wrong('--rejoin needs --member for the others too');
  const number = (option: 'max-bytes' | 'max-keys' | 'etcd-port', max: number, min = 0): number | null =>
    values[option] === undefined ? null : numberOf(`--${option}`, values[option], max, min);
  const limits = {
    maxBytes: number('max-bytes', Number.MAX_SAFE_INTEGER, 1),
    maxKeys: number('max-keys', MOST_KEYS, 1),
    etcdPort: number('etcd-port', 65_535),
  };
  const guards = { hosts: values['allow-host'] ?? [], tokenFile: values['token-file'] ?? null };
  const http = httpOf(values);
  if (http === null && limits.etcdPort === null && (guards.hosts.length > 0 || guards.tokenFile !== null))
    throw wrong('--token-file and --allow-host need --http-port or --etcd-port');
  const member = { keeps, directory, keys, listen, join, rejoin, moved, failback: values.failback ?? null };
  return { type: 'start', json, ...who, ...member, http, etcd: etcdAccessOf(values), ...limits, ...guards };
}

function keptBy(values: Values): StartCommand['keeps'] {
  if (values.group !== STREAMS && values['max-keys'] !== undefined) throw wrong(`--max-keys needs --group ${STREAMS}`);
  if (values.group === undefined) return 'store';
  const group = KEPT.find((name) => name === values.group);
  if (group === undefined) throw wrong(`cluster start accepts only --group ${KEPT.join(' or --group ')}`);
  if (values['etcd-port'] !== undefined) throw wrong(`--etcd-port needs a store, not --group ${group}`);
  if (group === STREAMS && values['max-bytes'] !== undefined)
    throw wrong(`--max-bytes is not for --group ${group}; give each stream its maxBytes`);
  return group;
}

function httpOf({ 'http-port': port, 'http-host': host, 'token-file': tokenFile }: Values): StartCommand['http'] {
  if (port === undefined) {
    if (host === undefined) return null;
    throw wrong('--http-host needs --http-port');
  }
  if (host !== undefined && tokenFile === undefined)
    throw wrong(
      '--http-host needs --token-file, with 16 or more random characters, since other machines may reach the page',
    );
  return { port: numberOf('--http-port', port, 65_535), host: host ?? '127.0.0.1' };
}
