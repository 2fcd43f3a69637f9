import type { Outcome } from '../../base/core/errors.js';
import { isCount } from '../../base/core/parsing.js';
import { parseWaitMs } from '../../base/core/reason.js';

/**
 * The format of requests on a channel. Each requester picks a random `run` when it opens, and numbers its requests with
 * `id`. A restarted requester thus ignores answers to its earlier run.
 */
export type Envelope =
  | RequestEnvelope
  /** The requester no longer waits. */
  | { readonly type: 'cancel'; readonly run: number; readonly id: number }
  | { readonly type: 'reply'; readonly run: number; readonly id: number; readonly body: unknown }
  | ErrorEnvelope;

/** A request. */
export interface RequestEnvelope {
  readonly type: 'request';
  readonly run: number;
  readonly id: number;
  readonly body: unknown;
  /** Its place in a trace; left out by most. Members of former versions ignore it. */
  readonly traceparent?: string;
}

/** The answer to a request that did not succeed. */
export interface ErrorEnvelope {
  readonly type: 'error';
  readonly run: number;
  readonly id: number;
  readonly code: string;
  readonly message: string;
  readonly outcome: Outcome;
  readonly details?: unknown;
  /** After how many milliseconds the request may pass. Members of former versions ignore it. */
  readonly retryAfterMs?: number | undefined;
}

/** Later versions of `traceparent` may be longer than the 55 characters of the first. */
const MAX_TRACEPARENT_LENGTH = 128;

/** The envelope in a message from outside, or `null` when it is none. Unknown fields are ignored. */
export function parseEnvelope(value: unknown): Envelope | null {
  if (typeof value !== 'object' || value === null) return null;
  const { type, run, id, body = null, traceparent } = value as Record<string, unknown>;
  if (!isCount(run) || !isCount(id)) return null;
  switch (type) {
    case 'request':
      return isTraceparent(traceparent) ? { type, run, id, body, traceparent } : { type, run, id, body };
    case 'reply':
      return { type, run, id, body };
    case 'cancel':
      return { type, run, id };
    case 'error': {
      const { code, message, outcome, details, retryAfterMs } = value as Record<string, unknown>;
      if (typeof code !== 'string' || typeof message !== 'string') return null;
      if (outcome !== 'failed' && outcome !== 'unknown') return null;
      return { type, run, id, code, message, outcome, details, retryAfterMs: parseWaitMs(retryAfterMs) };
    }
    default:
      return null;
  }
}

/** Its form is for those who trace to judge. */
function isTraceparent(value: unknown): value is string {
  return typeof value === 'string' && value.length <= MAX_TRACEPARENT_LENGTH;
}
