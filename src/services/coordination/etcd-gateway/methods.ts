/** The table of etcd's API methods and their handlers, which the JSON gateway and the gRPC server share. */
import type { EtcdResponse } from './responses.ts';
import type { ResponseQuota, EtcdCalls, UnaryCall } from './calls.ts';
import { unimplemented } from './errors.ts';
import type { Fields } from './fields.ts';
import type { RequestGuard } from './request-guard.ts';

/** The context of a method call. */
export interface Caller {
  /** The host and port that the client used to reach this server. */
  readonly host: string;
  /**
   * Whether `host` may be the address of a different member. etcd's gRPC client sends the host of its first endpoint,
   * whichever member it is connected to.
   */
  readonly mayBePeerHost?: boolean;
  /** Aborts a read. */
  readonly signal?: AbortSignal;
  /** Reserves server memory for a large response. */
  readonly quota?: ResponseQuota;
  /** Whether the caller lacks the token. */
  readonly isAnonymous?: boolean;
}

/** A method of etcd's API. */
export interface Method {
  /** The JSON gateway's paths for the method, relative to `/v3/`. */
  readonly paths: readonly string[];
  /** The unary handler, or the name of a stream. gRPC and JSON each implement the streams separately. */
  readonly answer: ((fields: Fields, caller: Caller) => EtcdResponse | Promise<EtcdResponse>) | 'keepAlive' | 'watch';
  /** Whether the JSON gateway allows the method without a token. */
  readonly isOpenInJson?: boolean;
  /** Whether the gRPC server retries the method until there is a leader. */
  readonly isRetriedInGrpc?: boolean;
}

/** The handlers that need a cluster member, and are unavailable on a store client. */
export interface MemberHandlers {
  list(caller: Caller): Promise<EtcdResponse>;
  status(): EtcdResponse;
}

/** Methods by service name and method name. */
export type Methods = Readonly<Record<string, Readonly<Record<string, Method>>>>;

const AUTH_METHODS = `AuthEnable AuthDisable AuthStatus UserAdd UserGet UserList UserDelete UserChangePassword UserGrantRole UserRevokeRole
RoleAdd RoleGet RoleList RoleDelete RoleGrantPermission RoleRevokePermission`;

/** Builds the table of etcd's methods that gRPC and JSON share. */
export function etcdMethods(calls: EtcdCalls, guard: RequestGuard, member?: MemberHandlers): Methods {
  const call = (name: UnaryCall, ...paths: string[]): Method => ({
    paths,
    answer: (fields, { signal, quota }) => calls[name](fields, signal, quota),
  });
  return {
    'etcdserverpb.KV': {
      Range: call('range', 'kv/range'),
      Put: call('put', 'kv/put'),
      DeleteRange: call('deleteRange', 'kv/deleterange'),
      Txn: call('txn', 'kv/txn'),
      Compact: call('compact', 'kv/compaction'),
    },
    'etcdserverpb.Lease': {
      LeaseGrant: call('grant', 'lease/grant'),
      LeaseRevoke: call('revoke', 'lease/revoke', 'kv/lease/revoke'),
      LeaseKeepAlive: { paths: ['lease/keepalive'], answer: 'keepAlive' },
      LeaseTimeToLive: { ...call('timeToLive', 'lease/timetolive', 'kv/lease/timetolive'), isRetriedInGrpc: true },
      LeaseLeases: call('leases', 'lease/leases', 'kv/lease/leases'),
    },
    'etcdserverpb.Watch': { Watch: { paths: ['watch'], answer: 'watch' } },
    ...(member && memberMethods(calls, member)),
    'etcdserverpb.Auth': {
      Authenticate: {
        paths: ['auth/authenticate'],
        answer: async (fields) => calls.buildResponse({ token: await guard.authenticate(fields.text('password')) }),
        isOpenInJson: true,
      },
      ...unimplementedMethods(
        AUTH_METHODS,
        'there are no users or roles; give the server a token, and send it as the password',
      ),
    },
    'v3lockpb.Lock': unimplementedMethods(
      'Lock Unlock',
      'use the lock of your client, which needs only KV, Lease and Watch',
    ),
    'v3electionpb.Election': unimplementedMethods(
      'Campaign Proclaim Leader Observe Resign',
      'use the election of your client, which needs only KV, Lease and Watch',
    ),
  };
}

function memberMethods(calls: EtcdCalls, member: MemberHandlers): Methods {
  const list = async (fields: Fields, caller: Caller): Promise<EtcdResponse> => {
    if (fields.flag('linearizable')) await calls.checkHealth();
    return member.list(caller);
  };
  const alarm = (fields: Fields): Promise<EtcdResponse> => {
    if (fields.choice('action', ['GET', 'ACTIVATE', 'DEACTIVATE']) === 'GET') return calls.buildResponse();
    throw unimplemented('changes of alarms', 'a full store raises no alarm, and accepts writes again once it has room');
  };
  return {
    'etcdserverpb.Cluster': {
      // No token is required, because Patroni (an etcd client) lists the members before it logs in.
      MemberList: { paths: ['cluster/member/list'], answer: list, isOpenInJson: true },
      ...unimplementedMethods(
        'MemberAdd MemberRemove MemberUpdate MemberPromote',
        'use "quorate cluster add" or "remove"',
      ),
    },
    'etcdserverpb.Maintenance': {
      Status: { paths: ['maintenance/status'], answer: () => member.status() },
      Alarm: { paths: ['maintenance/alarm'], answer: alarm },
      ...unimplementedMethods('Snapshot', 'use "quorate cluster backup"'),
      ...unimplementedMethods('MoveLeader', 'use "quorate cluster transfer"'),
      ...unimplementedMethods('Defragment Hash HashKV Downgrade', 'there is no etcd database file, so skip this step'),
    },
  };
}

function unimplementedMethods(names: string, remedy: string): Record<string, Method> {
  const stub = (name: string): Method => ({ paths: [], answer: () => Promise.reject(unimplemented(name, remedy)) });
  return Object.fromEntries(names.split(/\s/).map((name) => [name, stub(name)]));
}
