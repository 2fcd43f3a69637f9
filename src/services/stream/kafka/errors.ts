import type { ErrorCode } from '../../../core/error-table.ts';
import { isQuorateError, QuorateError } from '../../../core/errors.ts';
import { causesOf, reasonOf } from '../../../core/reason.ts';
import { unavailableError } from '../../../engines/client/errors.ts';
import type { StreamInfo } from '../engine.ts';

/** A kafkajs error. For a call on several topics, groups or partitions, it contains a nested error for each. */
interface KafkaError extends Error {
  /** The name of the protocol's error code. */
  readonly type?: string;
  readonly errors?: readonly unknown[];
  readonly groups?: readonly { readonly error?: unknown }[];
  readonly partitions?: readonly { readonly error?: unknown }[];
}

export const NO_TOPIC = /^UNKNOWN_TOPIC_OR_PARTITION/;

/** A leader has refused a batch for its content, and has stored none of it. */
export const RECORD_REFUSED = /^(MESSAGE_TOO_LARGE|RECORD_LIST_TOO_LARGE|INVALID_RECORD)/;

/** Kafka errors that a retry cannot fix, each with our error code and the remedy. */
const PERMANENT_ERRORS: readonly (readonly [RegExp, ErrorCode, string])[] = [
  [/AUTHORIZATION_FAILED|SASL_?Authentication|SASL_MECHANISM/i, 'unauthorized', 'check the credentials and their ACLs'],
  [/^(MESSAGE|RECORD_LIST)_TOO_LARGE/, 'too-large', 'raise max.message.bytes of the topic to 1 MiB'],
  [/^INVALID_SESSION_TIMEOUT/, 'not-supported', 'set ttlMs within the session timeouts that the broker allows'],
  [/^INCONSISTENT_GROUP_PROTOCOL/, 'conflict', 'consumers of another library are in the group; use another name'],
  [/^INVALID_RECORD/, 'invalid-input', 'a compacted topic needs a key in each record'],
  [/^KafkaJSNotImplemented/, 'not-supported', 'the client is from a second copy of kafkajs; run npm dedupe'],
  [
    /DoesNotSupportApiKey|^UNSUPPORTED_VERSION|_DISABLED$|^POLICY_|^INVALID_(TOPIC|CONFIG|REPLICATION|PARTITIONS)/,
    'not-supported',
    'use the admin tools of Kafka for this operation',
  ],
];

/** Searches an error and its nested errors for the first whose type or name matches `kind`. */
export function findKafkaError(error: unknown, kind: RegExp): Error | undefined {
  const all = causesOf(error).flatMap((cause: KafkaError) => {
    const nested = [...(cause.groups ?? []), ...(cause.partitions ?? [])].map((part) => part.error);
    return [cause, ...[...(cause.errors ?? []), ...nested].flatMap(causesOf)];
  });
  return all.find(({ type, name }: KafkaError) => kind.test(type ?? name));
}

/** Translates a kafkajs error. Any error that is not known to be permanent is treated as temporary. */
export function fromKafka(cause: unknown): QuorateError {
  if (isQuorateError(cause)) return cause;
  for (const [kind, code, remedy] of PERMANENT_ERRORS) {
    const refusal = findKafkaError(cause, kind);
    if (refusal !== undefined) return new QuorateError(code, `Kafka refuses: ${refusal.message}; ${remedy}`, { cause });
  }
  return unavailableError('Kafka', reasonOf(cause), { cause });
}

/** The result of a request, or `null` if it fails with an error of this kind. */
export function ignoreKafkaError<Result>(kind: RegExp, request: Promise<Result>): Promise<Result | null> {
  return request.catch((error: unknown) => {
    if (findKafkaError(error, kind) === undefined) throw error;
    return null;
  });
}

export function layoutChanged({ name, partitions }: StreamInfo, currentCount: number | 'more'): QuorateError {
  const problem = `the topic ${name} had ${partitions} partitions and has ${currentCount}, so keys now map to other partitions`;
  const remedy = 'stop the writers, then restart first the consumers and then the writers with the new partition count';
  return new QuorateError('layout-differs', `${problem}; ${remedy}`);
}
