import { isIP } from 'node:net';
import { parseJournalKeys, KEY_OPTIONS, type JournalKeys } from './journal-keys.ts';
import { parseNumberOption, parseOptions, quoteArg, usageError } from './shell.ts';
import { readAppUrl, type AppUrl } from './store/choice.ts';

/** A parsed `help`, `--version` or `journal` command. */
export type Command =
  | { readonly type: 'help'; readonly topic: string | undefined; readonly json: boolean }
  | { readonly type: 'version'; readonly json: boolean }
  | { readonly type: 'check'; readonly directory: string; readonly json: boolean }
  | BackupCommand
  | RestoreCommand;

/** The parsed arguments of `journal backup`. */
interface BackupCommand {
  readonly type: 'backup';
  readonly directory: string;
  readonly target: string;
  readonly json: boolean;
  readonly acceptTruncated: boolean;
  /** With `--every`: the interval, how many backups to keep, and the keys for test restores. */
  readonly schedule: { readonly everyMs: number; readonly keep: number; readonly keys: JournalKeys | null } | null;
}

/** The parsed arguments of `journal restore`. */
export interface RestoreCommand {
  readonly type: 'restore';
  readonly backup: string;
  readonly target: string;
  readonly cluster: string;
  /** The keys of an encrypted backup. The new journals are encrypted with the first key. */
  readonly keys: JournalKeys | null;
  readonly members: Readonly<Record<string, string | null>>;
  /** If set, the members come from this URL instead of `members`. */
  readonly app?: AppUrl;
  readonly json: boolean;
}

const OPTIONS = {
  'as-new-cluster': { type: 'string' },
  member: { type: 'string', multiple: true },
  ...KEY_OPTIONS,
  'accept-truncated': { type: 'boolean' },
  every: { type: 'string' },
  keep: { type: 'string' },
  json: { type: 'boolean' },
  help: { type: 'boolean', short: 'h' },
  version: { type: 'boolean' },
} as const;

type Values = ReturnType<typeof parseOptions<typeof OPTIONS>>['values'];

/** Parses a command line. @throws UsageError */
export function parseCommand(args: readonly string[], environment: NodeJS.ProcessEnv = {}): Command {
  const { values, positionals } = parseOptions(args, OPTIONS);
  const json = values.json ?? false;
  const [noun, verb, ...paths] = positionals;
  if (values.help === true) return { type: 'help', topic: noun, json };
  if (noun === 'help') return { type: 'help', topic: verb, json };
  if (values.version === true) return { type: 'version', json };
  if (noun !== 'journal')
    throw usageError(noun === undefined ? 'no command is given' : `there is no command ${quoteArg(noun)}`);
  if (verb !== 'restore' && (values['as-new-cluster'] ?? values.member) !== undefined) {
    throw usageError('--as-new-cluster and --member are only for journal restore');
  }
  if (verb !== 'restore' && verb !== 'backup' && parseJournalKeys(values) !== null) {
    throw usageError('--key-file is only for journal restore and journal backup');
  }
  if (verb !== 'backup' && (values.every ?? values.keep) !== undefined) {
    throw usageError('--every and --keep are only for journal backup');
  }
  const acceptTruncated = values['accept-truncated'] ?? false;
  if (acceptTruncated && (verb !== 'backup' || values.every !== undefined)) {
    throw usageError('--accept-truncated is only for journal backup without --every');
  }
  switch (verb) {
    case 'check': {
      const [directory] = expectPaths(paths, 'DIRECTORY');
      return { type: 'check', directory, json };
    }
    case 'backup': {
      const [directory, target] = expectPaths(paths, 'DIRECTORY', 'TARGET');
      return { type: 'backup', directory, target, json, acceptTruncated, schedule: parseBackupSchedule(values) };
    }
    case 'restore': {
      const [backup, target] = expectPaths(paths, 'BACKUP', 'TARGET');
      return { type: 'restore', backup, target, json, ...parseNewCluster(values, environment) };
    }
    default:
      throw usageError(
        verb === undefined ? 'journal needs a command' : `there is no command journal ${quoteArg(verb)}`,
      );
  }
}

function parseBackupSchedule(values: Values): BackupCommand['schedule'] {
  const { every, keep } = values;
  const keys = parseJournalKeys(values);
  if (every !== undefined) {
    const everyMs = 1000 * parseNumberOption('--every', every, 1e8, 1);
    return { everyMs, keep: parseNumberOption('--keep', keep ?? '7', 1e6, 1), keys };
  }
  if (keep === undefined && keys === null) return null;
  throw usageError('--keep and --key-file of backup need --every');
}

function expectPaths<N extends string[]>(paths: readonly string[], ...names: N): { [K in keyof N]: string } {
  if (paths.length === names.length && !paths.includes('')) return paths as unknown as { [K in keyof N]: string };
  throw usageError(`${names.join(' and ')} must be given, found ${paths.map(quoteArg).join(' ') || 'nothing'}`);
}

function parseNewCluster(
  values: Values,
  environment: NodeJS.ProcessEnv,
): Pick<RestoreCommand, 'app' | 'cluster' | 'members' | 'keys'> {
  const { 'as-new-cluster': cluster, member = [] } = values;
  if (cluster === undefined) {
    const reason = 'a member that is reset to a backup would forget its votes and the writes that it acknowledged';
    throw usageError(`--as-new-cluster must name a new cluster: ${reason}`);
  }
  const app = readAppUrl(environment);
  if (member.length === 0 && app !== undefined) return { cluster, keys: parseJournalKeys(values), members: {}, app };
  if (member.length === 0) throw usageError('--member must name at least one member of the new cluster');
  const members = member.map((text): [string, string | null] => {
    const separator = text.indexOf('=');
    return separator < 0 ? [text, null] : [text.slice(0, separator), text.slice(separator + 1)];
  });
  if (new Set(members.map(([id]) => id)).size < members.length) throw usageError('--member names one member twice');
  for (const [id, address] of members) {
    if (address === null || isDialable(address)) continue;
    throw usageError(`--member ${id}=${address} needs an address with a port, such as ${id}=10.0.0.1:4101`);
  }
  return { cluster, keys: parseJournalKeys(values), members: Object.fromEntries(members) };
}

/** Returns `false` for an address that no transport can dial: a host with a missing or invalid port. */
function isDialable(address: string): boolean {
  if (address === '' || address === 'localhost' || isIP(address.replace(/^\[|\]$/g, '')) !== 0) return false;
  const port = /^(?:\[.*\]|[\w.-]+):(\d*)$/.exec(address)?.[1];
  return port === undefined || (Number(port) >= 1 && Number(port) <= 65_535);
}

/**
 * Returns warnings for addresses without a port. They are not errors, since a custom transport may use any address
 * format.
 */
export function restoreWarnings({ members }: RestoreCommand): string[] {
  const withoutPort = Object.entries(members).filter(([, address]) => address !== null && /^[\w.-]+$/.test(address));
  return withoutPort.map(
    ([id, address]) =>
      `--member ${id}=${address} names no port, which TCP, UDP and WebSocket need: if ${id} is reached by one of them, ` +
      `restore again with ${id}=${address}:PORT`,
  );
}
