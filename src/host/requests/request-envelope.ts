/**
 * The wire format of requests and their answers. An envelope wraps a body with the fields that match an answer to its
 * request.
 */
import type { Outcome } from '../../core/errors.ts';
import type { NodeId } from '../../core/node-id.ts';
import { isCount } from '../../core/parsing.ts';
import { parseWaitMs } from '../../core/reason.ts';

/**
 * The format of requests on a channel. `run` is a random incarnation id that a requester picks when it starts, and `id`
 * numbers its requests. A restarted requester can thus ignore replies to its previous incarnation.
 */
export type Envelope =
  | RequestEnvelope
  /** The requester has stopped waiting. */
  | { readonly type: 'cancel'; readonly run: number; readonly id: number }
  | { readonly type: 'reply'; readonly run: number; readonly id: number; readonly body: unknown }
  | ErrorEnvelope;

/** A request. */
export interface RequestEnvelope {
  readonly type: 'request';
  readonly run: number;
  readonly id: number;
  readonly body: unknown;
  /** The W3C trace context, if the request is traced. Older versions ignore it. */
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
  /** How long to wait before a retry may succeed, in milliseconds. Older versions ignore it. */
  readonly retryAfterMs?: number | undefined;
  /** `true` if earlier steps may have had an effect, although the request was refused. Older versions ignore it. */
  readonly afterEffects?: unknown;
}

/** The cluster that a requester calls. Requests and answers carry its id in the field `$clusterId`. */
export interface CalledCluster {
  /** The id of the cluster to which a peer must belong, if that is known. */
  expectedId(to: NodeId): number | undefined;
  /** Called with the cluster id that a peer has reported in a reply. */
  onClusterId?(from: NodeId, id: number): void;
}

/** The cluster for which a node serves requests. */
export interface ServedCluster {
  /** Returns the cluster id to report in replies. */
  reportedId(): number | undefined;
  /** Why a request for the cluster `expected` is refused; `null` if it is served. */
  refusalReason(expected: number): string | null;
}

/** Adds a cluster id, if there is one, to an envelope that is about to be sent. Older versions ignore it. */
export function addClusterId(envelope: object, id: number | undefined): object {
  if (id !== undefined) (envelope as { $clusterId?: number }).$clusterId = id;
  return envelope;
}

/** The longest accepted `traceparent`. Its first version has 55 characters, but later versions may be longer. */
const MAX_TRACEPARENT_LENGTH = 128;

/** Parses an untrusted message. Returns `null` if it is not a valid envelope. Unknown fields are ignored. */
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
      const { code, message, outcome, details, retryAfterMs, afterEffects } = value as Record<string, unknown>;
      if (typeof code !== 'string' || typeof message !== 'string') return null;
      if (outcome !== 'failed' && outcome !== 'unknown') return null;
      return { type, run, id, code, message, outcome, details, retryAfterMs: parseWaitMs(retryAfterMs), afterEffects };
    }
    default:
      return null;
  }
}

/** Checks only type and length. Tracing subscribers validate the format. */
function isTraceparent(value: unknown): value is string {
  return typeof value === 'string' && value.length <= MAX_TRACEPARENT_LENGTH;
}
