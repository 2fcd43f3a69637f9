/** Classifies the errors of the NATS client, and converts them to store errors. */
import { isQuorateError, QuorateError, type Outcome } from '../../../core/errors.ts';
import { causesOf, reasonOf } from '../../../core/reason.ts';

/** The JetStream error codes that are handled specially. */
const API_CODES = {
  conflict: [10_071],
  'in-flight': [10_158, 10_163, 10_164],
  'id-in-flight': [10_158],
  'needs-max-bytes': [10_113],
  'no-stream': [10_059],
  'stream-exists': [10_058],
  'no-leader': [10_008],
  'other-stream': [10_060],
  'other-last-id': [10_070],
  'server-full': [10_023],
  'too-many-streams': [10_027],
} as const;

/**
 * Patterns of error names and messages, each with a store error code and a remedy. All of them mean that the request
 * had no effect.
 */
const ERROR_PATTERNS: readonly (readonly [RegExp, string, string])[] = [
  [/Permissions? ?Violation/i, 'unauthorized', 'give the user this permission'],
  [/Authorization|authentication/i, 'unauthorized', 'check user, password, token or credentials'],
  [/unexpected response/, 'wrong-server', 'check that the addresses lead to NATS servers'],
  [/does not support 'tls'|'tls' is not (available|supported)/, 'wrong-server', 'turn on TLS at the servers'],
  [/certificate/i, 'unavailable', 'check ca, cert and servername of the option tls'],
  [/JetStreamNotEnabled/, 'unavailable', 'run the servers with JetStream (-js), or wait until they have a leader'],
  [/temporarily unavailable|no suitable peers|is offline/, 'unavailable', 'wait until most servers are running'],
  [/too many requests/, 'unavailable', 'write less at once, or raise max_buffered_msgs and max_buffered_size'],
  [/max_payload|size exceeds maximum/, 'too-large', 'store less, or raise max_payload and max_msg_size'],
  [
    /maximum (bytes|messages) exceeded|resource limits exceeded|insufficient (storage|memory) resources/,
    'store-full',
    'delete keys, or raise the limits of the bucket, the account or the server',
  ],
  [
    /not supported in non-clustered|maximum number of streams|maximum consumers|max bytes set|subjects overlap|sealed/,
    'not-supported',
    'check replicas and the limits of the account, or have an operator create the buckets',
  ],
];

/**
 * Converts a NATS error to a store error. Unrecognized errors count as temporary.
 *
 * @param outcome - the outcome to report if there was no response
 */
export function storeError(cause: unknown, outcome: Outcome): QuorateError {
  if (isQuorateError(cause)) return cause;
  const reason = reasonOf(cause);
  const { name = '', status } = Object(cause) as { readonly name?: string; readonly status?: number };
  const found = ERROR_PATTERNS.find(([pattern]) => pattern.test(`${name} ${reason}`));
  const remedy = status === undefined ? 'check that the servers are reachable, and try again' : 'try again later';
  const [, code, advice] = found ?? [null, 'unavailable', remedy];
  // The message in flight that has the same id may be an earlier attempt of this write.
  const isRefusal = status !== undefined && status < 500 && !isJetStreamError(cause, 'id-in-flight');
  const hadNoEffect = found !== undefined || isRefusal;
  return new QuorateError(code, `NATS: ${reason}; ${advice}`, { cause, outcome: hadNoEffect ? 'failed' : outcome });
}

/** Whether JetStream has answered with this error. */
export function isJetStreamError(error: unknown, kind: keyof typeof API_CODES): boolean {
  return causesOf(error).some((cause) => API_CODES[kind].some((number) => 'code' in cause && cause.code === number));
}

/** The error by which newer servers refuse a message while another one with its id is being replicated. */
export function idInFlightError(): Error {
  return Object.assign(new Error('duplicate message id is in process'), { code: 10_158, status: 409 });
}

/** Whether the request had no responders, because the stream or its leader is missing. */
export function hadNoResponders(error: unknown): boolean {
  return causesOf(error).some(({ name }) => name === 'NoResponders');
}

/**
 * Whether a deletion failed because the message was already gone. All failed deletions share one code, so this checks
 * the error text.
 */
export function wasAlreadyDeleted(error: unknown): boolean {
  return causesOf(error).some(
    (cause) => !isQuorateError(cause) && /no message found|not found|EOF/.test(cause.message),
  );
}
