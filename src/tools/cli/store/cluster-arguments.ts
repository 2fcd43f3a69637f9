/** Parses the command line of `quorate cluster`. */
import type { StatefulSetOptions } from '../../../replication/state/node/stateful-set.ts';
import { GROUP as APP } from '../../../services/app/embedded/state.ts';
import { GROUP as JOBS } from '../../../services/jobs/embedded/replica.ts';
import { GROUP as STREAMS, MAX_KEYS_LIMIT } from '../../../services/stream/embedded/replica.ts';
import type { ShownPayloads } from '../../inspect/options.ts';
import { parseJournalKeys, KEY_OPTIONS, type JournalKeys } from '../journal-keys.ts';
import { parseNumberOption, parseOptions, quoteArg, usageError } from '../shell.ts';
import { parseMember, STORE_OPTIONS, resolveStoreChoice, type StoreChoice } from './choice.ts';
import { ETCD_OPTIONS, parseEtcdAccess, type EtcdAccess } from './etcd-arguments.ts';
import { POD_OPTIONS, parseStatefulSet } from './stateful-set.ts';

const START_OPTIONS = {
  id: { type: 'string' },
  directory: { type: 'string' },
  ...KEY_OPTIONS,
  ...POD_OPTIONS,
  listen: { type: 'string' },
  join: { type: 'boolean' },
  rejoin: { type: 'boolean' },
  moved: { type: 'boolean' },
  'no-secret': { type: 'boolean' },
  failback: { type: 'string' },
  'max-bytes': { type: 'string' },
  'max-keys': { type: 'string' },
  'etcd-port': { type: 'string' },
  ...ETCD_OPTIONS,
  'http-port': { type: 'string' },
  'http-host': { type: 'string' },
  payloads: { type: 'string' },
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
const HOSTABLE_GROUPS = [JOBS, STREAMS] as const;

/** The parsed arguments of `cluster start`. */
export interface StartCommand {
  readonly type: 'start';
  readonly json: boolean;
  readonly store: StoreChoice;
  /** The service that this member hosts: a store, an app, jobs or streams. */
  readonly service: 'store' | typeof APP | (typeof HOSTABLE_GROUPS)[number];
  /** The member's id. In a pod, the id and `store.members` are empty until `resolvePod` fills them in. */
  readonly id: string;
  readonly statefulSet?: StatefulSetOptions;
  readonly directory: string;
  readonly keys: JournalKeys | null;
  readonly listen: string | null;
  readonly join: boolean;
  readonly rejoin: boolean;
  /** Whether the addresses on the command line replace the stored ones. */
  readonly moved: boolean;
  /** Whether the network is trusted, so that the member may listen beyond loopback without a secret. */
  readonly noSecret: boolean;
  /** The id of the preferred leader. */
  readonly failback: string | null;
  readonly maxBytes: number | null;
  readonly maxKeys: number | null;
  readonly etcdPort: number | null;
  readonly etcd: EtcdAccess;
  /** The address for the status page, health probes and metrics. */
  readonly http: { readonly port: number; readonly host: string; readonly payloads?: ShownPayloads } | null;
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

/** The subcommands that accept each option. */
const VERBS_BY_OPTION: Readonly<Record<string, readonly Verb[] | undefined>> = {
  ...Object.fromEntries(Object.keys(START_OPTIONS).map((name) => [name, ['start']])),
  learner: ['add'],
  force: ['add', 'remove', 'promote'],
};

/** Parses the arguments after `cluster`. Returns `null` for `--help`. @throws UsageError */
export function parseClusterCommand(
  args: readonly string[],
  environment: NodeJS.ProcessEnv,
): StartCommand | OperateCommand | null {
  const { values, positionals } = parseOptions(args, CLUSTER_OPTIONS);
  if (values.help === true) return null;
  const [verbArg, ...operands] = positionals;
  const verb = VERBS.find((candidate) => candidate === verbArg);
  if (verb === undefined)
    throw usageError(
      `cluster needs one of ${VERBS.join(', ')}, found ${verbArg === undefined ? 'nothing' : quoteArg(verbArg)}`,
    );
  const unsupportedOption = Object.keys(values).find((name) => VERBS_BY_OPTION[name]?.includes(verb) === false);
  if (unsupportedOption !== undefined) throw usageError(`--${unsupportedOption} is not an option of cluster ${verb}`);
  if ((verb === 'start' || verb === 'status') && operands.length > 0)
    throw usageError(`cluster ${verb} takes options only, found ${operands.map(quoteArg).join(' ')}`);
  if (verb === 'start') return parseStartCommand(values, environment);
  const operation = parseOperation(verb, operands, values);
  const store = resolveStoreChoice(values, environment);
  if (store.url !== null) {
    const remedy = 'give the members with --member ID=HOST:PORT, or use the tools of the other engine';
    throw usageError(`cluster ${verb} is for members that quorate runs, not for --store or QUORATE_STORE: ${remedy}`);
  }
  return { type: 'operate', json: values.json ?? false, store, operation };
}

function parseOperation(verb: Exclude<Verb, 'start'>, operands: readonly string[], values: Values): Operation {
  const { learner = false, force = false } = values;
  const singleOperand = (label: string): string => {
    if (operands.length === 1 && operands[0] !== '') return operands[0]!;
    throw usageError(`cluster ${verb} takes one ${label}, found ${operands.map(quoteArg).join(' ') || 'nothing'}`);
  };
  switch (verb) {
    case 'status':
      return { type: verb };
    case 'add': {
      const [id, address] = parseMember(singleOperand('ID=HOST:PORT'), 'the member of cluster add');
      return { type: verb, id, address, learner, force };
    }
    case 'remove':
    case 'promote':
      return { type: verb, id: singleOperand('ID'), force };
    case 'transfer':
      return { type: verb, to: operands.length === 0 ? null : singleOperand('ID') };
    case 'backup':
      return { type: verb, target: singleOperand('TARGET') };
  }
}

type MemberIdentity = Pick<StartCommand, 'id' | 'store' | 'statefulSet'>;

function parseIdentity(values: Values, environment: NodeJS.ProcessEnv): MemberIdentity {
  const [{ id }, store] = [values, resolveStoreChoice(values, environment)];
  if (id === undefined) throw usageError('--id must name this member');
  return { id, store };
}

function parseStartCommand(values: Values, environment: NodeJS.ProcessEnv): StartCommand {
  const keys = parseJournalKeys(values);
  const groupService = parseHostedService(values);
  const identity: MemberIdentity = parseStatefulSet(values, environment) ?? parseIdentity(values, environment);
  const { id, store } = identity;
  const service = store.app !== undefined && values.group === undefined ? APP : groupService;
  const { directory, listen = null, join = false, rejoin = false, moved = false, json = false } = values;
  if (directory === undefined) throw usageError('--directory must say where this member keeps its journal');
  if (store.url !== null) throw usageError('a cluster is started with --member for each member, not with --store');
  if ((identity.statefulSet ?? store.app) === undefined && !Object.hasOwn(store.members, id))
    throw usageError(
      `--member must name this member too, such as --member ${id}=10.0.0.1:4100. To join a running cluster, also give --join`,
    );
  if (values['no-secret'] && store.secretFile !== null) throw usageError('--no-secret contradicts --secret-file');
  if (rejoin && Object.keys(store.members).length === 1) throw usageError('--rejoin needs --member for the others too');
  const numberOption = (option: 'max-bytes' | 'max-keys' | 'etcd-port', max: number, min = 0): number | null =>
    values[option] === undefined ? null : parseNumberOption(`--${option}`, values[option], max, min);
  const limits = {
    maxBytes: numberOption('max-bytes', Number.MAX_SAFE_INTEGER, 1),
    maxKeys: numberOption('max-keys', MAX_KEYS_LIMIT, 1),
    etcdPort: numberOption('etcd-port', 65_535),
  };
  const accessOptions = { hosts: values['allow-host'] ?? [], tokenFile: values['token-file'] ?? null };
  const http = parseHttpOptions(values);
  if (http === null && limits.etcdPort === null && (accessOptions.hosts.length > 0 || accessOptions.tokenFile !== null))
    throw usageError('--token-file and --allow-host need --http-port or --etcd-port');
  const member = {
    service,
    directory,
    keys,
    listen,
    join,
    rejoin,
    moved,
    noSecret: values['no-secret'] ?? false,
    failback: values.failback ?? null,
  };
  return {
    type: 'start',
    json,
    ...identity,
    ...member,
    http,
    etcd: parseEtcdAccess(values),
    ...limits,
    ...accessOptions,
  };
}

function parseHostedService(values: Values): StartCommand['service'] {
  if (values.group !== STREAMS && values['max-keys'] !== undefined)
    throw usageError(`--max-keys needs --group ${STREAMS}`);
  if (values.group === undefined) return 'store';
  const group = HOSTABLE_GROUPS.find((name) => name === values.group);
  if (group === undefined)
    throw usageError(`cluster start accepts only --group ${HOSTABLE_GROUPS.join(' or --group ')}`);
  if (values['etcd-port'] !== undefined) throw usageError(`--etcd-port needs a store, not --group ${group}`);
  if (group === STREAMS && values['max-bytes'] !== undefined)
    throw usageError(`--max-bytes is not for --group ${group}; give each stream its maxBytes`);
  return group;
}

function parseHttpOptions({
  'http-port': port,
  'http-host': host,
  'token-file': tokenFile,
  payloads,
}: Values): StartCommand['http'] {
  if (port === undefined) {
    if ((host ?? payloads) === undefined) return null;
    throw usageError(`${host === undefined ? '--payloads' : '--http-host'} needs --http-port`);
  }
  if (payloads !== undefined && payloads !== 'all' && payloads !== 'dead' && payloads !== 'none')
    throw usageError(`--payloads is ${quoteArg(payloads)}; it must be all, dead or none`);
  if (payloads === 'all' && tokenFile === undefined) throw usageError('--payloads all needs --token-file');
  if (host !== undefined && tokenFile === undefined)
    throw usageError(
      '--http-host needs --token-file, with 16 or more random characters, since other machines may reach the page',
    );
  return {
    port: parseNumberOption('--http-port', port, 65_535),
    host: host ?? '127.0.0.1',
    ...(payloads && { payloads }),
  };
}
