import type { Codec } from '../../core/codec.ts';
import { InvalidOptionError, TimeoutError } from '../../core/errors.ts';
import type { Warner } from '../../core/report.ts';
import { checkSignal } from '../../core/waiting/index.ts';
import { encodeMessage, type MethodCodecs } from './codecs.ts';
import { isBareType, type Method, type StreamKind } from './contract.ts';
import { isPlainJson, checkUnconverted } from './json.ts';
import { copyMetadata, propagateMetadata, type Metadata } from './metadata.ts';
import type { Call } from './middleware.ts';
import type { CallHead } from './wire.ts';

/** Options of one call. */
export interface CallOptions {
  /** A signal that cancels the call when it aborts, on the server too. The call may still have had an effect. */
  readonly signal?: AbortSignal | undefined;
  /**
   * How long the call may take with all its attempts, in milliseconds. The server learns how much is left.
   *
   * @defaultValue the method's timeout, or else the client's
   */
  readonly timeoutMs?: number | undefined;
  /** Metadata to send with the input: see {@link Metadata}. @defaultValue none */
  readonly metadata?: Readonly<Metadata> | undefined;
  /**
   * The context of the handler that makes this call. The call inherits the handler's deadline, cancellation, trace and
   * `global-` metadata. To let the call outlive the handler, pass only the metadata:
   * `within: { metadata: context.metadata }`.
   *
   * @defaultValue none
   */
  readonly within?: Within | undefined;
  /** The key that a hashing balancer uses to pick the server. @defaultValue none */
  readonly key?: string | undefined;
  /**
   * Called with the response metadata: first the headers, if there are any, then the trailers, even after an error. If
   * the call is retried, the headers and trailers reported last belong to its result. Only `grpcClient` supports this
   * option.
   *
   * @defaultValue none
   */
  readonly onMetadata?: ((metadata: Metadata, part: 'headers' | 'trailers') => void) | undefined;
}

/** What a nested call inherits from its parent call. */
export interface Within {
  readonly metadata?: Readonly<Metadata> | undefined;
  readonly timeLeftMs?: number;
  readonly signal?: AbortSignal | undefined;
}

const NO_OPTIONS: CallOptions = {};

/** A method's definition, with its service name and method name. */
export interface CalledMethod {
  readonly service: string;
  readonly name: string;
  readonly head: CallHead;
  readonly method: Method;
  readonly warner: Warner;
}

/** The consumer of a server's response stream. */
export interface ItemReader {
  readonly onItems: (items: AsyncIterable<unknown>) => void;
  /** Resolves when the consumer has finished, or rejects with its error. */
  readonly done: Promise<void>;
}

/** An outgoing call, as client middleware sees it. */
export class OutgoingCall implements Call {
  readonly service: string;
  readonly method: string;
  /** @internal */
  readonly head: CallHead;
  readonly metadata: Metadata;
  readonly timeoutMs: number;
  readonly signal: AbortSignal | undefined;
  readonly key: string | undefined;
  /** Whether the call may be retried even if it may have had an effect. */
  readonly idempotent: boolean;
  /** Which side sends a stream. */
  readonly stream: StreamKind;
  /** @internal */
  readonly onMetadata: CallOptions['onMetadata'];
  /** The consumer of the response stream. @internal */
  reader: ItemReader | undefined = undefined;
  /** Whether streaming has started, so that the call can no longer be retried. @internal */
  isTaken = false;
  /** Whether the handler gets the caller's type of input, although no schema restores it. @internal */
  readonly isInputUnchecked: boolean;

  /**
   * Creates a call. Its signal is `options.signal` if that is set, and otherwise `options.within.signal`.
   *
   * @throws TimeoutError with outcome `failed` if no time is left
   * @throws the signal's reason if the signal has already aborted
   * @throws InvalidOptionError if an option is invalid
   */
  constructor(
    { service, name, head, method, warner }: CalledMethod,
    defaultMs: number,
    options: CallOptions = NO_OPTIONS,
  ) {
    const { within, metadata, key } = options;
    this.stream = method.stream;
    const ownMs = options.timeoutMs ?? method.timeoutMs ?? (method.stream === 'none' ? defaultMs : Infinity);
    this.service = service;
    this.method = name;
    this.head = head;
    this.metadata = metadata ? copyMetadata(metadata) : {};
    this.timeoutMs = within?.timeLeftMs === undefined ? ownMs : Math.min(ownMs, within.timeLeftMs);
    this.signal = checkSignal(options.signal ?? within?.signal);
    this.key = key;
    this.onMetadata = options.onMetadata;
    this.idempotent = method.idempotent;
    this.isInputUnchecked = isBareType(method.input);
    if (within?.metadata !== undefined) propagateMetadata(within.metadata, this.metadata, warner);
    if (this.timeoutMs > 0) return;
    if (Number.isNaN(this.timeoutMs))
      throw new InvalidOptionError('timeoutMs', ownMs, 'a number of milliseconds, or Infinity for no limit');
    throw new TimeoutError(`${service}/${name}`, 0, { outcome: 'failed' });
  }
}

/** Encodes an input or one of its items as a message. @throws NotEncodableError */
export function encodeInput(call: OutgoingCall, codecs: MethodCodecs, input: unknown): Uint8Array {
  const bytes = encodeMessage(codecs, 'input', input);
  checkJsonInput(call, codecs.input, input);
  return bytes;
}

/** Refuses an input whose type JSON changes, unless a schema restores it. @throws NotEncodableError */
export function checkJsonInput(call: OutgoingCall, codec: Codec, input: unknown): void {
  if (call.isInputUnchecked && isPlainJson(codec)) checkUnconverted(input);
}
