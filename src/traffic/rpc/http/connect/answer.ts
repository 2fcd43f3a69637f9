import { MalformedError, type QuorateError } from '../../../../base/core/errors.js';
import { RequestError } from '../../../../io/requests/request.js';
import { decodeValue, JSON_TYPE, PROTOBUF_TYPE, unsupported } from '../../codecs.js';
import { unlessInvalid } from '../../header-metadata.js';
import { json } from '../../json.js';
import type { AnswerMetadata } from '../../metadata.js';
import { standardCodecsOf, type Route } from '../../routes.js';
import { encodeAnswer } from '../../standard-calls.js';
import { respond } from '../bodies.js';
import { asRefusal, pathOf, recordRefusal } from '../serving.js';
import { typeOf } from '../wire.js';
import { ConnectCall, type ConnectSettings, type Target } from './call.js';
import { readMessage } from './input.js';
import { StreamCall } from './streams.js';
import {
  addFields,
  allowsGet,
  codecNameOf,
  codecTypeOf,
  connectErrorOf,
  httpStatusOfConnect,
  STREAM_TYPES,
  UNARY_TYPES,
  VERSION,
} from './wire.js';

/** How requests are refused that are not calls: with a status of HTTP, and the code that clients take it for. */
const NOT_CALLS: Readonly<Record<string, readonly [status: number, code: string]>> = {
  malformed: [400, 'invalid_argument'],
  'unknown-method': [404, 'unimplemented'],
  'method-not-allowed': [405, 'unknown'],
  'unsupported-type': [415, 'unknown'],
};

/** Answers a request of the Connect protocol. */
export function answerConnect(request: Request, settings: ConnectSettings): Response | Promise<Response> {
  let [path, allowed] = ['', 'POST'];
  let target: Target;
  try {
    path = pathOf(request, settings.prefix);
    const route = settings.server.route(path);
    if (allowsGet(route.stream, route.codecs.get(PROTOBUF_TYPE))) allowed = 'GET, POST';
    if (!allowed.split(', ').includes(request.method)) throw notAllowed(request.method, route);
    target = targetOf(request, path, route);
  } catch (error) {
    recordRefusal(settings.server, path, request, error);
    const told = settings.tell(error, request);
    const [status, code] = NOT_CALLS[told.code] ?? [500, 'internal'];
    const body = json.encode({ ...connectErrorOf(told, path.slice(0, 128)), code });
    return asRefusal(respond(status, body, JSON_TYPE), told, settings.challenge, allowed);
  }
  if (target.route.stream === 'none') return answerUnary(request, target, settings);
  return new StreamCall(request, target, settings).answer();
}

function notAllowed(method: string, { stream }: Route): QuorateError {
  const needs =
    method === 'GET' && stream === 'none' ? '; GET needs idempotency_level = NO_SIDE_EFFECTS in the .proto file' : '';
  return new RequestError('method-not-allowed', `calls must be POST requests${needs}`);
}

/** @throws MalformedError; RequestError with code `unsupported-type` */
function targetOf(request: Request, path: string, route: Route): Target {
  const query = request.method === 'GET' ? new URL(request.url).searchParams : undefined;
  if ((request.headers.get(VERSION) ?? '1') !== '1' || (query?.get('connect') ?? 'v1') !== 'v1') {
    throw new MalformedError(`this server speaks version 1 of Connect; send ${VERSION}: 1`);
  }
  const start = route.stream === 'none' ? UNARY_TYPES : STREAM_TYPES;
  const type = query ? start + (query.get('encoding') ?? '') : (typeOf(request) ?? 'none');
  const codecs = type.startsWith(start) ? standardCodecsOf(route, codecTypeOf(type.slice(start.length))) : undefined;
  if (codecs !== undefined) return { path, route, codecs, type };
  throw unsupported(type, new Map([...route.codecs.keys()].map((one) => [start + codecNameOf(one), null])));
}

async function answerUnary(request: Request, target: Target, settings: ConnectSettings): Promise<Response> {
  const { path, route, codecs, type } = target;
  const call = new ConnectCall(request, settings.server, path);
  const read = async (): Promise<unknown> => {
    const bytes = await readMessage(request, settings.maxBodyBytes, settings.uploads);
    return bytes.length === 0 && !route.takesInput ? null : decodeValue(codecs.input, bytes);
  };
  try {
    return await call.answer(read, (output) =>
      withFields(respond(200, encodeAnswer(codecs, output, type), type), call.answerMetadata),
    );
  } catch (error) {
    const told = settings.tell(error, request);
    const written = connectErrorOf(told, path);
    // gRPC says `internal`. As a 500, a bad request would count against the server in proxies.
    const body =
      told.code === 'malformed' && told.outcome === 'failed' ? { ...written, code: 'invalid_argument' } : written;
    const { headers, trailers } = call.answerMetadata;
    const response = respond(httpStatusOfConnect(body), json.encode(body), JSON_TYPE);
    withFields(response, { headers: unlessInvalid(headers), trailers: unlessInvalid(trailers) });
    return asRefusal(response, told, settings.challenge, 'POST');
  }
}

/** @throws RequestError with code `internal` for metadata that is not valid */
function withFields(response: Response, { headers, trailers }: AnswerMetadata): Response {
  addFields(response.headers, headers);
  addFields(response.headers, trailers, 'trailer-');
  response.headers.set('accept-encoding', 'gzip');
  return response;
}
