/** Parses the command line of `quorate jobs`. */
import type { JobOptions } from '../../../services/jobs/draft.ts';
import type { JobState } from '../../../services/jobs/engine.ts';
import { LISTED_STATES, type JobChange } from '../../../services/jobs/operate.ts';
import { MAX_MS } from '../../../services/jobs/rules.ts';
import { ENGINE_OPTIONS, resolveEngineLocation, type EngineLocation } from '../engines.ts';
import { parseNumberOption, parseOptions, quoteArg, usageError } from '../shell.ts';
import { MOVE_OPTIONS, parseMoveTarget, type MoveTarget } from '../store/choice.ts';
import { parseVerb, operandsError, type Grammar } from '../verbs.ts';

export const JOBS_OPTIONS = {
  ...ENGINE_OPTIONS,
  ...MOVE_OPTIONS,
  state: { type: 'string' },
  limit: { type: 'string' },
  id: { type: 'string' },
  key: { type: 'string' },
  priority: { type: 'string' },
  delay: { type: 'string' },
  create: { type: 'boolean' },
  all: { type: 'boolean' },
} as const;

/** An operation on a single queue. */
export type QueueAction =
  | {
      readonly type: 'list';
      readonly states: readonly JobState[];
      readonly limit: number;
      readonly key: string | undefined;
    }
  | { readonly type: 'clear'; readonly state: JobState }
  | { readonly type: 'unschedule'; readonly name: string }
  | { readonly type: 'show'; readonly id: string }
  | { readonly type: 'add'; readonly input: unknown; readonly options: JobOptions }
  | { readonly type: 'pause' | 'resume' | 'retry-all' | 'run-now-all' }
  | { readonly type: JobChange; readonly ids: readonly string[] };

/** The read-only subcommands that apply to one queue or to all. */
type Overview = 'queues' | 'check' | 'schedules';

/**
 * A parsed `quorate jobs` command. `at` is the engine to connect to, and `mayBeNew` (`--create`) allows a queue that
 * does not exist yet.
 */
export type JobsCommand = { readonly json: boolean; readonly at: EngineLocation } & (
  | { readonly type: Overview; readonly queue: string | undefined }
  | ({ readonly type: 'move'; readonly queue: string | undefined } & MoveTarget)
  | { readonly type: 'queue'; readonly queue: string; readonly mayBeNew: boolean; readonly action: QueueAction }
);

type Values = ReturnType<typeof parseOptions<typeof JOBS_OPTIONS>>['values'];

type Verb = Overview | 'move' | Exclude<QueueAction['type'], 'retry-all' | 'run-now-all'>;

/**
 * `verbs` gives each subcommand's operands: a description for errors, and the minimum and maximum count.
 * `verbsByOption` lists the subcommands that accept each option.
 */
const GRAMMAR: Grammar<Verb> = {
  command: 'jobs',
  verbs: {
    queues: ['one QUEUE at most', 0, 1],
    list: ['QUEUE', 1, 1],
    show: ['QUEUE and ID', 2, 2],
    add: ['QUEUE and the input as JSON', 1, 2],
    pause: ['QUEUE', 1, 1],
    resume: ['QUEUE', 1, 1],
    retry: ['QUEUE, and either ids or --all', 1, Infinity],
    remove: ['QUEUE and ids', 2, Infinity],
    'run-now': ['QUEUE and ids, or QUEUE and --all', 1, Infinity],
    cancel: ['QUEUE and ids', 2, Infinity],
    clear: ['QUEUE and --state, such as --state waiting', 1, 1],
    schedules: ['one QUEUE at most', 0, 1],
    unschedule: ['QUEUE and NAME', 2, 2],
    check: ['one QUEUE at most', 0, 1],
    move: ['one QUEUE at most', 0, 1],
  },
  verbsByOption: {
    to: ['move'],
    unsafe: ['move'],
    state: ['list', 'clear'],
    limit: ['list'],
    all: ['retry', 'run-now'],
    create: ['add', 'pause'],
    id: ['add'],
    key: ['add', 'list'],
    priority: ['add'],
    delay: ['add'],
  },
};

/** Parses the arguments after `jobs`. Returns `null` for `--help`. @throws UsageError */
export function parseJobsCommand(args: readonly string[], environment: NodeJS.ProcessEnv): JobsCommand | null {
  const parsed = parseOptions(args, JOBS_OPTIONS);
  const { values } = parsed;
  if (values.help === true) return null;
  const [verb, operands] = parseVerb(GRAMMAR, parsed);
  const [queue, ...rest] = operands;
  const takesAll = verb === 'retry' || verb === 'run-now';
  if (takesAll && rest.length > 0 === (values.all === true)) throw operandsError(GRAMMAR, verb, operands);
  if (verb === 'clear' && values.state === undefined) throw operandsError(GRAMMAR, verb, operands);
  const common = { json: values.json ?? false, at: resolveEngineLocation(values, environment) };
  if (verb === 'queues' || verb === 'check' || verb === 'schedules') return { ...common, type: verb, queue };
  if (verb === 'move') return { ...common, type: verb, queue, ...parseMoveTarget(values) };
  const action = parseAction(verb, rest, values);
  return { ...common, type: 'queue', queue: queue!, mayBeNew: values.create ?? false, action };
}

function parseAction(type: Exclude<Verb, Overview | 'move'>, rest: readonly string[], values: Values): QueueAction {
  switch (type) {
    case 'list': {
      const states = values.state === undefined ? LISTED_STATES : [parseState(values.state)];
      const limit = Math.floor(parseNumberOption('--limit', values.limit ?? '100', 1_000_000, 1));
      return { type, states, limit, key: values.key };
    }
    case 'clear':
      return { type, state: parseState(values.state!) };
    case 'unschedule':
      return { type, name: rest[0]! };
    case 'show':
      return { type, id: rest[0]! };
    case 'add': {
      const priority = parseNumberOption('--priority', values.priority ?? '0', 1000, -1000);
      const delayMs = 1000 * parseNumberOption('--delay', values.delay ?? '0', MAX_MS / 1000);
      return { type, input: parseInput(rest[0]), options: { id: values.id, key: values.key, priority, delayMs } };
    }
    case 'pause':
    case 'resume':
      return { type };
    case 'retry':
    case 'run-now':
      return values.all === true ? { type: `${type}-all` } : { type, ids: rest };
    default:
      return { type, ids: rest };
  }
}

function parseState(text: string): JobState {
  const state = LISTED_STATES.find((known) => known === text);
  if (state === undefined)
    throw usageError(`--state must be one of ${LISTED_STATES.join(', ')}, found ${quoteArg(text)}`);
  return state;
}

function parseInput(text: string | undefined): unknown {
  try {
    return text === undefined ? undefined : JSON.parse(text);
  } catch {
    throw usageError(
      `the input must be JSON, such as '{"to":"ann"}' or '"a string"', found ${quoteArg(text!.slice(0, 100))}`,
    );
  }
}
