/** The types, tracing channels and helpers that the outbox, the inbox and notifications share. */
import type { Clock } from '../../../core/clock.ts';
import { QuorateError } from '../../../core/errors.ts';
import { isError } from '../../../core/reason.ts';
import { failedStatusOf, retryAfterHeaderOf, throwIfRedirected } from '../../../core/response.ts';
import { parseRetryAfter, systemRandom } from '../../../core/system.ts';
import { tracingChannel, type TracedWork } from '../../../host/requests/traced.ts';

/** A message as it is sent. */
export interface Message<Body = unknown> {
  /** A unique id that stays the same when the message is resent. Receivers use it to handle each message once. */
  readonly id: string;
  /** Messages with the same key are sent in order. */
  readonly key: string;
  readonly body: Body;
  /** The number of this attempt to send the message, from 1. */
  readonly attempt: number;
  /**
   * The message's W3C Trace Context. Pass it on to the receiver.
   *
   * @defaultValue none: the message is not traced
   */
  readonly traceparent?: string;
}

/** A message whose attempts have failed so far. */
export interface FailingMessage {
  readonly id: string;
  readonly key: string;
  /** The number of failed attempts. */
  readonly attempts: number;
  /** Why the last attempt failed. */
  readonly reason: string;
  /** When the message is sent again, in milliseconds since 1970; `null` if it will not be sent again. */
  readonly nextAt: number | null;
  /**
   * The message's body. A list of failing messages includes at most 4 million characters of JSON across all bodies, but
   * always includes the body of its first message.
   *
   * @defaultValue none: the body did not fit into the list
   */
  readonly body?: unknown;
}

/** Returns a random 128-bit id in hexadecimal. */
export function randomId(): string {
  const words = Array.from({ length: 4 }, () => Math.floor(systemRandom() * 2 ** 32));
  return words.map((word) => word.toString(16).padStart(8, '0')).join('');
}

/**
 * Throws if a send function returned a failed response, because `fetch` does not reject for a status such as 500.
 *
 * @throws QuorateError with code `not-received`
 */
export function throwIfErrorResponse(answer: unknown, clock: Clock): void {
  throwIfRedirected(answer);
  if (isError(answer)) throw answer;
  // Any object with `ok: false` counts as a failure, because some SDKs report errors that way.
  const { ok, status = failedStatusOf(answer) } = Object(answer) as Partial<Response>;
  if (ok !== false && failedStatusOf(answer) === undefined) return;
  const error = new QuorateError('not-received', `the receiver answered with status ${String(status)}`);
  const requestedMs = parseRetryAfter(retryAfterHeaderOf(answer), clock);
  throw requestedMs === undefined
    ? error
    : Object.assign(error, { retryAfterMs: Math.min(requestedMs, MAX_RETRY_AFTER_MS) });
}

/** Caps a receiver's `Retry-After` at an hour, so that a wrong value cannot block a key permanently. */
const MAX_RETRY_AFTER_MS = 3_600_000;

/**
 * What subscribers of three tracing channels get. `quorate:outbox`: a message is added to an outbox. `quorate:relay`:
 * one attempt to send it. `quorate:inbox`: `run` of an inbox handles it.
 */
export interface TracedMessage extends TracedWork {
  readonly id: string;
  /** The name of the outbox's table, or the name of the inbox's consumer. */
  readonly name: string;
  /**
   * The message's W3C Trace Context from the previous step. A value set by the subscriber of `start` is passed to the
   * next step.
   *
   * @defaultValue none
   */
  traceparent?: string | undefined;
}

/** The tracing channels of messages. */
export const traced = {
  outbox: /* @__PURE__ */ tracingChannel<TracedMessage>('outbox'),
  relay: /* @__PURE__ */ tracingChannel<TracedMessage>('relay'),
  inbox: /* @__PURE__ */ tracingChannel<TracedMessage>('inbox'),
};
