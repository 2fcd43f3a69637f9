/** Parses the command line of `quorate stream`. */
import { MAX_PARTITIONS, MAX_RECORDS } from '../../../services/stream/engine.ts';
import type { From } from '../../../services/stream/log.ts';
import { parseFrom } from '../../inspect/stream-position.ts';
import { ENGINE_OPTIONS, resolveEngineLocation, type EngineLocation } from '../engines.ts';
import { parseNumberOption, parseOptions, quoteArg, usageError } from '../shell.ts';
import { parseVerb, type Grammar } from '../verbs.ts';

export const STREAM_OPTIONS = {
  ...ENGINE_OPTIONS,
  last: { type: 'string', short: 'n' },
  from: { type: 'string' },
  follow: { type: 'boolean', short: 'f' },
  partition: { type: 'string' },
  limit: { type: 'string' },
  drop: { type: 'boolean' },
  create: { type: 'boolean' },
} as const;

/** Which records `tail` prints. */
export interface TailAction {
  readonly type: 'tail';
  readonly stream: string;
  /** The start position, or the number of most recent records. */
  readonly from: From | number;
  readonly follow: boolean;
  readonly partition: number | undefined;
}

/** An operation on one consumer group. `mayBeNew` (`--create`) allows a group that does not exist yet. */
export type GroupAction = { readonly stream: string; readonly group: string; readonly mayBeNew: boolean } & (
  | { readonly type: 'show' | 'pause' | 'resume' | 'drop' }
  | { readonly type: 'seek'; readonly to: From }
  | { readonly type: 'dead'; readonly limit: number }
  | { readonly type: 'replay-dead'; readonly id: string | undefined }
  | { readonly type: 'skip' | 'retry'; readonly partition: number; readonly offset: number }
);

type Action =
  | { readonly type: 'list'; readonly stream: string | undefined }
  | { readonly type: 'groups'; readonly stream: string | undefined }
  | { readonly type: 'check'; readonly stream: string | undefined }
  | TailAction
  | { readonly type: 'trim'; readonly stream: string; readonly before: From }
  | GroupAction;

/** A parsed `quorate stream` command. `at` is the engine to connect to. */
export interface StreamCommand {
  readonly json: boolean;
  readonly at: EngineLocation;
  readonly action: Action;
}

type Values = ReturnType<typeof parseOptions<typeof STREAM_OPTIONS>>['values'];
type Verb =
  | 'list'
  | 'tail'
  | 'groups'
  | 'seek'
  | 'pause'
  | 'resume'
  | 'dead'
  | 'trim'
  | 'check'
  | 'skip'
  | 'retry'
  | 'replay-dead';

/**
 * `verbs` gives each subcommand's operands: a description for errors, and the minimum and maximum count.
 * `verbsByOption` lists the subcommands that accept each option. PLACE is a position or time in the stream.
 */
const GRAMMAR: Grammar<Verb> = {
  command: 'stream',
  verbs: {
    list: ['one STREAM at most', 0, 1],
    tail: ['STREAM', 1, 1],
    groups: ['STREAM and GROUP at most', 0, 2],
    seek: ['STREAM, GROUP and PLACE', 3, 3],
    pause: ['STREAM and GROUP', 2, 2],
    resume: ['STREAM and GROUP', 2, 2],
    dead: ['STREAM and GROUP', 2, 2],
    trim: ['STREAM and PLACE', 2, 2],
    check: ['one STREAM at most', 0, 1],
    skip: ['STREAM, GROUP, PARTITION and OFFSET', 4, 4],
    retry: ['STREAM, GROUP, PARTITION and OFFSET', 4, 4],
    'replay-dead': ['STREAM, GROUP and one ID at most', 2, 3],
  },
  troubleshooting: ['check', 'skip', 'replay-dead', 'retry'],
  verbsByOption: {
    ...{ last: ['tail'], from: ['tail'], follow: ['tail'], partition: ['tail'] },
    ...{ limit: ['dead'], drop: ['dead'], create: ['seek', 'pause'] },
  },
};

/** Parses the arguments after `stream`. Returns `null` for `--help`. @throws UsageError, InvalidOptionError */
export function parseStreamCommand(args: readonly string[], environment: NodeJS.ProcessEnv): StreamCommand | null {
  const parsed = parseOptions(args, STREAM_OPTIONS);
  const { values } = parsed;
  if (values.help === true) return null;
  const action = parseAction(...parseVerb(GRAMMAR, parsed), values);
  return { json: values.json ?? false, at: resolveEngineLocation(values, environment), action };
}

function parseAction(type: Verb, [stream, group, operand, offset]: readonly string[], values: Values): Action {
  const names = { stream: stream!, group: group!, mayBeNew: values.create ?? false };
  switch (type) {
    case 'list':
    case 'check':
      return { type, stream };
    case 'groups':
      return group === undefined ? { type, stream } : { type: 'show', ...names };
    case 'tail': {
      const { last, from, follow = false, partition } = values;
      if (last !== undefined && from !== undefined)
        throw usageError('--last and --from both say where to begin; give one');
      return {
        ...{ type, stream: stream!, follow },
        from: from === undefined ? parseCount('--last', last ?? '10', MAX_RECORDS) : parseFrom('--from', from),
        partition: partition === undefined ? undefined : parseCount('--partition', partition, MAX_PARTITIONS - 1),
      };
    }
    case 'trim':
      return { type, stream: stream!, before: parseFrom('PLACE', group!) };
    case 'seek':
      return { type, ...names, to: parseFrom('PLACE', operand!) };
    case 'replay-dead':
      return { type, ...names, id: operand };
    case 'skip':
    case 'retry':
      return {
        type,
        ...names,
        partition: parseCount('PARTITION', operand!, MAX_PARTITIONS - 1),
        offset: parseCount('OFFSET', offset!, Number.MAX_SAFE_INTEGER),
      };
    case 'dead':
      if (values.drop !== true)
        return { type, ...names, limit: parseCount('--limit', values.limit ?? '100', MAX_RECORDS, 1) };
      if (values.limit !== undefined) throw usageError('--drop deletes all dead letters; leave out --limit');
      return { type: 'drop', ...names };
    default:
      return { type, ...names };
  }
}

function parseCount(option: string, text: string, max: number, min = 0): number {
  const count = parseNumberOption(option, text, max, min);
  if (Number.isInteger(count)) return count;
  throw usageError(`${option} must be a whole number, found ${quoteArg(text)}`);
}
