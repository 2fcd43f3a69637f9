/**
 * The requests that clients send to the leader of embedded streams, and the commands that it writes to the Raft log. In
 * both, the field `$stream` names the operation.
 */
import { joinBytes } from '../../../core/bytes.ts';
import { messagePackCodec } from '../../../core/codec/messagepack.ts';
import { MalformedError, QuorateError } from '../../../core/errors.ts';
import { bool, bytes, count, nullable, optional, text, type Parse } from '../../../core/fields.ts';
import { isCount } from '../../../core/parsing.ts';
import type { WithPayloadLimit } from '../../../replication/state/client.ts';
import { MAX_PARTITIONS, type StreamDefinition } from '../engine.ts';
import type { Refusal } from '../errors.ts';
import type { Nonces } from './data-keys.ts';
import { isIntact, locateRecords } from './frames.ts';
import type { RecordLocation } from './partition.ts';

/** Identifies a stream. */
export interface StreamRef {
  readonly name: string;
  readonly id: string;
}

/** Identifies a partition. */
export interface PartitionRef extends StreamRef {
  readonly partition: number;
}

/**
 * A write request. The leader appends it to the log unchanged, except that it removes duplicate records from an append.
 */
export type Change =
  | ({ readonly $stream: 'open' } & StreamDefinition)
  /** `appends` has three numbers per append: the partition, the expected version or -1, and the record count. */
  | ({
      readonly $stream: 'append';
      readonly appends: readonly number[];
      readonly records: Uint8Array;
      /**
       * The digests of the records with user-supplied ids, for deduplication; see `customIdDigest`.
       */
      readonly given?: Uint8Array;
    } & StreamRef)
  | ({ readonly $stream: 'erase'; readonly key: string } & PartitionRef)
  | ({ readonly $stream: 'delete' } & StreamRef);

/**
 * A request from an engine to the leader. In a read, `roomBytes` is the largest response payload that the caller's
 * transport accepts.
 */
export type StreamsRequest =
  | Change
  /** A member asks for a new data key. `madeFor` is the key's label; see `DataKey`. */
  | { readonly $stream: 'rekey'; readonly madeFor: string }
  | { readonly $stream: 'list'; readonly only?: string }
  | ({
      readonly $stream: 'bounds';
      readonly withTimes?: boolean;
      readonly withDeduplicationWindow?: boolean;
    } & StreamRef)
  | ({ readonly $stream: 'sweep' } & StreamRef)
  | ({ readonly $stream: 'read'; readonly from: number } & PartitionRef & WithPayloadLimit)
  | ({ readonly $stream: 'offsetAt'; readonly time: number } & PartitionRef)
  | ({ readonly $stream: 'readKey'; readonly key: string; readonly afterVersion: number } & PartitionRef &
      WithPayloadLimit)
  | ({ readonly $stream: 'trim'; readonly before: number } & PartitionRef)
  | ({ readonly $stream: 'watch'; readonly after: number } & StreamRef);

/**
 * Trims partitions. The leader looks up the new start marks in its files, so that applying the command needs no disk
 * read.
 */
export type TrimChange = {
  readonly $stream: 'cut';
  readonly starts: readonly (readonly [number, RecordLocation])[];
} & StreamRef;

/**
 * Values that the leader adds to each command, so that all members apply it identically regardless of their clocks and
 * options.
 */
export interface CommandStamp {
  readonly time: number;
  readonly maxKeys: number;
  readonly segmentBytes: number;
}

export type AppendChange = Extract<Change, { $stream: 'append' }>;

/** How many records an append has. */
export function recordCountOf({ appends }: AppendChange): number {
  return appends.reduce((sum, value, index) => (index % 3 === 2 ? sum + value : sum), 0);
}

/** Commands that are stored with version 2 of the log encoding. */
export type Format2Change =
  | { readonly $stream: 'addKey'; readonly madeFor: string; readonly key: Uint8Array }
  | ({ readonly $stream: 'appendEncrypted'; readonly nonces: Nonces } & Omit<AppendChange, '$stream'>)
  /** Like `open`, but dead-letter streams count toward a separate limit. */
  | ({ readonly $stream: 'openMore' } & StreamDefinition);

export type Command = (Change | TrimChange | Format2Change) & CommandStamp;

/** The result of an append. */
export type AppendOutcome = readonly [added: number, next: number, version: number] | Refusal;

/** The answer to `read`. */
export type Page = { readonly frames: Uint8Array; readonly next: number; readonly end: number };

/** The answer to `readKey`. */
export type KeyPage = { readonly frames: Uint8Array; readonly version: number };

/** The response to `watch`: the partitions that changed up to `index`, or `null` if any may have changed. */
export type StreamUpdate = { readonly index: number; readonly partitions: readonly number[] | null };

/** How long a watch waits on the leader, in milliseconds. */
export const WATCH_MS = 10_000;

/** Unlike `finite`, this accepts infinite values. */
const numeric: Parse<number> = (value) => (typeof value === 'number' && !Number.isNaN(value) ? value : undefined);
const limit = /* @__PURE__ */ optional(/* @__PURE__ */ nullable(numeric));
const STREAM_FIELDS = { name: text, id: text };
const PARTITION_FIELDS = { ...STREAM_FIELDS, partition: count };

const FIELDS: Readonly<Record<StreamsRequest['$stream'], Readonly<Record<string, Parse<unknown>>>>> = {
  open: {
    ...STREAM_FIELDS,
    partitions: (value) => (isCount(value) && value >= 1 && value <= MAX_PARTITIONS ? value : undefined),
    hash: text,
    versioned: bool,
    maxBytes: limit,
    maxAgeMs: limit,
  },
  append: { ...STREAM_FIELDS, appends: (value) => (Array.isArray(value) ? value : undefined), records: bytes },
  erase: { ...PARTITION_FIELDS, key: text },
  delete: STREAM_FIELDS,
  list: {},
  rekey: { madeFor: text },
  bounds: STREAM_FIELDS,
  sweep: STREAM_FIELDS,
  read: { ...PARTITION_FIELDS, from: count, roomBytes: limit },
  offsetAt: { ...PARTITION_FIELDS, time: numeric },
  readKey: { ...PARTITION_FIELDS, key: text, afterVersion: count, roomBytes: limit },
  trim: { ...PARTITION_FIELDS, before: numeric },
  watch: { ...STREAM_FIELDS, after: count },
};

/** Whether a request body is a {@link StreamsRequest}, as opposed to a request for the consumer group store. */
export function isStreamsRequest(body: unknown): boolean {
  return typeof (Object(body) as Partial<StreamsRequest>).$stream === 'string';
}

/** Validates a request, so that `apply` cannot fail on it. @throws MalformedError */
export function parseRequest(body: unknown): StreamsRequest {
  const request = body as StreamsRequest & Readonly<Record<string, unknown>>;
  const type = request.$stream;
  if (!Object.hasOwn(FIELDS, type))
    throw new MalformedError('the type of the request is unknown; if the client is newer, upgrade the members');
  for (const field in FIELDS[type])
    if (FIELDS[type][field]!(request[field]) === undefined)
      throw new MalformedError(`${field} of a request to ${type} is not valid`);
  if (request.$stream === 'append') checkAppend(request.appends, request.records);
  return request;
}

function checkAppend(appends: readonly number[], bytes: Uint8Array): void {
  const records = locateRecords(bytes);
  let total = 0;
  for (let index = 0; index < appends.length; index += 3) {
    const size = appends[index + 2];
    total +=
      isCount(appends[index]) && numeric(appends[index + 1]) !== undefined && isCount(size) && size > 0 ? size : NaN;
  }
  if (total !== records.length || !records.every((record) => isIntact(bytes, record)))
    throw new MalformedError('the records of an append are damaged, or their count is wrong');
}

/** The first byte of every stream command. No log entry of the consumer group store begins with this byte. */
const TAG = 0xe5;

export type Format = 1 | 2;

const codec = /* @__PURE__ */ messagePackCodec();

export function isCommand(entry: Uint8Array): boolean {
  return entry[0] === TAG;
}

/** Encodes a command or the head of a snapshot. */
export function encodeStored(value: object, format: Format = 1): Uint8Array {
  return joinBytes([Uint8Array.of(TAG, format), codec.encode(value)]);
}

/**
 * Decodes a command or a snapshot's head, as written by `encodeStored`.
 *
 * @throws QuorateError with code `unknown-format`
 */
export function decodeStored(bytes: Uint8Array): unknown {
  if (bytes[0] === TAG && (bytes[1] === 1 || bytes[1] === 2)) return codec.decode(bytes.subarray(2));
  const remedy = 'check directory and group, or install the version of quorate that wrote it';
  throw new QuorateError('unknown-format', `the journal does not have streams of format 1 or 2; ${remedy}`);
}
