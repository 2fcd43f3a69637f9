/*
 * The names of the records that a coordinator keeps with a transaction. The outcome of a step has the name of the step.
 * All other names begin with a mark: coordinators that do not know them pass them over.
 */

/** No name of a step begins with it. */
export const MARK = '~';

/** Before the name of a step: it may have begun. */
export const BEGIN = `${MARK}begin `;

/** Before a token: the coordinator with that claim gave the transaction back. */
export const PAUSE = `${MARK}pause `;

/** Before the name of an event: its value, or that its time limit came first. */
export const EVENT = `${MARK}event `;

/** What `continueAsNew` passed on from the previous run. */
export const RUN = `${MARK}run`;

/** Before a token: an operator asked for a retry during that claim. */
export const RETRY = `${MARK}retry `;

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
