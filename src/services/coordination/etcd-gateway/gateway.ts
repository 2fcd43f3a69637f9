/**
 * Serves etcd's JSON API over HTTP from an embedded store: checks each request, routes it by path, and converts errors
 * to etcd's format.
 */
import { isQuorateError } from '../../../core/errors.ts';
import { checkOptionKeys } from '../../../core/options.ts';
import { decoder } from '../../../core/utf8.ts';
import { linkAbort } from '../../../core/waiting/index.ts';
import { hostOf } from '../../../traffic/http/cross-site.ts';
import { MessageMemory } from '../../../traffic/rpc/memory.ts';
import type { CoordinationStore } from '../store.ts';
import { EtcdCalls } from './calls.ts';
import { MAX_REQUEST_BYTES } from './checks.ts';
import { malformed, toEtcdRefusal } from './errors.ts';
import type { Fields } from './fields.ts';
import { JsonCall } from './json-call.ts';
import { JsonFields, parseObjects } from './json.ts';
import { etcdMethods, type Caller, type Method, type Methods } from './methods.ts';
import { RequestGuard, type GatewayOptions } from './request-guard.ts';
import { toWatchRequest, type WatchStreamRequest } from './requests.ts';
import type { EtcdResponse } from './responses.ts';
import { WatchStream } from './watch-stream.ts';

/** The request handler of the etcd gateway, for an HTTP server. */
export type GatewayHandler = (request: Request) => Promise<Response>;

/** The maximum body size, in bytes. It allows for the overhead of base64 and JSON. */
const MAX_BODY_BYTES = 2 * MAX_REQUEST_BYTES;

/** The maximum body size of an unauthenticated request: enough for a login. */
const MAX_ANONYMOUS_BYTES = 16 * 1024;

/** How many requests the body of `/v3/watch` may have. */
const MAX_WATCH_REQUESTS = 1000;

/**
 * Creates an HTTP handler that serves etcd's JSON API (`/v3/kv`, `/v3/lease`, `/v3/watch`) from an embedded store, so
 * that programs in other languages can use the store. The handler refuses cross-site requests from browsers. Without a
 * `token` any other client has access, so listen only on loopback in that case.
 *
 * In JSON only:
 *
 * - Unknown paths return 404.
 * - Except in status and member list responses, headers have no `cluster_id`, `member_id` or `raft_term`.
 * - `/v3/watch` and `/v3/lease/keepalive` read their whole body first. A body may contain at most 1,000 watch requests,
 *   and all of them, including `progress_request`, are answered before the first event. `progress_notify` comes every
 *   30 s, and `fragment` is ignored.
 * - `etcdGateway` on a store client receives changes to all keys while a watch is open. Its range responses must fit in
 *   one message.
 *
 * @param store - an embedded store, from `openStore`, `connectStore`, `openStoreReplica` or `openStoreClient`
 * @throws InvalidOptionError
 * @throws QuorateError with code `not-supported` if the store is not an embedded store
 */
export function etcdGateway(store: CoordinationStore, options: GatewayOptions = {}): GatewayHandler {
  checkOptionKeys('etcdGateway', options, 'hosts token');
  const guard = new RequestGuard(options);
  const calls = new EtcdCalls(store);
  return jsonGateway({ calls, guard, methods: etcdMethods(calls, guard) });
}

/** The dependencies of {@link jsonGateway}. */
interface GatewayDeps {
  readonly calls: EtcdCalls;
  readonly guard: RequestGuard;
  readonly methods: Methods;
  /** Aborts when the server stops, which ends all watch streams. */
  readonly stopping?: AbortSignal;
}

/** Creates an HTTP handler that serves etcd's methods as JSON. */
export function jsonGateway(deps: GatewayDeps, memory = new MessageMemory(deps.calls.feed.clock)): GatewayHandler {
  const methods = Object.values(deps.methods).flatMap((service) => Object.values(service));
  const byPath = new Map<string, Method>(
    methods.flatMap((definition) => definition.paths.map((path) => [`/v3/${path}`, definition] as const)),
  );
  const route = async (request: Request): Promise<Response> => {
    const path = new URL(request.url).pathname.replace(/^\/v3beta\//, '/v3/');
    const method = byPath.get(path);
    const isAnonymous = await deps.guard.check(request, request.method === 'GET' || method?.isOpenInJson === true);
    if (request.method === 'GET') return (await answerGet(deps.calls, path)) ?? notFound('GET', path, byPath.keys());
    if (request.method !== 'POST') return Response.json({ error: 'Method Not Allowed', code: 12 }, { status: 501 });
    if (method === undefined) return notFound('POST', path, byPath.keys());
    const call = new JsonCall(request, memory, deps.calls.feed.clock);
    const caller = { host: hostOf(request), signal: request.signal, isAnonymous, quota: call };
    return call.serve(isAnonymous ? MAX_ANONYMOUS_BYTES : MAX_BODY_BYTES, (body) =>
      deps.calls.runInLane(body.length, request, () => answerPost(deps, method, body, caller)),
    );
  };
  return (request) => route(request).catch(errorResponse);
}

/** Handles a POST request. `caller.quota` is the call object, which reserves memory for the response and sends it. */
async function answerPost(
  deps: GatewayDeps,
  { answer }: Method,
  body: Uint8Array,
  caller: Required<Omit<Caller, 'mayBePeerHost'>> & { readonly quota: JsonCall },
): Promise<Response> {
  const { quota: call, signal } = caller;
  const objects = parseObjects(decoder.decode(body));
  if (answer === 'keepAlive') {
    const lines = (await deps.calls.keepAlive(objects, signal)).map((result) => ({ result }));
    return call.respond(lines, '\n');
  }
  if (answer !== 'watch') return call.respond([await answer(objects[0] ?? new JsonFields({}), caller)]);
  const requests = toWatchRequests(objects);
  return call.respondEach((streamSignal) => watch(deps, requests, streamSignal), deps.calls.feed);
}

async function answerGet(calls: EtcdCalls, path: string): Promise<Response | undefined> {
  if (path === '/version') return Response.json({ etcdserver: '3.4.0', etcdcluster: '3.4.0' });
  if (path !== '/health') return undefined;
  await calls.checkHealth();
  return Response.json({ health: 'true' });
}

function notFound(method: string, path: string, paths: Iterable<string>): Response {
  const supported = `POST ${[...paths].join(', ')}, and GET /version, /health`;
  const message = `this gateway does not have ${method} ${path}; it has ${supported}`;
  return Response.json({ error: message, message, code: 5 }, { status: 404 });
}

/**
 * Parses all requests before the response starts. After that, an error could only be signalled by dropping the
 * connection.
 */
function toWatchRequests(objects: readonly Fields[]): WatchStreamRequest[] {
  if (objects.length > MAX_WATCH_REQUESTS)
    throw malformed(`a body has at most ${MAX_WATCH_REQUESTS} watch requests; split it`);
  const supportsFragments = false;
  const requests = objects.flatMap((fields) => toWatchRequest(fields, supportsFragments) ?? []);
  if (requests.length === 0) throw malformed('create_request is not provided');
  return requests;
}

/** etcd's mapping from gRPC codes to HTTP statuses. @defaultValue 400, for all other codes */
const HTTP_STATUSES: Readonly<Record<number, number | undefined>> = {
  5: 404,
  7: 403,
  8: 429,
  9: 412,
  12: 501,
  13: 500,
  14: 503,
  16: 401,
};

function errorResponse(error: unknown): Response {
  const { message = String(error) } = Object(error) as Partial<Error>;
  // Without an etcd equivalent, a store error gets gRPC status 14 (UNAVAILABLE), and any other error 13 (INTERNAL).
  const { code, text } = toEtcdRefusal(error) ?? { code: isQuorateError(error) ? 14 : 13, text: message };
  return Response.json({ error: text, message: text, code }, { status: HTTP_STATUSES[code] ?? 400 });
}

/** Yields watch responses. The stream ends without an error when the server stops. */
async function* watch(
  { calls, stopping }: GatewayDeps,
  requests: readonly WatchStreamRequest[],
  signal: AbortSignal,
): AsyncGenerator<EtcdResponse> {
  const controller = new AbortController();
  const unlink = linkAbort(controller, [signal, stopping]);
  try {
    yield* new WatchStream(calls.feed, controller.signal).answerAll(requests);
  } catch (error) {
    if (stopping?.aborted !== true) throw error;
  } finally {
    unlink();
  }
}
