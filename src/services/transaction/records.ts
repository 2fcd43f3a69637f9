/*
 * The names of the records that a coordinator stores with a transaction. A step's outcome is stored under the step's
 * name. All other names begin with `MARK`, and coordinators ignore those that they do not know.
 */

/** The reserved prefix. No step name begins with it. */
export const MARK = '~';

/** The name prefix of the record written before a step runs. The step's name follows. */
export const BEGIN = `${MARK}begin `;

/** The name prefix of the record written when a coordinator releases its lease. The fencing token follows. */
export const SUSPENSION = `${MARK}pause `;

/** The name prefix of a record that holds an event's value or a timeout marker. The event's name follows. */
export const EVENT = `${MARK}event `;

/**
 * The name prefix of the record written when a saga passes an event name to `step.select`. Stored format: it
 * looks like the begin record of an endless wait.
 */
export const LISTEN = `${BEGIN}${MARK}listen `;

/** Holds the reason for an operator's abort, which the transaction's owner or its next run must carry out. */
export const ABORT = `${MARK}abort`;

/** Says that the saga function has called `continueAsNew`, and only confirmations or compensations are left. */
export const CONTINUES = `${MARK}continues`;

/** Holds the data that `continueAsNew` passed on from the previous run. */
export const RUN = `${MARK}run`;

/**
 * Holds the saga's W3C Trace Context. It begins with `RUN`, which hides it from operators.
 */
export const TRACE = `${RUN} trace`;

/** The name prefix of an operator's request to retry a running transaction. The current fencing token follows. */
export const RETRY = `${MARK}retry `;

/** The name prefix of all records about child sagas. */
export const CHILD = `${MARK}child `;

/** The name prefixes of the records which say that a step's child exists, was asked to abort, or has ended. */
export const CHILD_STARTED = `${CHILD}s `;
export const CHILD_STOPPED = `${CHILD}a `;
export const CHILD_ENDED = `${CHILD}e `;

/** The name prefix of the record that any child writes when it ends. The parent's current fencing token follows. */
export const CHILD_WAKE = `${CHILD}w `;

/** The name under which the transactions of a saga's version are stored, so that older code does not claim them. */
export function storedName(name: string, version = 1): string {
  return version === 1 ? name : `${name}${MARK}v${version}`;
}

/** The reverse of {@link storedName}. */
export function parseStoredName(stored: string): { readonly name: string; readonly version: number } {
  const [, name = stored, version = 1] = /^(.+)~v(\d+)$/s.exec(stored) ?? [];
  return { name, version: Number(version) };
}

/** The name of the record which says that a step was confirmed or cancelled. */
export function finishedMark(operation: 'confirm' | 'cancel', step: string): string {
  return `${MARK}${operation} ${step}`;
}

/** Whether a record is the outcome of a step that failed. */
export function isFailure(value: string): boolean {
  return value.startsWith('{"error":');
}
