/** The RPC service through which processes call entities and receive their messages. */
import { isBytes } from '../../../core/bytes.ts';
import { packTypes, unpackTypes } from '../../../core/codec/value-types.ts';
import { RequestError } from '../../../host/requests/request.ts';
import { messagePack } from '../../../traffic/rpc/codecs.ts';
import { defineService, method, type } from '../../../traffic/rpc/contract.ts';
import { decodeInput } from '../../../traffic/rpc/input-decoding.ts';

/**
 * A call. `id` identifies this attempt, and `after` the caller's previous attempt for the key, if that may still be
 * refused. The last two elements are set if an entity makes the call: see `Turn`.
 */
export type CallInput = readonly [
  key: string,
  method: string,
  args: readonly unknown[],
  id: number,
  after: number,
  chain?: readonly string[],
  holdsUpMove?: boolean,
];

/** Asks whether `key` waits for an entity in `chain`. `path` lists the entities through which `chain` waits for it. */
export interface ProbeInput {
  readonly key: string;
  readonly chain: readonly string[];
  readonly path: readonly string[];
}

/** A request about the feed that brings one shard's messages to one process. `step` counts the method's requests. */
export interface FeedInput {
  readonly shard: number;
  readonly feed: number;
  readonly step: number;
}

/** Changes the keys of a feed. Step 0 creates the feed. */
export interface WatchInput extends FeedInput {
  readonly add: readonly string[];
  readonly remove: readonly string[];
}

/** A published message. `null` says that the key's earlier messages may be missing, and that the later ones follow. */
export type FeedEvent = readonly [key: string, message: Uint8Array | null];

export const entityService = /* @__PURE__ */ (() =>
  defineService('entity', {
    call: method({ input: type<CallInput>(), output: type<unknown>() }),
    probe: method({ input: type<ProbeInput>(), output: type<readonly string[] | null>() }),
    watch: method({ input: type<WatchInput>() }),
    poll: method({ input: type<FeedInput>(), output: type<readonly FeedEvent[]>() }),
  }))();

/** The head of a request for each method. */
export const HEADS = { call: 'entity/call', probe: 'entity/probe', watch: 'entity/watch', poll: 'entity/poll' };

/** The limit on the open calls to all entities of a process, and on the keys whose owner a process waits for. */
export const MAX_CALLS = 100_000;

/** How long an owner holds a poll that has nothing to return. */
export const POLL_MS = 5000;

/** How many bytes of messages may wait for one process, and for one subscriber. */
export const BUFFER_BYTES = 8 << 20;

/** The memory of a waiting event, with its key. */
export function sizeOf(key: string, message: Uint8Array | null): number {
  return 64 + 3 * key.length + (message?.length ?? 0);
}

/** Encodes a value with its dates and buffers. It may also be `undefined`, or a bigint such as a revision. @throws NotEncodableError */
export function encode(value: unknown): Uint8Array {
  if (typeof value === 'bigint') return messagePack.encode({ bigint: String(value) });
  return messagePack.encode(value === undefined ? {} : packTypes({ value }));
}

/** Like {@link encode}, but leaves strings and integers to the transport, which is faster. */
export function pack(value: unknown): unknown {
  const isPlain = typeof value === 'string' ? value.isWellFormed() : Number.isSafeInteger(value);
  return isPlain ? value : encode(value);
}

/** The reverse of {@link pack} and {@link encode}. */
export function unpack(packed: unknown): unknown {
  if (!isBytes(packed)) return packed;
  const message = decodeInput(messagePack, packed) as { readonly value?: unknown; readonly bigint?: string };
  unpackTypes(message);
  return message.bigint === undefined ? message.value : BigInt(message.bigint);
}

/** The refusal after which a caller looks up the owner, and sends its request again. */
export function notOwnerError(shard: number): RequestError {
  return new RequestError('not-owner', `this process cannot take the request for shard ${shard} now; send it again`);
}
