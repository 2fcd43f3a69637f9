/**
 * Builds the object that `client.service(...)` returns: one function per method, which runs the middleware, sends the
 * call and validates the output.
 */
import { isPromise } from '../../core/callback-results.ts';
import { unpackTypes } from '../../core/codec/value-types.ts';
import { ClosedError, InvalidOptionError } from '../../core/errors.ts';
import { checkOptionKeys } from '../../core/options.ts';
import { processWarner, type Warner } from '../../core/report.ts';
import { checkSignal, withAnySignal } from '../../core/waiting/index.ts';
import { JSON_TYPE, preferredCodecs, type CallCodec } from './codecs.ts';
import {
  checkedItems,
  checkValue,
  isUnchecked,
  isNoOutput,
  streamsInput,
  streamsOutput,
  type AnySchema,
  type CheckedOutputOf,
  type InputOf,
  type Method,
  type Methods,
  type ServiceDefinition,
} from './contract.ts';
import { markCallError } from './errors.ts';
import { announceWrapperSupport, isParsedWrapper, unwrapOutput } from './exact-wire.ts';
import { compose, type Handler, type Middleware } from './middleware.ts';
import { OutgoingCall, type CallOptions, type ItemReader } from './outgoing-call.ts';
import { isAnyIterable } from './streams/send-each.ts';
import { CallHead } from './wire.ts';

/** A function for each method of a service: `await stock.reserve({ item: 'a' }, { timeoutMs: 100 })`. */
export type ServiceClient<M extends Methods = Methods> = {
  readonly [Name in keyof M]: M[Name]['stream'] extends 'none'
    ? (input: InputOf<M[Name]>, options?: CallOptions) => Promise<CheckedOutputOf<M[Name]>>
    : StreamCall<M[Name]>;
};

/** Calls a streaming method. A server stream starts when you first read it, and ends when you stop iterating. */
export type StreamCall<M extends Method> = (
  input: M['stream'] extends 'server' ? InputOf<M> : AsyncIterable<InputOf<M>> | Iterable<InputOf<M>>,
  options?: CallOptions,
) => M['stream'] extends 'client' ? Promise<CheckedOutputOf<M>> : AsyncGenerator<CheckedOutputOf<M>, void, undefined>;

/** The settings that all calls of a client share. */
export interface ClientSettings {
  readonly middleware: readonly Middleware<OutgoingCall>[];
  /** The default timeout of a call, in milliseconds, used if neither the call nor its method sets one. */
  readonly timeoutMs: number;
  /** Sends the call to a server, and returns the answer. */
  readonly send: (input: unknown, call: OutgoingCall) => Promise<unknown>;
  /** @internal */
  readonly warner?: Warner;
  /** The client's option `codecs`. */
  readonly codecs?: readonly CallCodec[];
}

/** Creates the client object of a service, with one function per method. */
export function serviceClient<M extends Methods>(
  service: ServiceDefinition<M>,
  settings: ClientSettings,
): ServiceClient<M> {
  const { methods } = service;
  const calls = Object.entries(methods).map(([name, method]) => {
    const send = announcingSend(service, name, settings);
    return [name, createMethodCaller(service.name, name, method, { ...settings, send })];
  });
  return Object.freeze(Object.fromEntries(calls)) as ServiceClient<M>;
}

/**
 * Unwraps an output or a stream item that the server has parsed, and parses any other. May return a promise.
 *
 * @throws RequestError with code `invalid-output`
 */
function readOutput(schema: AnySchema, response: unknown): unknown {
  if (isNoOutput(schema)) return undefined;
  const output = unwrapOutput(response);
  if (!isParsedWrapper(response)) return isUnchecked(schema) ? output : checkValue(schema, output, 'output');
  const message = Object(output) as { readonly output?: unknown };
  unpackTypes(message);
  return message.output;
}

/** Sends the calls of a method so that `undefined` and `null` stay distinct, and outputs are parsed only once. */
function announcingSend(
  service: ServiceDefinition,
  name: string,
  { send, codecs = [] }: ClientSettings,
): ClientSettings['send'] {
  // `undefined` is sent in a wrapper object, which a codec with its own schema, such as Protobuf, cannot encode.
  const supportsWrappers = preferredCodecs(service.codec, codecs).every(
    (codec) => codec.type === JSON_TYPE || codec.of(service.name, name) === undefined,
  );
  if (!supportsWrappers) return send;
  return (input, call) => {
    announceWrapperSupport(call, input);
    return send(input, call);
  };
}

const CALL_KEYS = 'signal timeoutMs metadata within key onMetadata';

type AnyCall = (input: unknown, options?: CallOptions) => unknown;

function createMethodCaller(service: string, name: string, method: Method, settings: ClientSettings): AnyCall {
  const { timeoutMs, middleware, send, warner = processWarner } = settings;
  const { output, stream } = method;
  const isStream = streamsOutput(stream);
  const handler = compose(middleware, isStream ? untilRead(send) : withValidation(method, send));
  const path = `${service}/${name}`;
  const called = { service, name, head: new CallHead(path), method, warner };
  const begin: StartCall = (input, options, reader) => {
    try {
      const call = new OutgoingCall(called, timeoutMs, options);
      if (streamsInput(stream) && !isAnyIterable(input))
        throw new InvalidOptionError('input', input, 'an async iterable or a list, since the method takes a stream');
      call.reader = reader;
      const result = handler(input, call);
      return result instanceof Promise ? result : Promise.resolve(result); // middleware may have returned a plain value
    } catch (error) {
      return Promise.reject(error);
    }
  };
  if (!isStream) {
    return (input, options) => {
      if (options === undefined) return begin(input);
      const hasBothSignals =
        checkOptionKeys(path, options, CALL_KEYS, warner).signal !== undefined && options.within?.signal !== undefined;
      return hasBothSignals ? withBothSignals(begin, input, options) : begin(input, options);
    };
  }
  return (input, options) => itemsOf(begin, output, input, checkOptionKeys(path, options, CALL_KEYS, warner));
}

type StartCall = (input: unknown, options?: CallOptions, reader?: ItemReader) => Promise<unknown>;

/** Starts a call that aborts when either its own signal or its parent's does. */
async function withBothSignals(begin: StartCall, input: unknown, options: CallOptions): Promise<unknown> {
  const signals = [checkSignal(options.signal), checkSignal(options.within?.signal)];
  return withAnySignal(signals, (signal) => begin(input, { ...options, signal }));
}

/** Yields the items of a server stream. The call starts on the first read. */
async function* itemsOf(
  begin: StartCall,
  schema: AnySchema,
  input: unknown,
  options: CallOptions = {},
): AsyncGenerator<unknown, void> {
  const controller = new AbortController();
  const consumed = Promise.withResolvers<void>();
  const signals = [checkSignal(options.signal), checkSignal(options.within?.signal), controller.signal];
  let ended: Promise<unknown>;
  const opened = new Promise<AsyncIterable<unknown>>((onItems, reject) => {
    const reader = { onItems, done: consumed.promise };
    ended = withAnySignal(signals, (signal) => begin(input, { ...options, signal }, reader));
    ended.catch(reject);
  });
  try {
    yield* checkedItems(await opened, 'output', signals, (item) => readOutput(schema, item));
    consumed.resolve();
    await ended!;
  } catch (error) {
    markCallError(error);
    consumed.promise.catch(() => {}); // avoid an unhandled rejection if the call failed first
    consumed.reject(error);
    controller.abort(error);
    throw error;
  } finally {
    consumed.resolve();
    controller.abort(new ClosedError('the reader of the stream'));
  }
}

/**
 * Keeps a streaming call open for middleware until the consumer has read all items, since an item may still fail
 * validation.
 */
function untilRead(send: ClientSettings['send']): Handler<OutgoingCall> {
  return async (input, call) => {
    await send(input, call);
    await call.reader!.done;
  };
}

/** Wraps `send` so that the output is validated. */
function withValidation({ output: schema }: Method, send: ClientSettings['send']): Handler<OutgoingCall> {
  return async (input, call) => {
    try {
      const value = readOutput(schema, await send(input, call));
      return isPromise(value) ? await value : value;
    } catch (error) {
      markCallError(error);
      throw error;
    }
  };
}
