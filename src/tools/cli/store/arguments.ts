import { parseNumberOption, parseOptions, quoteArg, usageError } from '../shell.ts';
import {
  MOVE_OPTIONS,
  parseMoveTarget,
  STORE_OPTIONS,
  resolveStoreChoice,
  type MoveTarget,
  type StoreChoice,
} from './choice.ts';
import { parseClusterCommand, type OperateCommand, type StartCommand } from './cluster-arguments.ts';

/** The options of `lock` and `elect`. */
export const LOCK_OPTIONS = {
  ...STORE_OPTIONS,
  ttl: { type: 'string' },
  wait: { type: 'string' },
  grace: { type: 'string' },
  unsafe: { type: 'boolean' },
} as const;

/** A parsed `cluster`, `kv`, `lock` or `elect` command. */
export type StoreCommand = { readonly json: boolean } & (
  | { readonly type: 'help'; readonly topic: string }
  | StartCommand
  | OperateCommand
  | ({ readonly type: 'copy'; readonly store: StoreChoice } & MoveTarget)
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
      /** How long the command has to exit after SIGTERM. */
      readonly graceMs: number;
      /** Whether to accept an engine without fencing tokens. */
      readonly unsafe: boolean;
    }
);

/** Whether the command is one that {@link parseStoreCommand} handles. */
export function isStoreCommand([noun = '']: readonly string[]): boolean {
  return ['cluster', 'kv', 'lock', 'elect'].includes(noun);
}

/** Parses the command lines that begin with `cluster`, `kv`, `lock` and `elect`. @throws UsageError */
export function parseStoreCommand(args: readonly string[], environment: NodeJS.ProcessEnv): StoreCommand {
  const [noun, ...others] = args;
  if (noun === 'cluster') return parseClusterCommand(others, environment) ?? { type: 'help', topic: noun, json: false };
  if (noun === 'kv') return parseKeyCommand(others, environment);
  return parseLockCommand(noun as 'lock' | 'elect', others, environment);
}

/** Prepended to a negative number, so that it is not parsed as an option. Real arguments cannot contain NUL. */
const ESCAPE = '\0';

function parseKeyCommand(args: readonly string[], environment: NodeJS.ProcessEnv): StoreCommand {
  const isOperand = (index: number): boolean => !/^--(store|member|cluster|secret-file)$/.test(args[index - 1] ?? '');
  const escapedArgs = args.map((arg, index) => (/^-\.?\d/.test(arg) && isOperand(index) ? ESCAPE + arg : arg));
  const { values, positionals } = parseOptions(escapedArgs, { ...STORE_OPTIONS, ...MOVE_OPTIONS });
  const json = values.json ?? false;
  if (values.help === true) return { type: 'help', topic: 'kv', json };
  const [verb, key, value, ...rest] = positionals.map((arg) => arg.replace(ESCAPE, ''));
  if (verb === 'copy') {
    if (key !== undefined) throw usageError('kv copy copies all keys, and takes only options, such as --to URL');
    return { type: verb, json, store: resolveStoreChoice(values, environment), ...parseMoveTarget(values) };
  }
  if ((values.to ?? values.unsafe) !== undefined) throw usageError('--to and --unsafe are only for kv copy');
  if (verb !== 'get' && verb !== 'put' && verb !== 'delete' && verb !== 'list' && verb !== 'watch') {
    throw usageError(
      `kv needs get, put, delete, list, watch or copy, found ${verb === undefined ? 'nothing' : quoteArg(verb)}`,
    );
  }
  const isPrefix = verb === 'list' || verb === 'watch';
  if (key === undefined && !isPrefix) throw usageError(`kv ${verb} needs a key`);
  if ((verb === 'put') !== (value !== undefined) || rest.length > 0) {
    throw usageError(`kv ${verb} takes ${verb === 'put' ? 'a key and a value' : 'one key'}`);
  }
  return { type: verb, json, store: resolveStoreChoice(values, environment), key: key ?? '', value: value ?? '' };
}

function parseLockCommand(
  type: 'lock' | 'elect',
  args: readonly string[],
  environment: NodeJS.ProcessEnv,
): StoreCommand {
  const end = args.indexOf('--');
  const [lockArgs, command] = end < 0 ? [args, []] : [args.slice(0, end), args.slice(end + 1)];
  const { values, positionals } = parseOptions(lockArgs, LOCK_OPTIONS);
  const json = values.json ?? false;
  if (values.help === true) return { type: 'help', topic: type, json };
  const [name, ...rest] = positionals;
  if (name === undefined) throw usageError(`${type} needs a name`);
  if (rest.length > 0) throw usageError(`${type} takes one name; put -- before the command`);
  if (command.length === 0)
    throw usageError(`${type} needs a command, such as: quorate ${type} ${quoteArg(name)} -- ./job.sh`);
  const ttlMs = 1000 * parseNumberOption('--ttl', values.ttl ?? '15', 86_400, 1);
  const waitMs = values.wait === undefined ? Infinity : 1000 * parseNumberOption('--wait', values.wait, 86_400);
  const graceMs = 1000 * parseNumberOption('--grace', values.grace ?? '5', 86_400);
  const store = resolveStoreChoice(values, environment);
  return { type, json, store, name, command, ttlMs, waitMs, graceMs, unsafe: values.unsafe ?? false };
}
