import { InvalidOptionError } from '../../../core/errors.ts';
import { checkNumber, checkOptionKeys } from '../../../core/options.ts';
import { type LogOptions, Reporter } from '../../../core/report.ts';
import { RequestError } from '../../../host/requests/request.ts';
import { CallLimit } from '../call-limit.ts';
import { JSON_TYPE } from '../codecs.ts';
import { MessageMemory } from '../memory.ts';
import type { RpcServer } from '../server.ts';
import { ConnectCall } from './connect/call.ts';
import { STREAM_TYPES, VERSION_HEADER } from './connect/wire.ts';
import { PlainCall } from './plain-call.ts';
import { checkPrefix } from './serving.ts';
import { contentTypeOf } from './wire.ts';

/** Options of {@link httpHandler}. */
export interface HttpHandlerOptions extends LogOptions {
  /** The path prefix before the service name, such as `/api`. @defaultValue `''` */
  readonly prefix?: string;
  /** The maximum size of a body, or of one item of a stream, in bytes. @defaultValue 1 MiB, as in nginx */
  readonly maxBodyBytes?: number;
  /**
   * The maximum number of open single calls, and separately of open streams. A cancelled call counts until its handler
   * ends. Further calls fail with the code `overloaded`.
   *
   * @defaultValue 10000
   */
  readonly maxCalls?: number;
  /** The value of the `WWW-Authenticate` header in responses with status 401. @defaultValue `'Bearer'` */
  readonly challenge?: string;
  /**
   * Called when the handler cannot read a request because of a server-side error, as when a framework has already
   * read the body, and when it drops a response that a client does not read. Errors of calls go
   * to the `onError` of the server.
   *
   * @defaultValue none: the errors go to `log`
   */
  readonly onError?: ((error: unknown) => void) | undefined;
}

/**
 * Serves RPC calls over HTTP. Returns a `fetch`-style handler; in Node.js, serve it with `fetchListener` from
 * `quorate/http/node`. Its optional second argument, such as Hono's `c`, becomes `request` in the call's context.
 *
 * A call is `POST /service/method`. The content type selects JSON, MessagePack or one of the server's `codecs`. The
 * response uses the same format, or the one that `accept` asks for. An error is
 * `{ code, message, outcome, details, retryAfterMs }` with status 400 or above. Headers become metadata, and the header
 * `timeout-ms` sets the timeout.
 *
 * Streams are JSON lines (`application/x-ndjson`). Each request line is one item. Each response line is
 * `{"result": item}`, and the last is `{"end": count}` or `{"error": error}`.
 *
 * Requests with `connect-protocol-version` or a Connect-only content type are served with the Connect protocol.
 *
 * - The `onError` of `httpHandler` is called for bodies that a framework has already read, and for stalled responses.
 *   Handler errors go to the server's `onError`.
 *
 * A browser's request without a content type is refused with status 403 if it comes from another origin. A request
 * without a body has the input `undefined`.
 *
 * `httpClient` adds `; quorate=parsed` to the content type. The server then marks the output as parsed, and lists its
 * dates and bytes. It refuses other class instances. Callers such as curl get the parsed value alone, with dates as ISO
 * strings.
 *
 * A client with Protobuf or a custom codec parses the server's result again. If that would change the value, the call
 * fails with `invalid-output`. Over HTTP, the server recognises such a client by an `Accept` header without wildcards. A
 * unary JSON call without `timeout-ms` could be from any caller, so it gets such a value as
 * `application/vnd.quorate.parsed+json`, which `httpClient` refuses with `not-rpc`. Other callers can send
 * `quorate-parsed: plain` to skip this check.
 *
 * `undefined` arrives as `null` with Protobuf or a custom codec, and as an item of a client stream. A schema such as
 * `z.string().optional()` still restores it.
 *
 * Connect is selected by the header `connect-protocol-version`, by the content types `application/proto`,
 * `application/connect+proto` and `application/connect+json`, or by `connect=v1` in a GET. gRPC and gRPC-Web get 415.
 *
 * In Connect, the header `connect-timeout-ms` sets the deadline. An unreadable body in a unary call is
 * `invalid_argument`. Error details above 1 MiB are left out.
 *
 * A stream sends its headers with the first item over Connect, and at its first `await` or `yield` over plain HTTP. An
 * error response has `Retry-After` if that time is known.
 *
 * @throws InvalidOptionError
 */
export function httpHandler(
  server: RpcServer,
  options: HttpHandlerOptions = {},
): (request: Request, frameworkRequest?: unknown) => Promise<Response> {
  const { challenge = 'Bearer' } = options;
  checkOptionKeys('httpHandler', options, 'prefix maxBodyBytes maxCalls challenge onError log');
  const prefix = checkPrefix(options.prefix);
  if (typeof challenge !== 'string' || !/^[!-~][ -~]*$/.test(challenge)) {
    throw new InvalidOptionError('challenge', challenge, 'one line of ASCII, such as Basic realm="shop"');
  }
  const maxBodyBytes = checkNumber('maxBodyBytes', options.maxBodyBytes ?? 1 << 20, { min: 1 });
  const report = new Reporter(options).failures('httpHandler could not serve a request');
  const calls = new CallLimit(options.maxCalls, server.memory, CALL_BYTES);
  const memory = new MessageMemory(server.clock);
  const settings = { server, prefix, maxBodyBytes, challenge, report, calls, memory };
  const ownTypes = new Set([...server.routes.values()].flatMap(({ codecs }) => [...codecs.keys()]));
  return async (request, frameworkRequest) => {
    const protocol = protocolOf(request, ownTypes);
    const call = new (protocol === 'connect' ? ConnectCall : PlainCall)(request, settings, frameworkRequest);
    if (protocol === 'grpc') call.end(new RequestError('unsupported-type', NOT_GRPC));
    return call.run();
  };
}

/** The estimated memory of an open call, with its `Request` and its connection, but without its input. */
const CALL_BYTES = { single: 20 << 10, stream: 28 << 10 };

const NOT_GRPC = 'httpHandler cannot speak gRPC or gRPC-Web; use Connect, or serve gRPC with openGrpcServer';

/**
 * Detects a request's protocol. `own` is quorate's native HTTP protocol.
 *
 * @param ownTypes - the content types of the server's codecs. They select the native protocol
 */
function protocolOf(request: Request, ownTypes: ReadonlySet<string>): 'own' | 'connect' | 'grpc' {
  const { headers, method, url } = request;
  if (headers.has(VERSION_HEADER) || (method === 'GET' && new URL(url).searchParams.has('connect'))) return 'connect';
  const type = contentTypeOf(request) ?? JSON_TYPE;
  if (ownTypes.has(type)) return 'own';
  if (type === 'application/proto' || type.startsWith(STREAM_TYPES)) return 'connect';
  return type.startsWith('application/grpc') ? 'grpc' : 'own';
}
