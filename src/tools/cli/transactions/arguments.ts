/**
 * Parses the command line of `quorate transactions`. In a parsed command, `at` is the store or the nodes to connect to.
 */
import type { CommitDecision } from '../../../services/transaction/commit/participant.ts';
import { parseOptions, quoteArg, usageError } from '../shell.ts';
import {
  readAppUrl,
  resolveClusterName,
  parseMember,
  refuseSecondUrl,
  type AppUrl,
  parseSecretFile,
  type SecretFile,
} from '../store/choice.ts';

export const TRANSACTION_OPTIONS = {
  database: { type: 'string' },
  table: { type: 'string' },
  member: { type: 'string', multiple: true },
  node: { type: 'string', multiple: true },
  cluster: { type: 'string' },
  group: { type: 'string' },
  'secret-file': { type: 'string', multiple: true },
  stuck: { type: 'boolean' },
  limit: { type: 'string' },
  reason: { type: 'string' },
  json: { type: 'boolean' },
  help: { type: 'boolean', short: 'h' },
} as const;

/** The transaction store selected by the command line or the environment. */
export interface TransactionStoreChoice {
  /** If set, it is used instead of `database` and `members`. */
  readonly app?: AppUrl;
  /** An address such as `postgres://HOST/DATABASE` or `sqlite:FILE`; `null` for members of a replicated store. */
  readonly database: string | null;
  readonly table: string;
  /** The members of a replicated store with their addresses. */
  readonly members: Readonly<Record<string, string>>;
  /** The members' cluster name, if it is not the default. */
  readonly cluster?: string | undefined;
  /** The replication group, if `--group` was passed. */
  readonly group?: string | undefined;
  readonly secretFile: SecretFile;
}

/** The atomic commit nodes selected with `--node`. */
export interface NodeChoice {
  /** The nodes' addresses, by id. */
  readonly nodes: Readonly<Record<string, string>>;
  readonly cluster: string;
  readonly group: string;
  readonly secretFile: SecretFile;
}

/**
 * A parsed command for atomic commit nodes: `waiting` lists their pending transactions, and `end` commits or aborts a
 * transaction manually.
 */
export type NodeCommand = { readonly json: boolean; readonly at: NodeChoice } & (
  | { readonly type: 'waiting' }
  | { readonly type: 'end'; readonly id: string; readonly decision: CommitDecision; readonly reason: string }
);

/** A parsed `quorate transactions` command. */
export type TransactionCommand = { readonly json: boolean } & (
  | { readonly type: 'help' }
  | { readonly type: 'list'; readonly at: TransactionStoreChoice; readonly stuck: boolean; readonly limit: number }
  | { readonly type: 'show'; readonly at: TransactionStoreChoice; readonly id: string }
  | ChangeCommand
  | NodeCommand
);

/** A parsed command line that retries, aborts or settles a transaction. */
export interface ChangeCommand {
  readonly json: boolean;
  readonly type: 'retry' | 'abort' | 'settle';
  readonly at: TransactionStoreChoice;
  readonly id: string;
  /** The reason for aborting the transaction. */
  readonly reason: string | undefined;
}

/** Parses the command lines that begin with `transactions`. @throws UsageError */
export function parseTransactionCommand(args: readonly string[], environment: NodeJS.ProcessEnv): TransactionCommand {
  const { values, positionals } = parseOptions(args.slice(1), TRANSACTION_OPTIONS);
  const { json = false, stuck, limit, reason } = values;
  if (values.help === true) return { type: 'help', json };
  const [verb = 'list', ...ids] = positionals;
  if (values.node !== undefined) return parseNodeCommand(verb, ids, values, values.node);
  if (verb !== 'list' && (stuck ?? limit) !== undefined)
    throw usageError('--stuck and --limit are only for listing transactions');
  if (verb !== 'abort' && reason !== undefined) throw usageError('--reason is only for transactions abort');
  switch (verb) {
    case 'list':
      if (ids.length > 0)
        throw usageError(`transactions list takes options only, found ${ids.map(quoteArg).join(' ')}`);
      return {
        type: verb,
        json,
        at: chooseStore(values, environment),
        stuck: stuck ?? false,
        limit: parseLimit(limit),
      };
    case 'show':
      return { type: verb, json, at: chooseStore(values, environment), id: parseId(verb, ids) };
    case 'retry':
    case 'abort':
    case 'settle':
      return { type: verb, json, at: chooseStore(values, environment), id: parseId(verb, ids), reason };
    default:
      if (verb === 'commit')
        throw usageError('transactions commit needs --node; for a transaction in a store, use transactions retry');
      throw usageError(`transactions takes show, retry, abort, settle or nothing, found ${quoteArg(verb)}`);
  }
}

type Values = ReturnType<typeof parseOptions<typeof TRANSACTION_OPTIONS>>['values'];

function parseNodeCommand(verb: string, ids: readonly string[], values: Values, nodes: readonly string[]): NodeCommand {
  const { cluster, group = 'two-phase-commit', reason, json = false } = values;
  const secretFile = parseSecretFile(values);
  if ((values.database ?? values.table ?? values.member) !== undefined)
    throw usageError('--node cannot be combined with --database, --table or --member');
  if (cluster === undefined) throw usageError('--node needs --cluster, with the cluster name that the nodes use');
  const at = {
    nodes: Object.fromEntries(nodes.map((node) => parseMember(node, '--node'))),
    cluster,
    group,
    secretFile,
  };
  if (verb === 'list' && ids.length === 0) return { type: 'waiting', json, at };
  if (verb !== 'commit' && verb !== 'abort')
    throw usageError(`transactions takes commit, abort or nothing with --node, found ${quoteArg(verb)}`);
  if (reason === undefined) throw usageError(`transactions ${verb} needs --reason with --node: it is kept for audits`);
  return {
    type: 'end',
    json,
    at,
    id: parseId(verb, ids),
    decision: verb === 'commit' ? 'committed' : 'aborted',
    reason,
  };
}

/** Determines the store to use. Options take precedence over the environment. */
function chooseStore(values: Values, environment: NodeJS.ProcessEnv): TransactionStoreChoice {
  const { database, table, group, member = [] } = values;
  const secretFile = parseSecretFile(values);
  const members = Object.fromEntries(member.map((text) => parseMember(text)));
  if (member.length > 0) {
    if ((database ?? table) !== undefined) throw usageError('--member cannot be combined with --database or --table');
    return { database: null, table: '', members, cluster: resolveClusterName(values, environment), group, secretFile };
  }
  const app = readAppUrl(environment);
  if (app !== undefined && database === undefined && !environment['QUORATE_DATABASE']) {
    if (table !== undefined)
      throw usageError('--table works only with --database; for an app, add ?prefix= to QUORATE_URL');
    return {
      app,
      database: null,
      table: '',
      members,
      cluster: resolveClusterName(values, environment),
      group,
      secretFile,
    };
  }
  if (database === undefined) refuseSecondUrl('QUORATE_DATABASE', environment);
  for (const name of ['cluster', 'group'] as const)
    if (values[name] !== undefined) throw usageError(`--${name} works only with --member or --node`);
  if (secretFile !== null) throw usageError('--secret-file works only with --member');
  const address = database ?? environment['QUORATE_DATABASE'];
  if (address !== undefined) return { database: address, table: table ?? 'quorate_transactions', members, secretFile };
  throw usageError(
    'no store is given: set QUORATE_URL, or use --database postgres://HOST/DATABASE, or --member ID=HOST:PORT for each member',
  );
}

function parseId(verb: string, ids: readonly string[]): string {
  const [id] = ids;
  if (id !== undefined && id !== '' && ids.length === 1) return id;
  throw usageError(`transactions ${verb} takes one id, found ${ids.map(quoteArg).join(' ') || 'nothing'}`);
}

function parseLimit(text = '100'): number {
  const limit = Number(text);
  if (Number.isInteger(limit) && limit >= 1 && limit <= 1_000_000) return limit;
  throw usageError(`--limit must be a whole number from 1 to 1000000, found ${quoteArg(text)}`);
}
