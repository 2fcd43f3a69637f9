/**
 * Whether a value is an `Error`, even from another realm. In Jest, all errors from Node.js itself fail
 * `instanceof Error`.
 */
export function isError(value: unknown): value is Error {
  return value instanceof Error || / (Error|DOMException)]/.test({}.toString.call(value));
}

/**
 * Describes an error as a string, for use in another message. For an aggregate error, it lists all inner errors.
 * Node.js throws such an error, with an empty message, when no address of a host can be reached.
 */
export function reasonOf(error: unknown): string {
  // Reasons travel in reports and replies, and a codec refuses a message that quotes half of a character.
  if (!isError(error)) return safeString(error).toWellFormed();
  const { errors, code } = error as { readonly errors?: unknown; readonly code?: unknown };
  const reasons = Array.isArray(errors) ? [...new Set(errors.map(reasonOf))].join('; ') : '';
  const parts = [error.message, reasons].filter((part) => part !== '');
  return parts.join(': ').toWellFormed() || (typeof code === 'string' ? code : error.name);
}

/** Like `String(value)`, but does not throw for an object without a prototype. */
function safeString(value: unknown): string {
  try {
    return String(value);
  } catch {
    return 'an object';
  }
}

/** The maximum number of causes to follow, as a guard against circular chains. */
const MAX_CAUSES = 10;

/** An error and its causes, outermost first, up to ten. Stops at the first cause that is not an `Error`. */
export function causesOf(error: unknown): Error[] {
  const causes: Error[] = [];
  for (let cause = error; isError(cause) && causes.length < MAX_CAUSES; { cause } = cause) causes.push(cause);
  return causes;
}

/** Joins the messages of an error and its causes, skipping messages that are already included. */
export function reasonWithCauses(error: unknown): string {
  const reasons = isError(error) ? causesOf(error).map(reasonOf) : [reasonOf(error)];
  return reasons.reduce((all, reason) => (all.includes(reason) ? all : `${all}: ${reason}`));
}

/** The first valid `retryAfterMs` of an error or its causes. */
export function retryAfterOf(error: unknown): number | undefined {
  const causes: readonly (Error & { readonly retryAfterMs?: unknown })[] = causesOf(error);
  return causes.map(({ retryAfterMs }) => parseWaitMs(retryAfterMs)).find((ms) => ms !== undefined);
}

/** Validates an untrusted delay in milliseconds. Returns `undefined` if it is invalid. */
export function parseWaitMs(ms: unknown): number | undefined {
  return typeof ms === 'number' && ms >= 0 && ms < 2 ** 53 ? ms : undefined;
}

/** Whether this machine or process ran out of files, buffers or memory. Such an error says nothing about a server. */
export function isResourceExhausted(error: unknown): boolean {
  return causesOf(error).some((cause) => 'code' in cause && /^E([MN]FILE|NOBUFS|NOMEM)$/.test(String(cause.code)));
}
