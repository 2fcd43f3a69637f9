import { messagePackCodec } from '../../../base/codec/messagepack.js';
import { LinkedMap } from '../../../base/collections/linked-map.js';
import type { Clock } from '../../../base/core/clock.js';
import { crc32 } from '../../../base/core/crc32.js';
import { isQuorateError, OverloadedError } from '../../../base/core/errors.js';
import { isPlain } from '../../../base/core/is-plain.js';
import { checkNumber, checkOptionKeys, checkOptions } from '../../../base/core/options.js';
import type { WarnOnce } from '../../../base/core/report.js';
import { isPromise } from '../../../base/core/returned.js';
import { checkClock } from '../../../base/core/system.js';
import { RequestError } from '../../../io/requests/request.js';
import { warnerOf, type CallContext, type ServedCall } from '../call-context.js';
import { streamsOutput } from '../contract.js';
import { errorForCaller } from '../errors.js';
import type { Handler, Middleware } from '../middleware.js';
import { callers } from './authentication.js';

/** Options of {@link idempotencyKeys}. */
export interface IdempotencyKeysOptions {
  /** How long a response is kept, in milliseconds from the start of its call. @defaultValue 86400000 (one day) */
  readonly ttlMs?: number;
  /** The maximum number of stored responses. Beyond it, the oldest are dropped with a warning. @defaultValue 10000 */
  readonly maxKeys?: number;
  /**
   * Returns the owner of a key. Calls of different owners never share an answer, even with the same key.
   *
   * @defaultValue a function that combines the id of the calling node, the call's `authorization` metadata, and
   * the identity from `authentication` (of an object, its `id` or `sub`)
   */
  readonly owner?: (context: CallContext) => string;
  /** @defaultValue `systemClock` */
  readonly clock?: Clock;
}

interface Kept {
  readonly name: string;
  readonly inputSum: number;
  readonly until: number;
  readonly answer: Promise<unknown>;
  isOver: boolean;
  /** Whether the handler was called; known when it is over. */
  hasBegun: boolean;
}

function ownerOf(context: CallContext): string {
  const { metadata, from } = context;
  const caller = callers.get(context) ?? '';
  // Other fields of an identity may differ in a retry, which would then run again.
  const { id, sub } = caller as { readonly id?: unknown; readonly sub?: unknown };
  const user = [caller, id, sub].find(
    (one) => typeof one === 'string' || typeof one === 'number' || typeof one === 'bigint',
  );
  const warnOnce = warnerOf(context);
  if (user === undefined && metadata.authorization === undefined)
    warnOnce(
      'owner',
      'invalid-option',
      () => 'idempotencyKeys cannot tell users apart, so one may get the answer of another; set its option owner',
    );
  return `${from} ${metadata.authorization ?? ''} ${user ?? ''}`;
}

/**
 * A value with its fields in one order: clients in other languages may write them in another one each time. Numbers that Protobuf has and
 * MessagePack refuses become texts.
 */
function ordered(value: unknown): unknown {
  if (typeof value === 'bigint' || (typeof value === 'number' && !Number.isFinite(value))) return String(value);
  if (Array.isArray(value)) return value.map(ordered);
  if (typeof value !== 'object' || value === null || !isPlain(value)) return value;
  const fields = Object.entries(value).sort(([a], [b]) => (a < b ? -1 : 1));
  return Object.fromEntries(fields.map(([name, field]) => [name, ordered(field)]));
}

/** The answer of the first call. The server tells of its error as it did then. */
function answerAgain(first: Kept, call: ServedCall): Promise<unknown> {
  if (streamsOutput(call.stream)) {
    const message = 'this idempotency key was already used for a stream, which cannot be replayed; use a new key';
    throw new RequestError('result-not-kept', message, { outcome: 'unknown' });
  }
  return first.answer.finally(() => (call.hasBegun = first.hasBegun));
}

/**
 * Middleware that lets a client retry a call without running it twice. Calls with the same metadata `idempotency-key`
 * share one answer, even while the first is still running. A call that failed without an effect runs again. Reusing a
 * key with another input fails with the code `key-reused`.
 *
 * Stream items are not stored: repeating a server-streaming call fails with `result-not-kept`, and the items of client
 * streams are not compared.
 *
 * Answers are kept in this server's memory, so the client must retry on the same server.
 *
 * @throws InvalidOptionError
 */
export function idempotencyKeys(options: IdempotencyKeysOptions = {}): Middleware<CallContext> {
  const { owner = ownerOf } = checkOptions('options', options);
  checkOptionKeys('idempotencyKeys', options, 'ttlMs maxKeys owner clock');
  const ttlMs = checkNumber('ttlMs', options.ttlMs ?? 86_400_000, { min: 1, integer: false });
  const maxKeys = checkNumber('maxKeys', options.maxKeys ?? 10_000, { min: 1 });
  const clock = checkClock(options.clock);
  const codec = messagePackCodec();
  const calls = new LinkedMap<string, Kept>();
  const whenFull = `idempotencyKeys reached maxKeys (${maxKeys}) and drops keys before ttlMs, so a retry can run twice; raise maxKeys, or lower ttlMs`;

  const makeRoom = (now: number, warnOnce: WarnOnce): void => {
    for (const { name, until, isOver } of calls.values()) {
      if (until > now && calls.size < maxKeys) break;
      if (until > now && isOver) warnOnce(whenFull, 'store-full', () => whenFull);
      if (until <= now || isOver) calls.delete(name);
    }
    if (calls.size >= maxKeys) throw new OverloadedError('the store of idempotency keys', maxKeys);
  };

  const once = (
    next: Handler<CallContext>,
    input: unknown,
    context: CallContext,
    ownedKey: unknown,
  ): Promise<unknown> => {
    const now = clock.now();
    const name = JSON.stringify([context.service, context.method, ownedKey]); // texts alone could run into each other
    const inputSum = crc32(codec.encode(ordered(input ?? null)));
    const known = calls.get(name);
    if (known !== undefined && known.until > now) {
      if (known.inputSum === inputSum) return answerAgain(known, context as ServedCall);
      throw new RequestError('key-reused', 'this idempotency key was already used with another input; use a new key');
    }
    makeRoom(now, warnerOf(context));
    const answer = Promise.resolve().then(() => next(input, context));
    const kept: Kept = { name, inputSum, until: now + ttlMs, answer, isOver: false, hasBegun: true };
    calls.set(name, kept);
    answer.then(
      () => (kept.isOver = true),
      (error: unknown) => {
        kept.isOver = true;
        // Outside a server, the context cannot say whether a plain error came before the handler.
        kept.hasBegun = (context as Partial<ServedCall>).hasBegun ?? !isQuorateError(error);
        const told = errorForCaller(error, kept.hasBegun);
        if (told.outcome === 'failed' && calls.get(name) === kept) calls.delete(name);
      },
    );
    return answer;
  };

  return (next) => (input, context) => {
    const key = context.metadata['idempotency-key'];
    if (key === undefined || key === '') return next(input, context);
    const run = (found: unknown): Promise<unknown> => once(next, input, context, [found, key]);
    const found: unknown = owner(context);
    return isPromise(found) ? found.then(run) : run(found);
  };
}
