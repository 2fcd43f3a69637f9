import { checkNodeId } from '../../../base/core/node-id.js';
import { journalKeysOf, KEY_OPTIONS, type JournalKeys } from '../journal-keys.js';
import { numberOf, parseOptions, shown, wrong } from '../shell.js';

/** What all commands that use a store take. */
const STORE_OPTIONS = {
  store: { type: 'string' },
  member: { type: 'string', multiple: true },
  cluster: { type: 'string' },
  'secret-file': { type: 'string' },
  json: { type: 'boolean' },
  help: { type: 'boolean', short: 'h' },
} as const;

/** The options of `quorate cluster start`. */
export const START_OPTIONS = {
  ...STORE_OPTIONS,
  id: { type: 'string' },
  directory: { type: 'string' },
  ...KEY_OPTIONS,
  listen: { type: 'string' },
  join: { type: 'boolean' },
  'etcd-port': { type: 'string' },
} as const;

/** The options of commands that run another one under a lock. */
export const LOCK_OPTIONS = {
  ...STORE_OPTIONS,
  ttl: { type: 'string' },
  wait: { type: 'string' },
  grace: { type: 'string' },
  unsafe: { type: 'boolean' },
} as const;

/** Where the store is, as the call or the environment says. */
export interface StoreChoice {
  /** An address such as `etcd://127.0.0.1:2379`; `null` for members of an embedded store. */
  readonly url: string | null;
  /** The members of an embedded store with their addresses. */
  readonly members: Readonly<Record<string, string>>;
  /** The name of their cluster, where it is not the usual one. */
  readonly cluster?: string | undefined;
  readonly secretFile: string | null;
}

/** What was asked for. */
export type StoreCommand = { readonly json: boolean } & (
  | { readonly type: 'help'; readonly topic: string }
  | {
      readonly type: 'start';
      readonly store: StoreChoice;
      readonly id: string;
      readonly directory: string;
      readonly keys: JournalKeys | null;
      readonly listen: string | null;
      readonly join: boolean;
      readonly etcdPort: number | null;
    }
  | { readonly type: 'status'; readonly store: StoreChoice }
  | {
      readonly type: 'get' | 'put' | 'delete' | 'list' | 'watch';
      readonly store: StoreChoice;
      readonly key: string;
      readonly value: string;
    }
  | {
      readonly type: 'lock' | 'elect';
      readonly store: StoreChoice;
      readonly name: string;
      readonly command: readonly string[];
      readonly ttlMs: number;
      /** How long to wait for the lock; `Infinity` without a limit. */
      readonly waitMs: number;
      /** How long the command has to end after SIGTERM. */
      readonly graceMs: number;
      /** Whether an engine without fencing tokens will do. */
      readonly unsafe: boolean;
    }
);

/** Whether a command line is for a store, and not for a journal. */
export function isStoreCommand([noun = '']: readonly string[]): boolean {
  return ['cluster', 'kv', 'lock', 'elect'].includes(noun);
}

/** Understands the command lines that begin with `cluster`, `kv`, `lock` and `elect`. @throws UsageError */
export function parseStoreCommand(args: readonly string[], environment: NodeJS.ProcessEnv): StoreCommand {
  const [noun, ...others] = args;
  if (noun === 'cluster') return clusterCommand(others, environment);
  if (noun === 'kv') return keyCommand(others, environment);
  return lockCommand(noun as 'lock' | 'elect', others, environment);
}

function clusterCommand(args: readonly string[], environment: NodeJS.ProcessEnv): StoreCommand {
  const { values, positionals } = parseOptions(args, START_OPTIONS);
  const json = values.json ?? false;
  if (values.help === true) return { type: 'help', topic: 'cluster', json };
  const [verb, ...rest] = positionals;
  if (rest.length > 0) throw wrong(`cluster ${verb} takes options only, found ${rest.map(shown).join(' ')}`);
  if (verb !== 'start' && verb !== 'status')
    throw wrong(`cluster needs start or status, found ${verb === undefined ? 'nothing' : shown(verb)}`);
  const store = storeChoice(values, environment);
  if (verb === 'status' && store.url !== null) {
    const remedy = 'name them with --member ID=HOST:PORT, or ask the tools of the other engine';
    throw wrong(`cluster status is for members that quorate runs, not for --store or QUORATE_STORE: ${remedy}`);
  }
  if (verb === 'status') return { type: 'status', json, store };
  const keys = journalKeysOf(values);
  const { id, directory, listen = null, join = false, 'etcd-port': port } = values;
  if (id === undefined) throw wrong('--id must name this member');
  if (directory === undefined) throw wrong('--directory must say where this member keeps its journal');
  if (store.url !== null) throw wrong('a cluster is started with --member for each member, not with --store');
  if (!Object.hasOwn(store.members, id))
    throw wrong(`--member must name this member too, such as --member ${id}=10.0.0.1:4100`);
  const etcdPort = port === undefined ? null : numberOf('--etcd-port', port, 65_535);
  return { type: 'start', json, store, id, directory, keys, listen, join, etcdPort };
}

/** Stands before a negative number, so that it is not taken for an option. No argument of a process has it. */
const MARK = '\0';

function keyCommand(args: readonly string[], environment: NodeJS.ProcessEnv): StoreCommand {
  const isOperand = (at: number): boolean => !/^--(store|member|cluster|secret-file)$/.test(args[at - 1] ?? '');
  const marked = args.map((arg, at) => (/^-\.?\d/.test(arg) && isOperand(at) ? MARK + arg : arg));
  const { values, positionals } = parseOptions(marked, STORE_OPTIONS);
  const json = values.json ?? false;
  if (values.help === true) return { type: 'help', topic: 'kv', json };
  const [verb, key, value, ...rest] = positionals.map((arg) => arg.replace(MARK, ''));
  if (verb !== 'get' && verb !== 'put' && verb !== 'delete' && verb !== 'list' && verb !== 'watch') {
    throw wrong(`kv needs get, put, delete, list or watch, found ${verb === undefined ? 'nothing' : shown(verb)}`);
  }
  const isPrefix = verb === 'list' || verb === 'watch';
  if (key === undefined && !isPrefix) throw wrong(`kv ${verb} needs a key`);
  if ((verb === 'put') !== (value !== undefined) || rest.length > 0) {
    throw wrong(`kv ${verb} takes ${verb === 'put' ? 'a key and a value' : 'one key'}`);
  }
  return { type: verb, json, store: storeChoice(values, environment), key: key ?? '', value: value ?? '' };
}

function lockCommand(type: 'lock' | 'elect', args: readonly string[], environment: NodeJS.ProcessEnv): StoreCommand {
  const end = args.indexOf('--');
  const [own, command] = end < 0 ? [args, []] : [args.slice(0, end), args.slice(end + 1)];
  const { values, positionals } = parseOptions(own, LOCK_OPTIONS);
  const json = values.json ?? false;
  if (values.help === true) return { type: 'help', topic: type, json };
  const [name, ...rest] = positionals;
  if (name === undefined) throw wrong(`${type} needs a name`);
  if (rest.length > 0) throw wrong(`${type} takes one name; put -- before the command`);
  if (command.length === 0) throw wrong(`${type} needs a command, such as: quorate ${type} ${shown(name)} -- ./job.sh`);
  const ttlMs = 1000 * numberOf('--ttl', values.ttl ?? '15', 86_400, 1);
  const waitMs = values.wait === undefined ? Infinity : 1000 * numberOf('--wait', values.wait, 86_400);
  const graceMs = 1000 * numberOf('--grace', values.grace ?? '5', 86_400);
  const store = storeChoice(values, environment);
  return { type, json, store, name, command, ttlMs, waitMs, graceMs, unsafe: values.unsafe ?? false };
}

type StoreValues = ReturnType<typeof parseOptions<typeof STORE_OPTIONS>>['values'];

/** Options come before the environment. */
function storeChoice(values: StoreValues, environment: NodeJS.ProcessEnv): StoreChoice {
  const { store, member = [] } = values;
  const secretFile = values['secret-file'] ?? null;
  if (store !== undefined && member.length > 0) throw wrong('--store and --member name two stores; give one of them');
  const { QUORATE_STORE, QUORATE_MEMBERS = '' } = environment;
  const texts = member.length > 0 ? member : QUORATE_MEMBERS.split(',').filter((text) => text !== '');
  if (store === undefined && texts.length > 0) {
    const members = Object.fromEntries(texts.map((text) => memberOf(text)));
    return { url: null, members, cluster: clusterOf(values, environment), secretFile };
  }
  const url = store ?? QUORATE_STORE;
  if (url === undefined) throw wrong('no store is given: use --member ID=HOST:PORT for each member, or --store URL');
  if (values.cluster !== undefined)
    throw wrong('--cluster belongs to --member; other engines take ?prefix= in --store');
  return { url, members: {}, secretFile };
}

/** The name of the cluster that a call or the environment gives, if one does. @throws InvalidOptionError */
export function clusterOf(
  values: { readonly cluster?: string | undefined },
  { QUORATE_CLUSTER: name = '' }: NodeJS.ProcessEnv,
): string | undefined {
  if (values.cluster !== undefined) return checkNodeId('--cluster', values.cluster);
  return name === '' ? undefined : checkNodeId('QUORATE_CLUSTER', name);
}

/** A member with its address, as `--member` gives it. @throws UsageError */
export function memberOf(text: string, option = '--member'): [id: string, address: string] {
  const at = text.indexOf('=');
  if (at > 0 && text.length > at + 1) return [text.slice(0, at), text.slice(at + 1)];
  throw wrong(`${option} must be ID=HOST:PORT, such as a=10.0.0.1:4100, found ${shown(text)}`);
}
