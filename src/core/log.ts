/** Adapts the user's logger (pino, winston, `console` or a function) to the `Log` function that the library calls. */
import { InvalidOptionError } from './errors.ts';
import { isError } from './reason.ts';

/** The severity of a line in a {@link Log}, from lowest to highest. */
export type LogLevel = 'trace' | 'debug' | 'info' | 'warn' | 'error' | 'fatal';

/**
 * Writes a line to the log of the program.
 *
 * @param event - a fixed string that says what happened, such as `leader changed`
 * @param fields - the details, as plain data; an `Error` is in the field `error`
 */
export type Log = (level: LogLevel, event: string, fields?: Readonly<Record<string, unknown>>) => void;

/**
 * What the option `log` takes: a pino or winston logger, `console`, another object with such methods, or a {@link Log}.
 */
export type Logger = Log | Readonly<Record<'warn' | 'error', (...values: never[]) => unknown>>;

type Fields = Readonly<Record<string, unknown>>;
type Methods = Partial<Record<LogLevel, (...values: unknown[]) => unknown>>;

/**
 * Adapts a pino logger, or another one that takes the fields before the message. An `Error` goes into the field `err`.
 * The option `log` does this automatically.
 *
 * @group Inner
 */
export function pinoLog(logger: Readonly<Record<LogLevel, (fields: object, text: string) => void>>): Log {
  return (level, event, { error, err = error, ...others } = {}) => {
    const fields = serializeFields(err === error || error === undefined ? others : { ...others, error }, 'msg');
    logger[level](err === undefined ? fields : { ...fields, err }, event);
  };
}

/**
 * Adapts a winston logger, which has neither `fatal` nor `trace`. The option `log` does this automatically.
 *
 * @group Inner
 */
export function winstonLog(logger: { log(level: string, text: string, fields?: object): unknown }): Log {
  const levels: Partial<Record<LogLevel, string>> = { fatal: 'error', trace: 'silly' };
  return (logLevel, message, fields) => {
    const level = levels[logLevel] ?? logLevel;
    const serialized = fields && serializeFields(fields, 'message');
    // winston drops the fields if the message contains a placeholder, unless both are passed as one object.
    if (PLACEHOLDER.test(message))
      (logger as unknown as { log(line: object): unknown }).log({ ...serialized, level, message });
    else logger.log(level, message, serialized);
  };
}

/** A format placeholder, which `console` and winston replace with the next argument. */
const PLACEHOLDER = /%[scdjifoO%]/;

/** The arguments for a method of `console`. */
export function consoleArgs(text: string, fields: Fields | undefined): unknown[] {
  if (fields === undefined) return [text];
  return PLACEHOLDER.test(text) ? ['%s', text, fields] : [text, fields];
}

/** Prepares fields for a JSON log line. A field that collides with the level or message key gets the prefix `_`. */
function serializeFields(fields: Fields, messageKey: string): Fields {
  const nameOf = (name: string): string => (name === 'level' || name === messageKey ? `_${name}` : name);
  return Object.fromEntries(Object.entries(fields).map(([name, value]) => [nameOf(name), serializeError(value, [])]));
}

/**
 * Converts an `Error` to plain data, because JSON omits its message, stack and causes. An error with `toJSON` is left
 * alone, since that method may hide secrets.
 */
function serializeError(value: unknown, ancestors: readonly unknown[]): unknown {
  if (!isError(value) || 'toJSON' in value) return value;
  const { name, message, stack, cause, errors } = value as AggregateError;
  if (ancestors.includes(value)) return message;
  const inner = (part: unknown): unknown => serializeError(part, [...ancestors, value]);
  return {
    ...(value as object),
    ...{ name, message, stack },
    ...(cause !== undefined && { cause: inner(cause) }),
    ...(Array.isArray(errors) && { errors: errors.map(inner) }),
  };
}

/** Whether {@link toLog} accepts a value. */
function isLogger(value: unknown): value is Logger {
  const { warn, error } = Object(value) as Methods;
  return typeof value === 'function' || (typeof warn === 'function' && typeof error === 'function');
}

/** Adapts a logger to a {@link Log}. @throws InvalidOptionError */
export function toLog(logger: Logger): Log {
  if (!isLogger(logger))
    throw new InvalidOptionError('log', logger, 'a logger of pino or winston, console, or a function');
  if (typeof logger === 'function') return logger;
  const methods = Object(logger) as Methods;
  if ('transports' in methods) return winstonLog(logger as never);
  if ('child' in methods) return pinoLog(logger as never);
  return (level, event, fields) => {
    const name = level === 'fatal' ? 'error' : level === 'trace' ? 'debug' : level; // `console.trace` prints a stack
    methods[name]?.(...consoleArgs(event, fields));
  };
}
