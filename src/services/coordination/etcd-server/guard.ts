/** Access checks for calls to the etcd gRPC server. */
import { QuorateError } from '../../../core/errors.ts';
import type { CallContext } from '../../../traffic/rpc/call-context.ts';
import type { Metadata } from '../../../traffic/rpc/metadata.ts';
import type { Middleware } from '../../../traffic/rpc/middleware.ts';
import type { RequestGuard } from '../etcd-gateway/request-guard.ts';
import { EtcdError, toEtcdError, INVALID_ARGUMENT, noLeaderError, UNAUTHENTICATED } from './errors.ts';

/** Whether the client has asked for the call to fail if the member has no leader. */
export function needsLeader(metadata: Metadata): boolean {
  return metadata['hasleader'] === 'true';
}

export function tokenOf(metadata: Metadata): string | undefined {
  return metadata['token'] ?? metadata['authorization'];
}

/** Middleware that applies the JSON gateway's access rules to gRPC calls, and enforces the `hasleader` metadata. */
export function guardMiddleware(guard: RequestGuard, hasLeader: () => boolean): Middleware<CallContext> {
  return (next) => {
    const proceed: typeof next = (input, context) => {
      if (needsLeader(context.metadata) && !hasLeader()) throw noLeaderError();
      return next(input, context);
    };
    return (input, context) => {
      checkSender(guard, context.metadata);
      if (!guard.needsToken || context.method === 'Authenticate') return proceed(input, context);
      // `etcdctl --cluster` lists the members without logging in.
      if (context.method === 'MemberList' && tokenOf(context.metadata) === undefined) return proceed(input, context);
      return checkToken(guard, context.metadata).then(() => proceed(input, context));
    };
  };
}

/** Rejects calls that name a disallowed host or come from a web page. */
function checkSender(guard: RequestGuard, metadata: Metadata): void {
  try {
    const isBrowser = false; // the next check rejects all calls from browsers
    guard.checkHost(metadata['host'] ?? '', isBrowser);
    if ('origin' in metadata || 'sec-fetch-site' in metadata)
      throw new QuorateError('cross-site', 'web pages must not make gRPC calls; use the JSON gateway');
  } catch (error) {
    throw toEtcdError(error);
  }
}

async function checkToken(guard: RequestGuard, metadata: Metadata): Promise<void> {
  const token = tokenOf(metadata);
  if (token === undefined) throw new EtcdError(INVALID_ARGUMENT, 'etcdserver: user name is empty');
  if (!(await guard.accepts(token))) throw new EtcdError(UNAUTHENTICATED, 'etcdserver: invalid auth token');
}
