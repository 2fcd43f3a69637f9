/**
 * Builds an RPC server's routing table: for each method, its codecs, and its handler wrapped in validation and
 * middleware.
 */
import { isPromise } from '../../core/callback-results.ts';
import { isInstance } from '../../core/copies.ts';
import { InvalidOptionError, isQuorateError, QuorateError, type Outcome } from '../../core/errors.ts';
import { withUnknownOutcome } from '../../core/outcome.ts';
import { onAbort } from '../../core/waiting/index.ts';
import { RequestError } from '../../host/requests/request.ts';
import { ServedCall, type CallContext } from './call-context.ts';
import { COMMON_CODECS, JSON_TYPE, PROTOBUF_TYPE, type CallCodec, type MethodCodecs } from './codecs.ts';
import {
  andThen,
  checkedItems,
  checkValue,
  isUnchecked,
  messageOf,
  isNoInput,
  isNoOutput,
  streamsOutput,
  type AnySchema,
  type CheckedInputOf,
  type Method,
  type Methods,
  type OutputOf,
  type ServiceDefinition,
  type StreamKind,
} from './contract.ts';
import { wrapOutput, hasNoInput } from './exact-wire.ts';
import { exactJson, json } from './json.ts';
import { compose, type Handler, type Middleware } from './middleware.ts';
import { outputStepsOf, withoutUnknownFields } from './parsed-output.ts';
import { isAnyIterable, mapItems } from './streams/send-each.ts';

/**
 * The handler of a method. To return your own error code, throw a `RequestError`. Its default outcome, `failed`, tells
 * the caller that the call had no effect. Other errors reach the caller as `internal`, without their message.
 */
export type MethodHandler<M extends Method> = M['stream'] extends 'none'
  ? (input: CheckedInputOf<M>, context: CallContext) => OutputOf<M> | Promise<OutputOf<M>>
  : StreamHandler<M>;

/** The handler of a streaming method: the input, the output or both are async iterables. */
export type StreamHandler<M extends Method> = (
  input: M['stream'] extends 'server' ? CheckedInputOf<M> : AsyncIterable<CheckedInputOf<M>>,
  context: CallContext,
) => M['stream'] extends 'client'
  ? OutputOf<M> | Promise<OutputOf<M>>
  : AsyncIterable<OutputOf<M>> | Iterable<OutputOf<M>> | Promise<AsyncIterable<OutputOf<M>> | Iterable<OutputOf<M>>>;

/** A handler for each method of a service. */
export type Handlers<M extends Methods> = { readonly [Name in keyof M]: MethodHandler<M[Name]> };

/** A service with its handlers. Made by {@link implement}. */
export interface Implementation {
  readonly service: ServiceDefinition;
  /** The handlers, by method name. */
  readonly handlers: Readonly<Record<string, (input: never, context: CallContext) => unknown>>;
}

/**
 * Binds a handler to each method of a service. Pass the result to `rpcServer`.
 *
 * @throws InvalidOptionError if a handler is missing
 */
export function implement<M extends Methods>(service: ServiceDefinition<M>, handlers: Handlers<M>): Implementation {
  for (const name of Object.keys(service.methods)) {
    const handler: unknown = handlers[name];
    if (typeof handler !== 'function') throw new InvalidOptionError(`handlers.${name}`, handler, 'a function');
  }
  return { service, handlers };
}

/** The handler and codecs that serve one method. */
export interface Route {
  readonly service: string;
  readonly method: string;
  readonly stream: StreamKind;
  readonly takesInput: boolean;
  /** Whether the user's schema validates the input, and so may copy it or list an issue for each of its values. */
  readonly hasInputSchema: boolean;
  /** The handler, wrapped in all middleware. */
  readonly handler: Handler<CallContext>;
  /** The method's codecs, by content type. */
  readonly codecs: ReadonlyMap<string, MethodCodecs>;
}

/** The routes of all methods, by `service/method` and by their names in `.proto` files. @throws InvalidOptionError */
export function buildRoutes(
  implementations: readonly Implementation[],
  middleware: readonly Middleware<CallContext>[],
  codecs: readonly CallCodec[],
): ReadonlyMap<string, Route> {
  const routes = new Map<string, Route>();
  for (const { service, handlers } of implementations) {
    for (const [name, method] of Object.entries(service.methods)) {
      const path = `${service.name}/${name}`;
      if (routes.has(path)) throw new InvalidOptionError('services', path, 'listed only once');
      const bound = handlers[name]!.bind(handlers) as Handler<CallContext>;
      const handler = withOutputSteps(method, bound, middleware);
      const methodCodecs = codecsOf([...ownCodecsOf(service), ...codecs], service.name, name);
      const [stream, takesInput] = [method.stream, !isNoInput(method.input)];
      routes.set(path, {
        service: service.name,
        method: name,
        stream,
        takesInput,
        hasInputSchema: messageOf(method.input)?.hasUserSchema ?? !isUnchecked(method.input),
        handler,
        codecs: methodCodecs,
      });
    }
  }
  for (const route of [...routes.values()]) {
    const path = route.codecs.get(PROTOBUF_TYPE)?.path;
    if (path !== undefined && !routes.has(path)) routes.set(path, route);
  }
  return routes;
}

/**
 * A method's codecs for a content type over gRPC and Connect. There, JSON means ProtoJSON if the method has Protobuf
 * types.
 */
export function standardCodecsOf({ codecs }: Route, type: string): MethodCodecs | undefined {
  const methodCodecs = (type === JSON_TYPE ? codecs.get(PROTOBUF_TYPE)?.json : undefined) ?? codecs.get(type);
  return methodCodecs?.input === json ? EXACT_JSON : methodCodecs;
}

const EXACT_JSON: MethodCodecs = { input: exactJson, output: exactJson };

/** A service's own codecs. For a service from a `.proto` file, JSON always means ProtoJSON. */
function ownCodecsOf({ codec }: ServiceDefinition): CallCodec[] {
  return codec === undefined ? [] : [codec, { type: JSON_TYPE, of: (...names) => codec.of(...names)?.json }];
}

function codecsOf(codecs: readonly CallCodec[], service: string, method: string): Route['codecs'] {
  const byType = new Map<string, MethodCodecs>();
  for (const codec of codecs) {
    const methodCodecs = codec.of(service, method);
    if (methodCodecs !== undefined && !byType.has(codec.type)) byType.set(codec.type, methodCodecs);
  }
  for (const [type, codec] of COMMON_CODECS) byType.getOrInsert(type, { input: codec, output: codec });
  return byType;
}

/** Wraps a handler in its middleware, and in the steps that parse and format its outputs. */
function withOutputSteps(
  method: Method,
  handler: Handler<CallContext>,
  middleware: readonly Middleware<CallContext>[],
): Handler<CallContext> {
  const { parse, format } = outputStepsOf(method.output);
  const isStream = streamsOutput(method.stream);
  const parsedOutputs = parse && !isStream && middleware.length > 0 ? new WeakSet<object>() : undefined;
  let parsing = handler;
  if (isStream) {
    parsing = (input, context) => {
      const call = asServedCall(context);
      const formatItem = (item: unknown): unknown => format(item, call);
      const mapItem = parse ? (item: unknown): unknown => andThen(parse(item), formatItem) : formatItem;
      // `streamingHandler` rejects an output that is not iterable.
      return andThen(handler(input, context), (items) => (isAnyIterable(items) ? mapItems(items, mapItem) : items));
    };
  } else if (parse !== undefined || isNoOutput(method.output)) {
    const parseOrDrop = parse ?? ((): void => {});
    parsing = (input, context) =>
      andThen(andThen(handler(input, context), parseOrDrop), (parsed) => asServedCall(context).asParsed(parsed));
  }
  const composed = compose(middleware, withValidation(method, parsing));
  // The output of a stream is only the number of items sent. The items themselves are formatted above.
  const formatResult = isStream ? wrapOutput : format;
  const finish = (output: unknown, call: ServedCall): unknown => {
    if (output === undefined && middleware.length > 0) call.warnIfOutputLost();
    const isSubstitute = typeof output === 'object' && output !== null && parsedOutputs?.has(output) === false;
    if (!isSubstitute) return formatResult(output, call);
    return withoutUnknownFields(parse!, output).then((picked) => format(picked, call));
  };
  return (input, context) => {
    const call = asServedCall(context);
    const isUndefined = input === null && (isNoInput(method.input) || hasNoInput(call.asArrived));
    call.parseOutput = parse;
    call.parsedOutputs = parsedOutputs;
    const output = composed(isUndefined ? undefined : input, call);
    return isPromise(output) ? Promise.resolve(output).then((value) => finish(value, call)) : finish(output, call);
  };
}

/** Wraps a handler so that its input is validated first. */
function withValidation(method: Method, handler: Handler<CallContext>): Handler<CallContext> {
  const { input: schema, stream } = method;
  if (stream !== 'none') return streamingHandler(method, handler);
  const begin: Handler<CallContext> = (input, context) => {
    asServedCall(context).hasBegun = true; // from here on, the call may take effect
    return (asServedCall(context).returned = handler(input, context));
  };
  if (isUnchecked(schema)) return begin;
  return (input, context) => {
    const value = checkInput(schema, input, asServedCall(context), 'failed');
    return isPromise(value) ? value.then((validated) => begin(validated, context)) : begin(value, context);
  };
}

/** Validates an input or an item. May return a promise. @throws RequestError */
function checkInput(schema: AnySchema, input: unknown, call: ServedCall, outcome: Outcome): unknown {
  if (isUnchecked(schema)) return input;
  const value = checkValue(schema, input, 'input', outcome);
  if (value === input || messageOf(schema)?.hasUserSchema !== false) return value;
  call.holdInput(value); // a message from another codec has gained its default values
  return value;
}

/** Counts and validates an item. Its error has the outcome `unknown`, because earlier items have been handled. */
function checkItem(schema: AnySchema, item: unknown, call: ServedCall): unknown {
  try {
    call.holdInput(item);
    return checkInput(schema, item, call, 'unknown');
  } catch (error) {
    throw isQuorateError(error) ? withUnknownOutcome(error) : error;
  }
}

/** Like {@link withValidation}, for a streaming method. The call lasts until its streams end, for middleware too. */
function streamingHandler({ input: schema, stream }: Method, handler: Handler<CallContext>): Handler<CallContext> {
  return async (input, context) => {
    const call = asServedCall(context);
    const { streams } = call;
    if (streams === undefined) {
      throw new RequestError(
        'not-supported',
        'this method uses a stream, but was called without one; compare the contracts of both sides',
      );
    }
    const handlerInput =
      stream === 'server'
        ? await checkInput(schema, input, call, 'failed')
        : checkedItems(streams, 'input', [context.signal], (item) => checkItem(schema, item, call));
    const { signal } = context;
    const unwatch = onAbort(signal, () => streams.fail(signal.reason));
    try {
      signal.throwIfAborted();
      call.hasBegun = true;
      if (stream !== 'server') streams.accept();
      const output = await handler(handlerInput, context);
      if (stream === 'client') return (call.returned = output);
      if (!isAnyIterable(output))
        throw new TypeError('the handler of a stream must return its items, as an async generator does');
      await streams.sendAll(output, (error) => call.report(error));
      return streams.sent;
    } finally {
      unwatch();
    }
  };
}

function asServedCall(context: CallContext): ServedCall {
  if (isInstance(context, ServedCall)) return context;
  throw new QuorateError('invalid-middleware', 'a middleware replaced the context; pass the original context to next');
}
