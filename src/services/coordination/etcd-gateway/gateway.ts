import { readBody } from '../../../base/core/body.js';
import { meaningOf } from '../../../base/core/error-meaning.js';
import { isQuorateError, QuorateError } from '../../../base/core/errors.js';
import { accessOf, type StoreAccess } from '../embedded/access.js';
import type { Operation, OperationResult } from '../embedded/transaction.js';
import { encoder } from '../entry.js';
import type { CoordinationStore } from '../store.js';
import { compact, Fields, headerOf } from './json.js';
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
import { answerWatch } from './watch.js';

/** Answers a request of an HTTP server. */
export type GatewayHandler = (request: Request) => Promise<Response>;

/** The largest request, in bytes: as in etcd. */
const MAX_REQUEST_BYTES = 1.5 * 1024 * 1024;

/**
 * Answers etcd's JSON gateway (`/v3/kv`, `/v3/lease`, `/v3/watch`) from an embedded store, so that programs in other languages use it. It
 * does not check who asks: let it listen on loopback, or put a check before it.
 *
 * @param store - of `openStore`, `connectStore`, `openStoreReplica` or `openStoreClient`
 * @throws QuorateError with code `not-supported` for another store
 */
export function etcdGateway(store: CoordinationStore): GatewayHandler {
  const access = accessOf(store);
  return async (request) => {
    try {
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
  if (method === undefined && path !== '/v3/watch') return notFound('POST', path);
  const text = new TextDecoder().decode(await readBody(request.body, MAX_REQUEST_BYTES, 'send less at once'));
  const fields = new Fields(parseJson(text));
  if (method !== undefined) return Response.json(await method(access, fields, request.signal));
  return new Response(lines(answerWatch(store, fields.object('create_request'), request.signal)), {
    headers: { 'content-type': 'application/json' },
  });
}

async function answerGet(access: StoreAccess, path: string): Promise<Response> {
  if (path === '/version') return Response.json({ etcdserver: '3.4.0', etcdcluster: '3.4.0' });
  if (path !== '/health') return notFound('GET', path);
  await access.with({}).head();
  return Response.json({ health: 'true' });
}

function notFound(method: string, path: string): Response {
  const known = `POST ${[...Object.keys(methods), '/v3/watch'].join(', ')}, and GET /version, /health`;
  const message = `this gateway does not have ${method} ${path}; it has ${known}`;
  return Response.json({ error: message, message, code: 5 }, { status: 404 });
}

function parseJson(text: string): unknown {
  try {
    return text === '' ? {} : JSON.parse(text);
  } catch (cause) {
    throw new QuorateError('malformed', 'the request is not JSON', { cause });
  }
}

type Method = (access: StoreAccess, fields: Fields, signal: AbortSignal) => Promise<object>;

const methods: Readonly<Record<string, Method | undefined>> = {
  '/v3/kv/range': async (access, fields, signal) => {
    const reads = fields.flag('serializable') ? 'local' : 'linearizable';
    const result = await access.with({ signal, reads }).range(toRangeRequest(fields));
    return { header: headerOf(result.revision), ...fromRange(result) };
  },
  '/v3/kv/put': async (access, fields) => {
    const [result, header] = await runAlone(access, toPut(fields));
    return { header, ...fromPut(result as Extract<OperationResult, { type: 'put' }>) };
  },
  '/v3/kv/deleterange': async (access, fields) => {
    const [result, header] = await runAlone(access, toDelete(fields));
    return { header, ...fromDelete(result as Extract<OperationResult, { type: 'delete' }>) };
  },
  '/v3/kv/txn': async (access, fields) => {
    const result = await access.with({}).transact(toTransaction(fields));
    return { header: headerOf(result.revision), ...fromTransaction(result) };
  },
  '/v3/kv/compaction': async (access, fields) => {
    await access.with({}).compact(fields.number('revision'));
    return headed(access);
  },
  '/v3/lease/grant': async (access, fields) => {
    const ttl = Math.max(fields.number('TTL'), 1);
    const wanted = fields.id('ID');
    const id = await (wanted === '' ? access.grant(ttl * 1000) : access.with({}).grant(ttl * 1000, wanted));
    return { ...(await headed(access)), ID: id, TTL: String(ttl) };
  },
  '/v3/lease/keepalive': async (access, fields, signal) => {
    const id = fields.id('ID');
    const [ttlMs] = await access.renew([id], signal);
    return { result: compact({ ...(await headed(access)), ID: id, TTL: String(Math.floor(ttlMs! / 1000)) }) };
  },
  '/v3/lease/revoke': revokeLease,
  '/v3/kv/lease/revoke': revokeLease,
  '/v3/lease/timetolive': timeToLive,
  '/v3/kv/lease/timetolive': timeToLive,
  '/v3/lease/leases': listLeases,
  '/v3/kv/lease/leases': listLeases,
};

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
  if (ttlMs === 0 || left! < 0) return { ...(await headed(access)), ID: id, TTL: '-1' };
  const keys = fields.flag('keys') ? (await calls.leaseKeys(id)).map((key) => btoa(key)) : [];
  const [ttl, granted] = [left!, ttlMs!].map((ms) => String(Math.floor(ms / 1000)));
  return { ...(await headed(access)), ...compact({ ID: id, TTL: ttl, grantedTTL: granted, keys }) };
}

async function runAlone(access: StoreAccess, operation: Operation): Promise<[OperationResult, object]> {
  const { results, revision } = await access.with({}).transact({ compare: [], success: [operation], failure: [] });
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
const statuses: Readonly<Record<number, number | undefined>> = { 5: 404, 8: 429, 9: 412, 13: 500, 14: 503 };

function refuse(error: unknown): Response {
  const { code: name = '', message = String(error) } = Object(error) as Partial<QuorateError>;
  const text = etcdTexts[name] ?? message;
  const isEtcds = name in etcdTexts || name === 'malformed';
  const code = isEtcds ? meaningOf(error).grpc : isQuorateError(error) ? 14 : 13;
  return Response.json({ error: text, message: text, code }, { status: statuses[code] ?? 400 });
}

/** A body of one JSON object for each line. */
function lines(objects: AsyncGenerator<object>): ReadableStream<Uint8Array> {
  return new ReadableStream({
    async pull(controller) {
      const next = await objects.next();
      if (next.done === true) controller.close();
      else controller.enqueue(encoder.encode(`${JSON.stringify(next.value)}\n`));
    },
    async cancel() {
      await objects.return(undefined);
    },
  });
}
