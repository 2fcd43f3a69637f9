import { InvalidOptionError } from './errors.js';

/** How much a line of a {@link Log} matters, from the least. */
export type LogLevel = 'trace' | 'debug' | 'info' | 'warn' | 'error' | 'fatal';

/**
 * Writes a line to the log of the program.
 *
 * @param event - what happened, the same text each time, such as `leader changed`
 * @param fields - what differs from time to time, as plain data; an `Error` goes by the name `error`
 */
export type Log = (level: LogLevel, event: string, fields?: Readonly<Record<string, unknown>>) => void;

/** What the option `log` takes: a logger of pino or winston, `console`, another object with such methods, or a {@link Log}. */
export type Logger = Log | Readonly<Record<'warn' | 'error', (...values: never[]) => unknown>>;

type Methods = Partial<Record<LogLevel, (...values: unknown[]) => unknown>>;

/** For a logger of pino, or another one that takes the fields before the text. Pino shows an `Error` by the name `err`. */
export function pinoLog(logger: Readonly<Record<LogLevel, (fields: object, text: string) => void>>): Log {
  return (level, event, { error, ...fields } = {}) =>
    logger[level](error === undefined ? fields : { ...fields, err: error }, event);
}

/** For a logger of winston with its own levels, which has neither `fatal` nor `trace`. */
export function winstonLog(logger: { log(level: string, text: string, fields?: object): unknown }): Log {
  const levels: Partial<Record<LogLevel, string>> = { fatal: 'error', trace: 'silly' };
  return (level, event, fields) => void logger.log(levels[level] ?? level, event, fields && withVisibleError(fields));
}

/** JSON leaves out the message and the stack of an `Error`. */
function withVisibleError(fields: Readonly<Record<string, unknown>>): object {
  const { error } = fields;
  if (!(error instanceof Error)) return fields;
  return { ...fields, error: { ...error, name: error.name, message: error.message, stack: error.stack } };
}

/** The {@link Log} of the option `log`. @throws InvalidOptionError */
export function toLog(logger: Logger): Log {
  if (typeof logger === 'function') return logger;
  const methods = Object(logger) as Methods;
  if (typeof methods.warn !== 'function' || typeof methods.error !== 'function')
    throw new InvalidOptionError('log', logger, 'a logger of pino or winston, console, or a function');
  if ('transports' in methods) return winstonLog(logger as never);
  if ('child' in methods) return pinoLog(logger as never);
  return (level, event, fields) => {
    const name = level === 'fatal' ? 'error' : level === 'trace' ? 'debug' : level; // `console.trace` prints a stack
    methods[name]?.(event, ...(fields === undefined ? [] : [fields]));
  };
}
