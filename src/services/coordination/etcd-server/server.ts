import { isLoopback, type HostPort } from '../../../core/address.ts';
import { InvalidOptionError } from '../../../core/errors.ts';
import { checkNodeId } from '../../../core/node-id.ts';
import { checkOptionKeys, pickOptions } from '../../../core/options.ts';
import { type ReportOptions, Reporter } from '../../../core/report.ts';
import type { ReplicaNode } from '../../../replication/state/replica.ts';
import { openGrpcServer } from '../../../traffic/rpc/grpc/server.ts';
import type { GrpcTlsOptions } from '../../../traffic/rpc/grpc/tls.ts';
import { rpcServer } from '../../../traffic/rpc/server.ts';
import { checkListen } from '../../../transport/tcp/address.ts';
import { accessOf } from '../embedded/access.ts';
import type { StoreMember } from '../embedded/replica.ts';
import { EtcdCalls } from '../etcd-gateway/calls.ts';
import { jsonGateway } from '../etcd-gateway/gateway.ts';
import { etcdMethods } from '../etcd-gateway/methods.ts';
import { RequestGuard, type GatewayOptions } from '../etcd-gateway/request-guard.ts';
import { stoppedError } from './errors.ts';
import { guardMiddleware } from './guard.ts';
import { EtcdMember } from './member.ts';
import { etcdServices } from './services.ts';
import { StreamTerminator } from './streams.ts';

/** Options of {@link openEtcdServer}. A gRPC client sends `token` as its password, with any user name. */
export interface EtcdServerOptions extends GatewayOptions, ReportOptions {
  /**
   * The address to listen on, such as `{ host: '127.0.0.1', port: 2379 }`. A host that is not a loopback address
   * requires the option `token` or `tls.ca`.
   */
  readonly listen: HostPort;
  /**
   * The URL of this server in the list of members, such as `https://a.example:2379`. Clients that discover the members
   * connect to it.
   *
   * @defaultValue the address of `listen`; for `0.0.0.0` and `::`, with the host at which the members reach this one
   */
  readonly advertiseUrl?: string | undefined;
  /** The server's certificate and key. With `ca`, clients need a certificate too. @defaultValue none: plain text */
  readonly tls?: GrpcTlsOptions | undefined;
  /**
   * The cluster name. `cluster_id` in responses is a hash of it. Give all members the same name.
   *
   * @defaultValue `'quorate'`
   */
  readonly cluster?: string | undefined;
}

/** A server that answers etcd clients. Made by {@link openEtcdServer}. */
export interface EtcdServer extends AsyncDisposable {
  /** The port on which the server listens. */
  readonly port: number;
  /** The server's address, as `host:port`. */
  readonly address: string;
  /** Replaces the certificates for new connections. @throws InvalidOptionError */
  setTls(tls: GrpcTlsOptions): void;
  /**
   * Ends all streams with `UNAVAILABLE`, and gives other calls 3 s to finish. Close the store afterwards. Closing twice
   * is harmless.
   */
  close(): Promise<void>;
}

/** The maximum request size plus encoding overhead, as in etcd. */
const MAX_MESSAGE_BYTES = 2 * 1024 ** 2;

/** The grace period for in-flight calls when the server closes, in milliseconds: long enough for an election. */
const CLOSE_MS = 3000;

/**
 * Serves etcd's gRPC API (KV, Lease, Watch, the status and the list of members) and its JSON gateway on one port, from
 * a member of an embedded store. All other methods answer `UNIMPLEMENTED`.
 *
 * - A member's URL is the address on which it listens. For `0.0.0.0`, the URL uses the host at which the other members
 *   reach it.
 * - A member that listens only on loopback has no URL in the lists returned by members on other machines.
 * - A member that is down keeps the URL that the answering member last listed for it. If there is none, it gets the
 *   host `ID.invalid`.
 * - During an election, a call without `hasleader` waits for the new leader. Reads and writes wait for at most the
 *   member's `callTimeoutMs`.
 * - When the server stops, streams end with `UNAVAILABLE`, `etcdserver: server stopped`. Other calls get 3 s.
 * - All watches count as a single watch in the store's metrics.
 * - Order. `created` responses arrive in request order. Each watch gets its events in revision order, with no gaps.
 * - Progress notifications. The response to `progress_request` waits until every watch of the stream has been sent all
 *   its events up to that revision. The revision covers all writes that were acknowledged before the request. An idle
 *   watch with `progress_notify` gets the revision every 5 s.
 * - Size. A response holds whole revisions, up to 1 MiB. A larger revision comes in one response, or in parts if the
 *   watch asked for `fragment`.
 * - Slow readers. Each stream queues about 1 MiB, or one larger revision. Later events come from the store's history.
 *   If they have been compacted, the watch is cancelled with `compact_revision`.
 * - Messages above 64 KiB share 256 MiB in each direction, separately for gRPC and JSON. When that buffer is full,
 *   further messages wait, and a client that reads nothing for a minute is disconnected. A JSON watch must read a whole
 *   response in that time.
 * - Requests above 4 KiB are processed a few megabytes at a time, and wait in a queue for up to 30 s. Smaller requests
 *   skip the queue. The server rejects further requests once 512 MiB of them, or 4,096 writes, are waiting.
 * - Responses to writes and transactions are sent only once if they exceed 16 KiB. On a follower they must also fit in
 *   one message between members (8 MiB). If one is lost or too large, the call still takes effect but returns `request
 *   timed out`.
 * - Every operation in a transaction reports the transaction's final revision. A 1 s lease is granted with exactly that
 *   TTL. A watch from a negative revision starts at the current revision. Malformed requests get different error
 *   messages.
 * - Some transactions take extra reads: those that compare after a write, read at a revision, or compare leases with
 *   `LESS` or `GREATER`. If the compared keys change 20 times meanwhile, the response is `UNAVAILABLE` (503) and
 *   nothing is written.
 *
 * @param store - a member of an embedded store, from `openStore` or `openStoreReplica`
 * @throws InvalidOptionError
 * @throws QuorateError with code `address-in-use` or `address-unavailable` if the server cannot listen, or
 *   `unknown-option` if an option name is misspelt
 */
export async function openEtcdServer(store: StoreMember<ReplicaNode>, options: EtcdServerOptions): Promise<EtcdServer> {
  const { tls, cluster = 'quorate' } = checkOptionKeys(
    'openEtcdServer',
    options,
    'listen advertiseUrl tls hosts token cluster onError log',
  );
  const [guard, listen] = [new RequestGuard(options), checkListenIsSafe(options)];
  const calls = new EtcdCalls(store);
  const member = new EtcdMember(store, checkNodeId('cluster', cluster), {
    scheme: tls === undefined ? 'http' : 'https',
    advertised: checkAdvertised(options),
    clientUrls: accessOf(store).clientUrls!,
  });
  const methods = etcdMethods(calls, guard, member);
  const [reporting, stopping] = [pickOptions(options, 'onError log'), new AbortController()];
  const onError = new Reporter(options).failures('a call from an etcd client failed');
  const hasLeader = (): boolean => member.hasLeader;
  const streams = new StreamTerminator(store.clock, hasLeader, stopping.signal);
  try {
    const services = etcdServices({ store, calls, member, methods, streams, needsToken: guard.needsToken });
    const rpc = rpcServer({ services, middleware: [guardMiddleware(guard, hasLeader)], onError });
    const http = jsonGateway({ calls, guard, methods, stopping: stopping.signal });
    const limits = { maxMessageBytes: MAX_MESSAGE_BYTES, timeoutMs: CLOSE_MS, reflection: false };
    const grpc = await openGrpcServer(rpc, { listen, tls, http, ...limits, ...reporting });
    const withdraw = member.publish({ host: listen.host, port: grpc.port });
    const close = async (): Promise<void> => {
      withdraw();
      const closed = grpc.close();
      stopping.abort(stoppedError());
      streams.close();
      await closed;
      await rpc.close({ timeoutMs: 0 });
    };
    return {
      port: grpc.port,
      address: grpc.address,
      setTls: (next) => grpc.setTls(next),
      close,
      [Symbol.asyncDispose]: close,
    };
  } catch (error) {
    streams.close();
    throw error;
  }
}

function checkAdvertised({ advertiseUrl: url }: EtcdServerOptions): string | undefined {
  if (url === undefined || /^https?:\/\/[\w.:[\]-]+$/.test(url)) return url;
  throw new InvalidOptionError('advertiseUrl', url, 'a URL without a path, such as https://a.example:2379');
}

/**
 * Requires a loopback address unless there is a token or a client CA. Otherwise anyone who reaches the port could read
 * and write.
 */
function checkListenIsSafe({ listen: address, token, tls }: EtcdServerOptions): HostPort {
  const listen = checkListen(address, "such as { host: '127.0.0.1', port: 2379 }");
  if (token !== undefined || tls?.ca !== undefined || isLoopback(listen.host)) return listen;
  const allowed = 'a loopback address, unless token or tls.ca is given: other machines could read and write all keys';
  throw new InvalidOptionError('listen.host', listen.host, allowed);
}
