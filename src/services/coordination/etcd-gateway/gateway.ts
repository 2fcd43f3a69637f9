import { readBody } from '../../../base/core/body.js';
import { isQuorateError } from '../../../base/core/errors.js';
import { checkOptionKeys, checkOptions } from '../../../base/core/options.js';
import { decoder, encoder } from '../../../base/core/utf8.js';
import { linkAbort } from '../../../base/waiting/index.js';
import type { CoordinationStore } from '../store.js';
import type { Answer } from './answers.js';
import { EtcdCalls, type UnaryCall } from './calls.js';
import { MAX_REQUEST_BYTES } from './checks.js';
import { malformed, refusalOf } from './errors.js';
import type { Fields } from './fields.js';
import { Guard, type GatewayOptions } from './guard.js';
import { JsonFields, parseObjects, toJson } from './json.js';
import { toWatchRequest, type WatchStreamRequest } from './requests.js';
import { WatchStream } from './watch-stream.js';

/** The request handler of the etcd gateway, for an HTTP server. */
export type GatewayHandler = (request: Request) => Promise<Response>;

/** The largest body, in bytes: base64 and JSON add to a request. */
const MAX_BODY_BYTES = 2 * MAX_REQUEST_BYTES;

/** How many requests the body of `/v3/watch` may have. */
const MAX_WATCH_REQUESTS = 1000;

/**
 * Creates an HTTP handler that serves etcd's JSON API (`/v3/kv`, `/v3/lease`, `/v3/watch`) from an embedded store, so
 * that programs in other languages can use the store. The handler refuses cross-site requests from browsers. Without a
 * `token` any other client has access, so listen only on loopback in that case.
 *
 * @param store - an embedded store, from `openStore`, `connectStore`, `openStoreReplica` or `openStoreClient`
 * @throws InvalidOptionError
 * @throws QuorateError with code `not-supported` if the store is not an embedded store
 */
export function etcdGateway(store: CoordinationStore, options: GatewayOptions = {}): GatewayHandler {
  checkOptionKeys('etcdGateway', checkOptions('options', options), 'hosts token');
  const guard = new Guard(options);
  return jsonGateway(new EtcdCalls(store), guard);
}

/** The calls of etcd in JSON. @param stopping - ends the answers of watches */
export function jsonGateway(calls: EtcdCalls, guard: Guard, stopping?: AbortSignal): GatewayHandler {
  return async (request) => {
    try {
      await guard.check(request);
      return await answer(calls, request, stopping);
    } catch (error) {
      return refuse(error);
    }
  };
}

async function answer(calls: EtcdCalls, request: Request, stopping: AbortSignal | undefined): Promise<Response> {
  const path = new URL(request.url).pathname.replace(/^\/v3beta\//, '/v3/');
  if (request.method === 'GET') return answerGet(calls, path);
  if (request.method !== 'POST') return Response.json({ error: 'Method Not Allowed', code: 12 }, { status: 501 });
  const call = paths[path];
  if (call === undefined && !STREAMS.includes(path)) return notFound('POST', path);
  const text = decoder.decode(await readBody(request.body, MAX_BODY_BYTES, 'send less at once'));
  const objects = parseObjects(text);
  const { signal } = request;
  if (call !== undefined) return Response.json(toJson(await calls[call](objects[0] ?? new JsonFields({}), signal)));
  if (path === '/v3/watch') {
    const requests = toWatchRequests(objects);
    const open = (over: AbortSignal): AsyncGenerator<Answer> => new WatchStream(calls.feed, over).answerAll(requests);
    return lines(open, signal, stopping);
  }
  return new Response((await calls.keepAlive(objects, signal)).map(lineOf).join(''), { headers: JSON_TYPE });
}

const JSON_TYPE = { 'content-type': 'application/json' };

const paths: Readonly<Record<string, UnaryCall | undefined>> = {
  '/v3/kv/range': 'range',
  '/v3/kv/put': 'put',
  '/v3/kv/deleterange': 'deleteRange',
  '/v3/kv/txn': 'txn',
  '/v3/kv/compaction': 'compact',
  '/v3/lease/grant': 'grant',
  '/v3/lease/revoke': 'revoke',
  '/v3/kv/lease/revoke': 'revoke',
  '/v3/lease/timetolive': 'timeToLive',
  '/v3/kv/lease/timetolive': 'timeToLive',
  '/v3/lease/leases': 'leases',
  '/v3/kv/lease/leases': 'leases',
};

/** The paths that take several requests in one body. */
const STREAMS = ['/v3/lease/keepalive', '/v3/watch'];

async function answerGet(calls: EtcdCalls, path: string): Promise<Response> {
  if (path === '/version') return Response.json({ etcdserver: '3.4.0', etcdcluster: '3.4.0' });
  if (path !== '/health') return notFound('GET', path);
  await calls.checkHealth();
  return Response.json({ health: 'true' });
}

function notFound(method: string, path: string): Response {
  const known = `POST ${[...Object.keys(paths), ...STREAMS].join(', ')}, and GET /version, /health`;
  const message = `this gateway does not have ${method} ${path}; it has ${known}`;
  return Response.json({ error: message, message, code: 5 }, { status: 404 });
}

/** Reads all requests before the answer begins: afterwards an error could only break the connection. */
function toWatchRequests(objects: readonly Fields[]): WatchStreamRequest[] {
  if (objects.length > MAX_WATCH_REQUESTS)
    throw malformed(`a body has at most ${MAX_WATCH_REQUESTS} watch requests; split it`);
  const requests = objects.flatMap((fields) => toWatchRequest(fields, false) ?? []);
  if (requests.length === 0) throw malformed('create_request is not provided');
  return requests;
}

/** The HTTP status that etcd gives to a code of gRPC. @defaultValue 400 */
const statuses: Readonly<Record<number, number | undefined>> = {
  5: 404,
  7: 403,
  8: 429,
  9: 412,
  13: 500,
  14: 503,
  16: 401,
};

function refuse(error: unknown): Response {
  const { message = String(error) } = Object(error) as Partial<Error>;
  const { code, text } = refusalOf(error) ?? { code: isQuorateError(error) ? 14 : 13, text: message };
  return Response.json({ error: text, message: text, code }, { status: statuses[code] ?? 400 });
}

function lineOf(result: Answer): string {
  return `${JSON.stringify({ result: toJson(result) })}\n`;
}

/** Streams answers as lines of JSON. The signal that `open` gets aborts with the others, and when the client stops reading. */
function lines(
  open: (signal: AbortSignal) => AsyncGenerator<Answer>,
  signal: AbortSignal,
  stopping?: AbortSignal,
): Response {
  const over = new AbortController();
  const unlink = linkAbort(over, stopping === undefined ? [signal] : [signal, stopping]);
  const answers = open(over.signal);
  const body = new ReadableStream<Uint8Array>({
    async pull(controller) {
      const next = await answers.next().catch((error: unknown) => {
        unlink();
        if (stopping?.aborted !== true) throw error;
        return { done: true } as const;
      });
      if (next.done !== true) return controller.enqueue(encoder.encode(lineOf(next.value)));
      unlink();
      controller.close();
    },
    async cancel() {
      unlink();
      over.abort();
      await answers.return(undefined);
    },
  });
  return new Response(body, { headers: JSON_TYPE });
}
