import { isLoopback, type HostPort } from '../../../base/core/address.js';
import { InvalidOptionError } from '../../../base/core/errors.js';
import { checkNodeId } from '../../../base/core/node-id.js';
import { checkOptions, checkProtectedKeys, pickOptions } from '../../../base/core/options.js';
import { reporter, type ReportOptions } from '../../../base/core/report.js';
import { checkListen } from '../../../io/transport/tcp/address.js';
import type { ReplicaNode } from '../../../replication/state/replica.js';
import { openGrpcServer } from '../../../traffic/rpc/grpc/server.js';
import type { GrpcTlsOptions } from '../../../traffic/rpc/grpc/tls.js';
import { rpcServer } from '../../../traffic/rpc/server.js';
import type { StoreMember } from '../embedded/replica.js';
import { EtcdCalls } from '../etcd-gateway/calls.js';
import { jsonGateway } from '../etcd-gateway/gateway.js';
import { Guard, type GatewayOptions } from '../etcd-gateway/guard.js';
import { stopped } from './errors.js';
import { guarded } from './guard.js';
import { EtcdMember } from './member.js';
import { etcdServices } from './services.js';
import { StreamEnds } from './streams.js';

/** Options of {@link openEtcdServer}. A gRPC client sends `token` as its password, with any user name. */
export interface EtcdServerOptions extends GatewayOptions, ReportOptions {
  /**
   * The address to listen on, such as `{ host: '127.0.0.1', port: 2379 }`. A host that is not a loopback address
   * requires the option `token` or `tls.ca`.
   */
  readonly listen: HostPort;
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

/** As in etcd: the largest request, and room for its encoding. */
const MAX_MESSAGE_BYTES = 2 * 1024 ** 2;

/** How long calls may take when the server closes, in milliseconds: long enough for an election. */
const CLOSE_MS = 3000;

/**
 * Serves etcd's gRPC API (KV, Lease, Watch, the status and the list of members) and its JSON gateway on one port, from a member of an
 * embedded store. All other methods answer `UNIMPLEMENTED`.
 *
 * @param store - a member of an embedded store, from `openStore` or `openStoreReplica`
 * @throws InvalidOptionError
 * @throws QuorateError with code `address-in-use` or `address-unavailable` if the server cannot listen, or
 * `unknown-option` if the option name `token` or `tls` is misspelt
 */
export async function openEtcdServer(store: StoreMember<ReplicaNode>, options: EtcdServerOptions): Promise<EtcdServer> {
  checkOptions('options', options, 'an object with listen');
  const { tls, cluster = 'quorate' } = checkProtectedKeys(
    'openEtcdServer',
    options,
    'listen tls hosts token cluster onError log',
  );
  if (!('contents' in Object(store)))
    throw new InvalidOptionError('store', store, 'a member, as openStore or openStoreReplica returns it');
  const [guard, listen] = [new Guard(options), checkGuarded(options)];
  const [calls, member] = [new EtcdCalls(store), new EtcdMember(store, checkNodeId('cluster', cluster))];
  const [reporting, stopping] = [pickOptions(options, 'onError log'), new AbortController()];
  const onError = reporter(options, 'a call from an etcd client failed');
  const hasLeader = (): boolean => member.hasLeader;
  const ends = new StreamEnds(store.clock, hasLeader, stopping.signal);
  try {
    const services = etcdServices({ store, calls, member, guard, ends, scheme: tls === undefined ? 'http' : 'https' });
    const rpc = rpcServer({ services, middleware: [guarded(guard, hasLeader)], onError });
    const http = jsonGateway(calls, guard, stopping.signal);
    const limits = { maxMessageBytes: MAX_MESSAGE_BYTES, timeoutMs: CLOSE_MS, reflection: false };
    const grpc = await openGrpcServer(rpc, { listen, tls, http, ...limits, ...reporting });
    const close = async (): Promise<void> => {
      const closed = grpc.close();
      stopping.abort(stopped());
      ends.close();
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
    ends.close();
    throw error;
  }
}

/** Without a token or a certificate, every program that reaches the port may read and write. */
function checkGuarded({ listen: given, token, tls }: EtcdServerOptions): HostPort {
  const listen = checkListen(given, "such as { host: '127.0.0.1', port: 2379 }");
  if (token !== undefined || tls?.ca !== undefined || isLoopback(listen.host)) return listen;
  const allowed = 'a loopback address, unless token or tls.ca is given: other machines could read and write all keys';
  throw new InvalidOptionError('listen.host', listen.host, allowed);
}
