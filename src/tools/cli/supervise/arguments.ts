import type { VersionSource } from '../../supervisor/agent/source.ts';
import { parseOptions, quoteArg, usageError } from '../shell.ts';

/** The options of `quorate supervise` and `quorate deploy`. */
export const SUPERVISE_OPTIONS = {
  config: { type: 'string' },
  url: { type: 'string' },
  sha256: { type: 'string' },
  json: { type: 'boolean' },
  help: { type: 'boolean', short: 'h' },
} as const;

/** A parsed `supervise` or `deploy` command. */
export type SuperviseCommand = { readonly json: boolean } & (
  | { readonly type: 'help' }
  | { readonly type: 'supervise'; readonly config: string }
  | { readonly type: 'status' | 'abort'; readonly config: string }
  | { readonly type: 'plan'; readonly config: string; readonly file: string }
  | { readonly type: 'deploy'; readonly config: string; readonly version: string; readonly source?: VersionSource }
);

const DEFAULT_CONFIG = 'supervisor.json';

export function isSuperviseCommand([noun = '']: readonly string[]): boolean {
  return noun === 'supervise' || noun === 'deploy';
}

/** Parses the command lines that begin with `supervise` and `deploy`. @throws UsageError */
export function parseSuperviseCommand(args: readonly string[]): SuperviseCommand {
  const { values, positionals } = parseOptions(args, SUPERVISE_OPTIONS);
  const command = buildCommand(values, positionals);
  const { url, sha256 } = values;
  if (command.type === 'help' || (url === undefined && sha256 === undefined)) return command;
  if (command.type !== 'deploy') throw usageError('--url and --sha256 are only for deploy VERSION');
  if (url === undefined || sha256 === undefined) throw usageError('give both --url and --sha256');
  return { ...command, source: { url, sha256 } };
}

function buildCommand(
  values: { readonly config?: string; readonly json?: boolean; readonly help?: boolean },
  positionals: readonly string[],
): SuperviseCommand {
  const json = values.json ?? false;
  if (values.help === true) return { type: 'help', json };
  const [noun, operand, ...others] = positionals;
  const config = values.config ?? DEFAULT_CONFIG;
  const isPlan = noun === 'deploy' && operand === 'plan';
  const rest = isPlan ? others.slice(1) : others;
  if (rest.length > 0)
    throw usageError(`${noun} takes one argument, found ${[operand!, ...rest].map(quoteArg).join(' ')}`);
  if (noun === 'supervise') {
    if (operand !== undefined && values.config !== undefined)
      throw usageError('supervise takes one CONFIG, and --config names another one');
    return { type: 'supervise', json, config: operand ?? config };
  }
  if (operand === undefined) throw usageError('deploy needs a VERSION, or status, or abort');
  if (isPlan) {
    const [file] = others;
    if (file === undefined) throw usageError('deploy plan needs a FILE');
    return { type: 'plan', json, config, file };
  }
  if (operand === 'status' || operand === 'abort') return { type: operand, json, config };
  return { type: 'deploy', json, config, version: operand };
}
