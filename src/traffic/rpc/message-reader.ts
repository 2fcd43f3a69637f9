import { isQuorateError, MalformedError, type QuorateError } from '../../core/errors.ts';
import { isErrorOf } from '../../core/realms.ts';
import { RequestError } from '../../host/requests/request.ts';
import { SMALL_BYTES } from './budget.ts';
import { COMPRESSED, tooLarge, type Envelope, type Framing } from './envelopes.ts';
import type { InputQuota } from './memory.ts';

/** The limits on incoming messages. */
export interface MessageLimits {
  readonly maxBytes: number;
  /** The advice to include in the `too-large` error. */
  readonly remedy: string;
  /** The memory quota. Without one, large messages never wait. */
  readonly quota?: InputQuota | undefined;
}

/** Reads a peer's messages in any HTTP-based protocol, and applies backpressure while they are unread. */
export abstract class MessageReader {
  readonly #framing: Framing;
  readonly #encoding: string;
  readonly #limits: MessageLimits;
  readonly #queue: Envelope[] = [];
  /** The index of the next unread message in `#queue`. */
  #readIndex = 0;
  #state: 'open' | 'ended' | { readonly reason: unknown } = 'open';
  /** The first reason given to `fail`. */
  #failure: { readonly reason: unknown } | undefined;
  #wakeUp: PromiseWithResolvers<void> | undefined;
  readonly #add = (message: Envelope): void => void this.#queue.push(message);

  /** @param encoding - the compression that the headers name */
  constructor(framing: Framing, limits: MessageLimits, encoding = 'identity') {
    this.#framing = framing;
    this.#encoding = encoding;
    this.#limits = limits;
  }

  /** Requests more data. The source then calls `push` or `end`. */
  protected abstract resume(): void;
  /** Tells the source that no more data is needed. */
  protected abstract discard(): void;
  /** Decompresses a message. @throws RangeError or QuorateError as soon as the result is too large */
  protected abstract gunzip(bytes: Uint8Array, maxBytes: number): Promise<Uint8Array>;

  /** Consumes a chunk. Returns `false` if the source must pause. */
  protected push(chunk: Uint8Array): boolean {
    const hasUnread = this.#queue.length > 0;
    const { quota } = this.#limits;
    quota?.budget.recordProgress(quota, chunk.length);
    this.#step(() => this.#framing.push(chunk, this.#add));
    return this.#state !== 'open' || !(hasUnread || this.#needsMemory);
  }

  /** Signals the end of the input. */
  end(): void {
    this.#step(() => {
      this.#framing.end(this.#add);
      this.#state = 'ended';
    });
  }

  /**
   * Returns the next message, or `undefined` after the last. Not for concurrent use. A reset stream may appear to end
   * normally, so its owner must detect the reset and call `fail`.
   *
   * @throws MalformedError; QuorateError with code `too-large`; the reason of `fail`
   */
  async next(): Promise<Uint8Array | undefined> {
    while (this.#queue.length === 0) {
      if (this.#state === 'ended') return undefined;
      if (this.#state !== 'open') throw this.#state.reason;
      if (this.#needsMemory) {
        await this.#limits.quota!.growTo(this.#framing.bufferedBytes);
        continue;
      }
      this.resume();
      await (this.#wakeUp ??= Promise.withResolvers<void>()).promise;
    }
    const { flags, bytes } = this.#queue[this.#readIndex++]!;
    if (this.#readIndex === this.#queue.length) this.#queue.length = this.#readIndex = 0;
    return flags === 0 ? bytes : this.#decompress(flags, bytes);
  }

  /** Discards all unread and future messages, and makes `next` throw `reason`. */
  fail(reason: unknown): void {
    this.#queue.length = this.#readIndex = 0;
    this.#state = this.#failure ??= { reason };
    this.#limits.quota?.release();
    this.discard();
    this.#wakeReader();
  }

  get #needsMemory(): boolean {
    const { quota } = this.#limits;
    const { bufferedBytes } = this.#framing;
    return bufferedBytes > SMALL_BYTES && quota !== undefined && bufferedBytes > quota.budget.reservedBytes(quota);
  }

  /** Runs a parsing step and records any error. Messages parsed before the error remain readable. */
  #step(action: () => void): void {
    if (this.#state !== 'open') return;
    try {
      action();
    } catch (reason) {
      this.#state = { reason };
      this.discard();
    }
    this.#wakeReader();
  }

  #wakeReader(): void {
    this.#wakeUp?.resolve();
    this.#wakeUp = undefined;
  }

  async #decompress(flags: number, bytes: Uint8Array): Promise<Uint8Array> {
    const { maxBytes, remedy, quota } = this.#limits;
    if (flags !== COMPRESSED) throw new MalformedError(`a message has the flags ${flags}, which are invalid here`);
    if (this.#encoding !== 'gzip')
      throw new MalformedError(`a message is compressed, but its encoding is ${this.#encoding.slice(0, 40)}; use gzip`);
    // Gzip ends with the uncompressed size as 4 little-endian bytes, so two final zeros mean less than 64 KiB. The
    // sender can lie, so this is only a hint.
    const seemsSmall = !bytes.at(-1) && !bytes.at(-2);
    const small = seemsSmall ? await this.#tryGunzip(Math.min(SMALL_BYTES, maxBytes), bytes) : undefined;
    if (small !== undefined) return small;
    // Reserve up front: gunzip cannot wait for memory.
    await quota?.growTo(Math.min(maxBytes, quota.budget.maxBytes / 4));
    const large = await this.#tryGunzip(maxBytes, bytes);
    if (large === undefined) throw tooLarge(maxBytes, remedy);
    return large;
  }

  /** Decompresses a message. Returns `undefined` if the result exceeds `maxBytes`. */
  async #tryGunzip(maxBytes: number, bytes: Uint8Array): Promise<Uint8Array | undefined> {
    if (this.#failure !== undefined) throw this.#failure.reason;
    try {
      return await this.gunzip(bytes, maxBytes);
    } catch (cause) {
      if (isErrorOf(cause, RangeError) || isQuorateError(cause)) return undefined;
      throw new MalformedError('a message is not valid gzip', { cause });
    }
  }
}

/**
 * Reads the input of a method with no input stream.
 *
 * @throws RequestError with code `not-supported` unless there is exactly one message
 */
export async function readSingleMessage(messages: MessageReader): Promise<Uint8Array> {
  const bytes = await messages.next();
  if (bytes === undefined) throw wrongCount('none');
  if ((await messages.next()) !== undefined) throw wrongCount('several');
  return bytes;
}

function wrongCount(count: string): QuorateError {
  return new RequestError('not-supported', `this method takes one message, and got ${count}`);
}

/** Validates a request's compression encoding. @throws RequestError with code `unsupported-type` */
export function checkEncoding(encoding: string | null | undefined): string {
  const name = encoding ? encoding.toLowerCase() : 'identity';
  if (name === 'identity' || name === 'gzip') return name;
  throw new RequestError('unsupported-type', `the compression ${name.slice(0, 40)} is not supported; use gzip`);
}
