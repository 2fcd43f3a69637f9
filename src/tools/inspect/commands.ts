import type { Clock } from '../../core/clock.ts';
import { describeValue, InvalidOptionError, isQuorateError, OverloadedError, QuorateError } from '../../core/errors.ts';
import { isPlain } from '../../core/is-plain.ts';
import type { EventLog } from './events.ts';
import { truncate } from './kinds/engine-reader.ts';
import type { CommandArguments, PartArgument, PartCommand } from './part.ts';
import { toErrorFields, type NamedPart } from './parts.ts';
import { toJson, type Json } from './to-json.ts';

/** The audit record of a command, whatever its outcome. */
export interface CommandRecord {
  /** Who ran the command: the name of the token. */
  readonly who: string;
  readonly part: string;
  readonly command: string;
  readonly args: CommandArguments;
  /** When the command began, in ISO 8601. */
  readonly at: string;
  readonly tookMs: number;
  /**
   * How the command ended. `done`: it succeeded. `failed`: nothing was changed. `unknown`: the command may have taken
   * effect, so check before you repeat it.
   */
  readonly outcome: 'done' | 'failed' | 'unknown';
  /** The error that ended the command. */
  readonly error?: { readonly code: string; readonly message: string };
}

/** The limit on concurrent commands. Operators run them by hand, so more than this indicates a mistake. */
export const MAX_RUNNING = 16;

/** The most characters of an argument in an event, so that the outcome still fits in the message. */
const MAX_LOGGED_LENGTH = 80;

/** Runs operator commands as they arrive, and writes an audit record for each. */
export class Commands {
  readonly #clock: Clock;
  readonly #events: EventLog;
  readonly #onCommand: (record: CommandRecord) => void;
  readonly #shutdown = new AbortController();
  #running = 0;

  constructor(clock: Clock, events: EventLog, onCommand: (record: CommandRecord) => void) {
    this.#clock = clock;
    this.#events = events;
    this.#onCommand = onCommand;
  }

  /** Returns the record and the result. @throws QuorateError with code `unknown-command`; OverloadedError */
  async run(user: string, part: NamedPart, command: string, rawArgs: unknown): Promise<[CommandRecord, Json]> {
    const { commands } = part.require();
    const definition = Object.hasOwn(commands, command) ? commands[command] : undefined;
    if (definition === undefined) {
      const validNames = Object.keys(commands).join(', ') || 'none';
      throw new QuorateError('unknown-command', `${part.name} has no command ${command}; it has ${validNames}`);
    }
    const args = checkArguments(definition, rawArgs);
    if (this.#running >= MAX_RUNNING) throw new OverloadedError('the number of running commands', MAX_RUNNING);
    this.#running++;
    const at = new Date(this.#clock.wall()).toISOString();
    const startedAt = this.#clock.now();
    const { result, ...rest } = await execute(definition, args, this.#shutdown.signal);
    this.#running--;
    const tookMs = Math.round(this.#clock.now() - startedAt);
    const record: CommandRecord = { who: user, part: part.name, command, args, at, tookMs, ...rest };
    this.#audit(record);
    return [record, result];
  }

  #audit(record: CommandRecord): void {
    const { who, part, command, args, outcome, error } = record;
    const values = Object.entries(args).map(
      ([name, value]) => `${name}: ${truncate(String(value), MAX_LOGGED_LENGTH)}`,
    );
    const argsSuffix = values.length === 0 ? '' : ` (${values.join(', ')})`;
    const outcomeText = { done: 'done', failed: 'not done', unknown: 'perhaps done' }[outcome];
    const errorSuffix = error === undefined ? '' : `: ${error.message}`;
    this.#events.add(part, {
      name: 'command',
      message: `${who} ran the command ${command}${argsSuffix}: ${outcomeText}${errorSuffix}`,
    });
    this.#onCommand(record);
  }

  /** Aborts the running commands. */
  close(): void {
    this.#shutdown.abort(new QuorateError('closed', 'the inspection was closed', { outcome: 'unknown' }));
  }
}

type CommandResult = Pick<CommandRecord, 'outcome' | 'error'> & { readonly result: Json };

async function execute(command: PartCommand, args: CommandArguments, signal: AbortSignal): Promise<CommandResult> {
  try {
    return { outcome: 'done', result: toJson(await command.run(args, signal)) };
  } catch (error) {
    // An error from outside the library does not say whether the command took effect.
    const outcome = isQuorateError(error) ? error.outcome : 'unknown';
    return { outcome, error: toErrorFields(error), result: null };
  }
}

/** Validates a request body against the arguments that the command declares. @throws InvalidOptionError */
function checkArguments({ args = {} }: PartCommand, rawArgs: unknown): CommandArguments {
  if (typeof rawArgs !== 'object' || rawArgs === null || !isPlain(rawArgs)) {
    throw new InvalidOptionError('the body', rawArgs, 'a JSON object with the arguments by name; {} for none');
  }
  const values = rawArgs as Readonly<Record<string, unknown>>;
  for (const name of Object.keys(values)) {
    const validNames = Object.keys(args).join(', ') || 'none';
    if (!Object.hasOwn(args, name))
      throw new InvalidOptionError('an argument', name, `an argument of this command: ${validNames}`);
  }
  const checked = Object.entries(args).map(([name, argument]) => [name, checkArgument(name, argument, values[name])]);
  return Object.fromEntries(checked.filter(([, value]) => value !== undefined)) as CommandArguments;
}

/** The maximum length of a string argument, which is usually a name or an address. */
const MAX_ARGUMENT_LENGTH = 1024;

/** Validates one argument's type, range and choices. @throws InvalidOptionError */
function checkArgument(name: string, argument: PartArgument, value: unknown): string | number | boolean | undefined {
  const { type, description, optional = false, choices, min = -Infinity, max = Infinity } = argument;
  if (value === undefined && optional) return undefined;
  const refuse = (allowed: string): never => {
    throw new InvalidOptionError(name, value, allowed);
  };
  switch (type) {
    case 'text': {
      if (typeof value !== 'string' || value === '' || value.length > MAX_ARGUMENT_LENGTH)
        return refuse(`a text: ${description}`);
      const allowed = choices?.();
      if (allowed?.includes(value) === false) return refuse(`one of ${allowed.map(describeValue).join(', ')}`);
      return value;
    }
    case 'number':
      if (typeof value === 'number' && value >= min && value <= max) return value;
      return refuse(`a number${Number.isFinite(min) ? ` from ${min}` : ''}${Number.isFinite(max) ? ` to ${max}` : ''}`);
    case 'boolean':
      return typeof value === 'boolean' ? value : refuse('true or false');
  }
}
