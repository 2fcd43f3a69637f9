import { InvalidOptionError, QuorateError } from '../core/index.js';
import { RequestError } from '../host/index.js';
import { isPromise } from '../host/internal.js';
import { onAbort } from '../waiting/index.js';
import { ServedCall, type CallContext } from './call-context.js';
import { checkedItems, checkValue } from './check-value.js';
import { COMMON_CODECS, type CallCodec, type MethodCodecs } from './codecs.js';
import { isUnchecked, type Method, type StreamKind } from './contract.js';
import type { Implementation } from './implement.js';
import { compose, type Handler, type Middleware } from './middleware.js';

/** What answers the calls of a method. */
export interface Route {
  readonly service: string;
  readonly method: string;
  readonly stream: StreamKind;
  /** With all middleware around it. */
  readonly handler: Handler<CallContext>;
  /** What can write its values, by content type. */
  readonly codecs: ReadonlyMap<string, MethodCodecs>;
}

/** The routes of all methods, by `service/method`. @throws InvalidOptionError */
export function routesOf(
  implementations: readonly Implementation[],
  middleware: readonly Middleware<CallContext>[],
  codecs: readonly CallCodec[],
): ReadonlyMap<string, Route> {
  const routes = new Map<string, Route>();
  for (const { service, handlers } of implementations) {
    for (const [name, method] of Object.entries(service.methods)) {
      const path = `${service.name}/${name}`;
      if (routes.has(path)) throw new InvalidOptionError('services', path, 'there once');
      const handler = compose(middleware, checked(method, handlers[name] as Handler<CallContext>));
      const { stream } = method;
      routes.set(path, {
        service: service.name,
        method: name,
        stream,
        handler,
        codecs: codecsOf(codecs, service.name, name),
      });
    }
  }
  return routes;
}

function codecsOf(codecs: readonly CallCodec[], service: string, method: string): Route['codecs'] {
  const found = new Map<string, MethodCodecs>();
  for (const codec of codecs) {
    const own = codec.of(service, method);
    if (own !== undefined && !found.has(codec.type)) found.set(codec.type, own);
  }
  for (const [type, codec] of COMMON_CODECS) if (!found.has(type)) found.set(type, { input: codec, output: codec });
  return found;
}

/** A handler that gets only input which the schema has passed. */
function checked(method: Method, handler: Handler<CallContext>): Handler<CallContext> {
  const { input: schema, stream } = method;
  if (stream !== 'none') return streaming(method, handler);
  const begin: Handler<CallContext> = (input, context) => {
    served(context).hasBegun = true; // from now on it may have an effect
    return handler(input, context);
  };
  if (isUnchecked(schema)) return begin;
  return (input, context) => {
    const value = checkValue(schema, input, 'input');
    return isPromise(value) ? value.then((later) => begin(later, context)) : begin(value, context);
  };
}

/** The same for a method with streams: the call ends with them, also for middleware. */
function streaming({ input: schema, stream }: Method, handler: Handler<CallContext>): Handler<CallContext> {
  return async (input, context) => {
    const call = served(context);
    const { streams } = call;
    if (streams === undefined) {
      throw new RequestError('not-supported', 'this method sends or takes a stream, which the caller did not open');
    }
    const given = stream === 'server' ? await checkValue(schema, input, 'input') : checkedItems(streams, schema);
    const { signal } = context;
    const unwatch = onAbort(signal, () => streams.fail(signal.reason));
    try {
      signal.throwIfAborted();
      call.hasBegun = true;
      if (stream !== 'server') streams.accept();
      const output = await handler(given, context);
      if (stream === 'client') return output;
      await streams.sendAll(output as AsyncIterable<unknown>);
      return streams.sent;
    } finally {
      unwatch();
    }
  };
}

function served(context: CallContext): ServedCall {
  if (context instanceof ServedCall) return context;
  throw new QuorateError('invalid-middleware', 'a middleware gave on another context; it must pass on the one it got');
}
