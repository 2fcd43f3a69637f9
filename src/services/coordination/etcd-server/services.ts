import type { CallContext } from '../../../traffic/rpc/call-context.js';
import { defineService, method, type, type StreamKind } from '../../../traffic/rpc/contract.js';
import type { Implementation } from '../../../traffic/rpc/routes.js';
import type { Answer } from '../etcd-gateway/answers.js';
import type { EtcdCalls, UnaryCall } from '../etcd-gateway/calls.js';
import type { Fields } from '../etcd-gateway/fields.js';
import type { Guard } from '../etcd-gateway/guard.js';
import { toWatchRequest, type WatchStreamRequest } from '../etcd-gateway/requests.js';
import { WatchStream } from '../etcd-gateway/watch-stream.js';
import type { CoordinationStore } from '../store.js';
import { retryCall } from '../waits.js';
import { EtcdError, inEtcdsWords, UNIMPLEMENTED } from './errors.js';
import { authenticate, needsLeader } from './guard.js';
import type { EtcdMember } from './member.js';
import { etcdCodec, ProtobufFields } from './protobuf.js';
import { inBatches, type StreamEnds } from './streams.js';

/** What the services are made of. */
export interface ServiceParts {
  readonly store: CoordinationStore;
  readonly calls: EtcdCalls;
  readonly member: EtcdMember;
  readonly guard: Guard;
  readonly ends: StreamEnds;
  readonly scheme: 'http' | 'https';
}

type Served = readonly [stream: StreamKind, handler: (input: never, context: CallContext) => unknown];
type Service = Readonly<Record<string, Served>>;

/** The services of etcd's gRPC API. */
export function etcdServices(parts: ServiceParts): Implementation[] {
  const codec = etcdCodec((revision) => parts.member.headerAt(revision));
  return Object.entries({ ...dataServices(parts), ...otherServices(parts) }).map(([name, service]) => {
    const served = Object.entries(service);
    const methods = Object.fromEntries(served.map(([key, [stream]]) => [key, method({ input: type(), stream })]));
    const handlers = Object.fromEntries(served.map(([key, [, handler]]) => [key, handler]));
    return { service: { ...defineService(name, methods), codec }, handlers };
  });
}

function dataServices({ store, calls, ends }: ServiceParts): Record<string, Service> {
  const call = (name: UnaryCall): Served => unary((fields) => calls[name](fields));
  const stream = (open: (requests: AsyncIterable<Fields>, signal: AbortSignal) => AsyncIterable<Answer>): Served => [
    'both',
    (inputs: AsyncIterable<unknown>, { signal, metadata }) =>
      ends.run((over) => open(allFields(inputs), over), { signal, needsLeader: needsLeader(metadata) }),
  ];
  async function* keepAlive(requests: AsyncIterable<Fields>, signal: AbortSignal): AsyncGenerator<Answer> {
    for await (const batch of inBatches(requests, store.clock, signal))
      yield* await retryCall(store, signal, () => calls.keepAlive(batch, signal));
  }
  return {
    'etcdserverpb.KV': {
      Range: call('range'),
      Put: call('put'),
      DeleteRange: call('deleteRange'),
      Txn: call('txn'),
      Compact: call('compact'),
    },
    'etcdserverpb.Lease': {
      LeaseGrant: call('grant'),
      LeaseRevoke: call('revoke'),
      LeaseKeepAlive: stream(keepAlive),
      LeaseTimeToLive: unary((fields, { signal }) => retryCall(store, signal, () => calls.timeToLive(fields))),
      LeaseLeases: call('leases'),
    },
    'etcdserverpb.Watch': {
      Watch: stream((requests, signal) => new WatchStream(calls.feed, signal).answerEach(watchRequests(requests))),
    },
  };
}

const USERS = `AuthEnable AuthDisable AuthStatus UserAdd UserGet UserList UserDelete UserChangePassword UserGrantRole UserRevokeRole
RoleAdd RoleGet RoleList RoleDelete RoleGrantPermission RoleRevokePermission`;

function otherServices({ calls, member, guard, scheme }: ServiceParts): Record<string, Service> {
  return {
    'etcdserverpb.Cluster': {
      MemberList: unary(async (fields, { metadata }) => {
        if (fields.flag('linearizable')) await calls.checkHealth();
        return member.list(`${scheme}://${metadata['host']}`);
      }),
      ...missing('MemberAdd MemberRemove MemberUpdate MemberPromote', 'use "quorate cluster add" or "remove"'),
    },
    'etcdserverpb.Maintenance': {
      Status: unary(() => member.status()),
      Alarm: unary((fields) => {
        if (fields.choice('action', ['GET', 'ACTIVATE', 'DEACTIVATE']) === 'GET') return member.answer();
        throw unimplemented(
          'changes of alarms',
          'a full store raises no alarm, and accepts writes again once it has room',
        );
      }),
      ...missing('Snapshot', 'use "quorate cluster backup"'),
      ...missing('MoveLeader', 'use "quorate cluster transfer"'),
      ...missing('Defragment Hash HashKV Downgrade', 'there is no etcd database file, so skip this step'),
    },
    'etcdserverpb.Auth': {
      Authenticate: unary(async (fields) =>
        member.answer({ token: await authenticate(guard, fields.bytes('password')) }),
      ),
      ...missing(USERS, 'there are no users or roles; give the server a token, and send it as the password'),
    },
    'v3lockpb.Lock': missing('Lock Unlock', 'use the lock of your client, which needs only KV, Lease and Watch'),
    'v3electionpb.Election': missing(
      'Campaign Proclaim Leader Observe Resign',
      'use the election of your client, which needs only KV, Lease and Watch',
    ),
  };
}

function unary(answer: (fields: Fields, context: CallContext) => Answer | Promise<Answer>): Served {
  const handler = async (input: unknown, context: CallContext): Promise<Answer> => {
    try {
      return await answer(fieldsOf(input), context);
    } catch (error) {
      throw inEtcdsWords(error);
    }
  };
  return ['none', handler];
}

function missing(names: string, remedy: string): Service {
  const refuse = (_: unknown, { method: name }: CallContext): never => {
    throw unimplemented(name, remedy);
  };
  return Object.fromEntries(names.split(/\s/).map((name) => [name, ['none', refuse]]));
}

function unimplemented(what: string, remedy: string): EtcdError {
  return new EtcdError(UNIMPLEMENTED, `quorate does not implement ${what} of etcd's API; ${remedy}`);
}

/** An RPC server also takes JSON and MessagePack, whose values nothing has checked. */
function fieldsOf(input: unknown): Fields {
  if (input instanceof ProtobufFields) return input;
  throw unimplemented('non-Protobuf encodings', 'send application/grpc, or use the JSON gateway');
}

async function* allFields(inputs: AsyncIterable<unknown>): AsyncGenerator<Fields> {
  for await (const input of inputs) yield fieldsOf(input);
}

async function* watchRequests(requests: AsyncIterable<Fields>): AsyncGenerator<WatchStreamRequest> {
  for await (const fields of requests) {
    const request = toWatchRequest(fields, true);
    if (request !== undefined) yield request;
  }
}
