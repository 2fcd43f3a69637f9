import { readBody } from '../../../base/core/body.js';
import { meaningOf } from '../../../base/core/error-meaning.js';
import { isQuorateError, QuorateError } from '../../../base/core/errors.js';
import { linkAbort } from '../../../base/waiting/index.js';
import { accessOf, type StoreAccess } from '../embedded/access.js';
import { FIRST_REVISION } from '../embedded/rows.js';
import type { Operation, OperationResult } from '../embedded/transaction.js';
import { encoder } from '../entry.js';
import type { CoordinationStore } from '../store.js';
import { MAX_REQUEST_BYTES } from './checks.js';
import { createGuard, type GatewayOptions } from './guard.js';
import { compact, Fields, headerOf, parseObjects } from './json.js';
import {
  fromDelete,
  fromPut,
  fromRange,
  fromTransaction,
  toDelete,
  toPut,
  toRangeRequest,
  toTransaction,
} from './requests.js';
import { checkReadable, compactedOf, runTransaction } from './transactions.js';
import { answerWatches, toWatchRequests } from './watch.js';

/** Answers a request of an HTTP server. */
export type GatewayHandler = (request: Request) => Promise<Response>;

/** The largest body, in bytes: base64 and JSON add to a request. */
const MAX_BODY_BYTES = 2 * MAX_REQUEST_BYTES;

/** The longest TTL of a lease, in seconds: as in etcd. */
const MAX_TTL = 9_000_000_000;

/**
 * Answers etcd's JSON gateway (`/v3/kv`, `/v3/lease`, `/v3/watch`) from an embedded store, so that programs in other languages use it. It
 * refuses pages of other sites. Without a `token` it answers every other program: let it listen on loopback then.
 *
 * @param store - of `openStore`, `connectStore`, `openStoreReplica` or `openStoreClient`
 * @throws InvalidOptionError
 * @throws QuorateError with code `not-supported` for another store, and `unknown-option` for a misspelt `token`
 */
export function etcdGateway(store: CoordinationStore, options: GatewayOptions = {}): GatewayHandler {
  const guard = createGuard(options);
  const access = accessOf(store);
  return async (request) => {
    try {
      await guard(request);
      return await answer(store, access, request);
    } catch (error) {
      return refuse(error);
    }
  };
}

async function answer(store: CoordinationStore, access: StoreAccess, request: Request): Promise<Response> {
  const path = new URL(request.url).pathname.replace(/^\/v3beta\//, '/v3/');
  if (request.method === 'GET') return answerGet(access, path);
  if (request.method !== 'POST') return Response.json({ error: 'Method Not Allowed', code: 12 }, { status: 501 });
  const method = methods[path];
  if (method === undefined && !STREAMS.includes(path)) return notFound('POST', path);
  const text = new TextDecoder().decode(await readBody(request.body, MAX_BODY_BYTES, 'send less at once'));
  const objects = parseObjects(text);
  const { signal } = request;
  if (method !== undefined) return Response.json(await method(access, objects[0] ?? new Fields({}), signal, store));
  if (path === '/v3/watch') {
    const requests = toWatchRequests(objects);
    return lines((over) => answerWatches(store, requests, over), signal);
  }
  const renewals = await keepAlive(access, objects, signal);
  return new Response(renewals.map((renewal) => `${JSON.stringify(renewal)}\n`).join(''), { headers: JSON_TYPE });
}

const JSON_TYPE = { 'content-type': 'application/json' };

/** The paths that take several requests in one body. */
const STREAMS = ['/v3/lease/keepalive', '/v3/watch'];

async function answerGet(access: StoreAccess, path: string): Promise<Response> {
  if (path === '/version') return Response.json({ etcdserver: '3.4.0', etcdcluster: '3.4.0' });
  if (path !== '/health') return notFound('GET', path);
  await access.with({}).head();
  return Response.json({ health: 'true' });
}

function notFound(method: string, path: string): Response {
  const known = `POST ${[...Object.keys(methods), ...STREAMS].join(', ')}, and GET /version, /health`;
  const message = `this gateway does not have ${method} ${path}; it has ${known}`;
  return Response.json({ error: message, message, code: 5 }, { status: 404 });
}

type Method = (access: StoreAccess, fields: Fields, signal: AbortSignal, store: CoordinationStore) => Promise<object>;

const methods: Readonly<Record<string, Method | undefined>> = {
  '/v3/kv/range': async (access, fields, signal) => {
    const reads = fields.flag('serializable') ? 'local' : 'linearizable';
    const [calls, request] = [access.with({ signal, reads }), toRangeRequest(fields)];
    if (request.revision !== undefined) checkReadable(await calls.head(), request.revision);
    const result = await calls.range(request);
    return { header: headerOf(result.revision), ...fromRange(result) };
  },
  '/v3/kv/put': async (_, fields, __, store) => {
    const [result, header] = await runAlone(store, toPut(fields));
    return { header, ...fromPut(result as Extract<OperationResult, { type: 'put' }>) };
  },
  '/v3/kv/deleterange': async (_, fields, __, store) => {
    const [result, header] = await runAlone(store, toDelete(fields));
    return { header, ...fromDelete(result as Extract<OperationResult, { type: 'delete' }>) };
  },
  '/v3/kv/txn': async (_, fields, __, store) => {
    const result = await runTransaction(store, toTransaction(fields));
    return { header: headerOf(result.revision), ...fromTransaction(result) };
  },
  '/v3/kv/compaction': async (access, fields) => {
    const [calls, revision] = [access.with({}), fields.number('revision')];
    const head = await calls.head();
    if (revision === compactedOf(head) && revision > 0) throw new QuorateError('compacted', 'it is compacted already');
    checkReadable(head, revision);
    if (revision - 1 > FIRST_REVISION) await calls.compact(revision - 1); // a watch can still begin at it
    return headed(access);
  },
  '/v3/lease/grant': async (access, fields) => {
    const ttl = Math.max(fields.number('TTL'), 1);
    if (ttl > MAX_TTL) throw new EtcdRefusal('etcdserver: too large lease TTL', 11);
    const wanted = fields.id('ID');
    const id = await (wanted === '' ? access.grant(ttl * 1000) : access.with({}).grant(ttl * 1000, wanted));
    return { ...(await headed(access)), ID: id, TTL: String(ttl) };
  },
  '/v3/lease/revoke': revokeLease,
  '/v3/kv/lease/revoke': revokeLease,
  '/v3/lease/timetolive': timeToLive,
  '/v3/kv/lease/timetolive': timeToLive,
  '/v3/lease/leases': listLeases,
  '/v3/kv/lease/leases': listLeases,
};

async function keepAlive(access: StoreAccess, requests: readonly Fields[], signal: AbortSignal): Promise<object[]> {
  const ids = requests.map((fields) => fields.id('ID'));
  const ttlsMs = await access.renew(ids, signal);
  const header = await headed(access);
  return ids.map((ID, at) => ({ result: compact({ ...header, ID, TTL: String(Math.floor(ttlsMs[at]! / 1000)) }) }));
}

async function listLeases(access: StoreAccess, _: Fields, signal: AbortSignal): Promise<object> {
  const calls = access.with({ signal });
  const leases: { readonly ID: string }[] = [];
  for (let some = await calls.leasesAfter(0); some.length > 0; some = await calls.leasesAfter(some.at(-1)![0])) {
    for (const [, id] of some) leases.push({ ID: id });
  }
  return { ...(await headed(access)), ...compact({ leases }) };
}

async function revokeLease(access: StoreAccess, fields: Fields): Promise<object> {
  const isRevoked = await access.with({}).revoke(fields.id('ID'));
  if (!isRevoked) throw new QuorateError('session-lost', 'requested lease not found');
  return headed(access);
}

async function timeToLive(access: StoreAccess, fields: Fields, signal: AbortSignal): Promise<object> {
  const id = fields.id('ID');
  const calls = access.with({ signal });
  const [[left], [ttlMs]] = await Promise.all([access.left([id]), calls.ttls([id])]);
  if (ttlMs === 0 || left! < 0) return compact({ ...(await headed(access)), ID: id, TTL: '-1' });
  const keys = fields.flag('keys') ? (await calls.leaseKeys(id)).map((key) => btoa(key)) : [];
  const [ttl, granted] = [left!, ttlMs!].map((ms) => String(Math.floor(ms / 1000)));
  return { ...(await headed(access)), ...compact({ ID: id, TTL: ttl, grantedTTL: granted, keys }) };
}

async function runAlone(store: CoordinationStore, operation: Operation): Promise<[OperationResult, object]> {
  const { results, revision } = await runTransaction(store, { compare: [], success: [operation], failure: [] });
  return [results[0]!, headerOf(revision)];
}

async function headed(access: StoreAccess): Promise<{ readonly header: object }> {
  const { revision } = await access.with({ reads: 'local' }).head();
  return { header: headerOf(revision) };
}

/** What etcd says, by our codes. Its clients compare these texts. */
const etcdTexts: Readonly<Record<string, string | undefined>> = {
  'too-large': 'etcdserver: request is too large',
  'duplicate-key': 'etcdserver: duplicate key given in txn request',
  'no-such-key': 'etcdserver: key not found',
  'session-lost': 'etcdserver: requested lease not found',
  'lease-exists': 'etcdserver: lease already exists',
  'store-full': 'etcdserver: mvcc: database space exceeded',
  compacted: 'etcdserver: mvcc: required revision has been compacted',
  'future-revision': 'etcdserver: mvcc: required revision is a future revision',
};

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

/** The codes of gRPC for what the guard refuses. */
const denials: Readonly<Record<string, number | undefined>> = { 'wrong-host': 7, 'cross-site': 7, unauthorized: 16 };

/** What only etcd refuses, with its code of gRPC. */
class EtcdRefusal extends Error {
  readonly grpc: number;

  constructor(message: string, grpc: number) {
    super(message);
    this.grpc = grpc;
  }
}

function refuse(error: unknown): Response {
  const { code: name = '', message = String(error) } = Object(error) as Partial<QuorateError>;
  const text = etcdTexts[name] ?? message;
  const isEtcds = name in etcdTexts || name === 'malformed';
  const ours = isEtcds ? meaningOf(error).grpc : isQuorateError(error) ? 14 : 13;
  const code = error instanceof EtcdRefusal ? error.grpc : (denials[name] ?? ours);
  return Response.json({ error: text, message: text, code }, { status: statuses[code] ?? 400 });
}

/** Streams objects as lines of JSON. The signal that `open` gets aborts when the client stops reading. */
function lines(open: (signal: AbortSignal) => AsyncGenerator<object>, signal: AbortSignal): Response {
  const over = new AbortController();
  const unlink = linkAbort(over, [signal]);
  const objects = open(over.signal);
  const body = new ReadableStream<Uint8Array>({
    async pull(controller) {
      const next = await objects.next();
      if (next.done === true) controller.close();
      else controller.enqueue(encoder.encode(`${JSON.stringify(next.value)}\n`));
    },
    async cancel() {
      unlink();
      over.abort();
      await objects.return(undefined);
    },
  });
  return new Response(body, { headers: JSON_TYPE });
}
