import { checkNodeId } from '../../../core/node-id.ts';
import { quoteArg, usageError, type parseOptions } from '../shell.ts';

/** The options shared by all commands that use a store. */
export const STORE_OPTIONS = {
  store: { type: 'string' },
  member: { type: 'string', multiple: true },
  cluster: { type: 'string' },
  group: { type: 'string' },
  'secret-file': { type: 'string', multiple: true },
  json: { type: 'boolean' },
  help: { type: 'boolean', short: 'h' },
} as const;

/** An `openApp` URL, with the variable or option that it came from. */
export interface AppUrl {
  readonly name: 'QUORATE_URL' | '--to';
  readonly url: string;
}

/** The store selected by the command line or the environment. */
export interface StoreChoice {
  /** The app whose store to use. If set, it replaces `url` and `members`. */
  readonly app?: AppUrl;
  /** An address such as `etcd://127.0.0.1:2379`; `null` for members of an embedded store. */
  readonly url: string | null;
  /** The members of an embedded store with their addresses. */
  readonly members: Readonly<Record<string, string>>;
  /** The members' cluster name, if it is not the default. */
  readonly cluster?: string | undefined;
  /** The replication group, if `--group` was passed. */
  readonly group?: string | undefined;
  readonly secretFile: SecretFile;
}

/** The path of the secret, or several paths while it is rotated. */
export type SecretFile = string | readonly string[] | null;

export type StoreValues = ReturnType<typeof parseOptions<typeof STORE_OPTIONS>>['values'];

/** Determines the store to use. Options take precedence over the environment. @throws UsageError */
export function resolveStoreChoice(values: StoreValues, environment: NodeJS.ProcessEnv): StoreChoice {
  const { store, member = [] } = values;
  const secretFile = parseSecretFile(values);
  if (store !== undefined && member.length > 0)
    throw usageError('--store and --member name two stores; give one of them');
  const { QUORATE_STORE, QUORATE_MEMBERS = '' } = environment;
  const memberArgs = member.length > 0 ? member : QUORATE_MEMBERS.split(',').filter((text) => text !== '');
  if (store === undefined && memberArgs.length > 0) {
    if (member.length === 0) refuseSecondUrl('QUORATE_MEMBERS', environment);
    const members = Object.fromEntries(memberArgs.map((text) => parseMember(text)));
    return { url: null, members, cluster: resolveClusterName(values, environment), group: values.group, secretFile };
  }
  const url = store ?? QUORATE_STORE;
  const app = readAppUrl(environment);
  if (store === undefined && !url && app !== undefined)
    return {
      app,
      url: null,
      members: {},
      cluster: resolveClusterName(values, environment),
      group: values.group,
      secretFile,
    };
  if (url === undefined)
    throw usageError(
      'no store is given: set QUORATE_URL, or use --member ID=HOST:PORT for each member, or --store URL',
    );
  if (values.cluster !== undefined)
    throw usageError('--cluster works only with --member; for other engines, add ?prefix= to --store');
  if (values.group !== undefined) throw usageError('--group works only with --member');
  if (store === undefined) refuseSecondUrl('QUORATE_STORE', environment);
  return { url, members: {}, secretFile };
}

export function parseSecretFile({ 'secret-file': paths = [] }: Pick<StoreValues, 'secret-file'>): SecretFile {
  return paths.length > 1 ? paths : (paths[0] ?? null);
}

export function readAppUrl({ QUORATE_URL: url }: NodeJS.ProcessEnv): AppUrl | undefined {
  return url ? { name: 'QUORATE_URL', url } : undefined;
}

/** Refuses another variable that names an engine beside `QUORATE_URL`. @throws UsageError */
export function refuseSecondUrl(variable: string, environment: NodeJS.ProcessEnv): void {
  if (readAppUrl(environment) === undefined) return;
  throw usageError(`both QUORATE_URL and ${variable} are set; unset one of them`);
}

/** The options of `kv copy` and `jobs move`. */
export const MOVE_OPTIONS = { to: { type: 'string' }, unsafe: { type: 'boolean' } } as const;

/** The destination of a move, and whether its fencing tokens may be lower. */
export interface MoveTarget {
  readonly to: StoreChoice;
  readonly unsafe: boolean;
}

/** Parses `--to` and `--unsafe`. @throws UsageError */
export function parseMoveTarget({
  to,
  unsafe = false,
}: {
  readonly to?: string;
  readonly unsafe?: boolean;
}): MoveTarget {
  if (!to) throw usageError('--to must give the URL of the new engine, such as postgres://HOST/DATABASE');
  return { to: { app: { name: '--to', url: to }, url: null, members: {}, secretFile: null }, unsafe };
}

/** Returns the cluster name from `--cluster` or the environment, if any. @throws InvalidOptionError */
export function resolveClusterName(
  values: { readonly cluster?: string | undefined },
  { QUORATE_CLUSTER: name = '' }: NodeJS.ProcessEnv,
): string | undefined {
  if (values.cluster !== undefined) return checkNodeId('--cluster', values.cluster);
  return name === '' ? undefined : checkNodeId('QUORATE_CLUSTER', name);
}

/** Parses `ID=HOST:PORT`. @throws UsageError */
export function parseMember(text: string, option = '--member'): [id: string, address: string] {
  const separator = text.indexOf('=');
  if (separator > 0 && text.length > separator + 1) return [text.slice(0, separator), text.slice(separator + 1)];
  throw usageError(`${option} must be ID=HOST:PORT, such as a=10.0.0.1:4100, found ${quoteArg(text)}`);
}
