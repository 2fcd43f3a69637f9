/**
 * The connections of a transport that also listens: it limits incoming connections, and picks one connection if both
 * sides dial at once. Browsers cannot listen, and so do not load this module.
 */
import { QuorateError } from '../../core/errors.ts';
import type { NodeId } from '../../core/node-id.ts';
import type { ByteStream, StreamConnector } from './byte-stream.ts';
import type { Connection } from './connection.ts';
import type { Hello } from './hello.ts';
import type { CheckedStreamOptions } from './options.ts';
import { PeerConnections, type PeerConnectionsListener } from './peer-connections.ts';
import { keepsCurrent, resolveDialRace, type Peer } from './peer.ts';
import { SAME_ID } from './problem.ts';
import type { ConnectionRefusedError } from './refusal.ts';

/** How many handshakes may be unfinished at once, if `maxConnections` is lower. Refused clients keep redialing. */
const MIN_HANDSHAKES = 256;

interface Standby {
  readonly connection: Connection;
  readonly hello: Hello;
  /** When it began to wait, in monotonic milliseconds. */
  readonly since: number;
}

/** Opens and maintains at most one connection per peer, dialed by either side. */
export class ListeningConnections extends PeerConnections {
  /** Incoming connections that have not finished their handshake, the oldest first. */
  readonly #unidentified = new Set<Connection>();
  /** Incoming connections that wait for the outcome of this side's patient attempt. */
  readonly #standbys = new WeakMap<Peer, Standby>();
  /** The open connections of peers that had no address when they connected. */
  readonly #clients = new Set<Connection>();

  constructor(options: CheckedStreamOptions, connector: StreamConnector, listener: PeerConnectionsListener) {
    super(options, connector, listener);
    connector.listen(
      (stream) => this.#accept(stream),
      (error) => {
        // The server keeps listening. Too many open files do not get here: libuv closes such connections silently.
        this.refused.add('accept-failed');
        options.report(error);
      },
    );
  }

  /** Adopts an authenticated connection, refuses it, or holds it until our own dial finishes. */
  protected override onAuthenticated(peer: Peer, connection: Connection, hello: Hello): void {
    const attempt = peer.dialer.patient;
    const isRace = attempt !== null && attempt !== connection;
    if (peer.address === null && peer.connection === null && this.#clients.size >= this.options.maxConnections) {
      this.#refuseClient(connection);
    } else if (connection.dialedId === null && peer.address !== null && peer.isHeldAgainst(hello.incarnation)) {
      refuseSecondProcess(peer, connection, hello);
    } else if (peer.connection !== null && this.#keepsCurrent(peer.connection, connection, hello)) {
      refuseDuplicate(connection);
    } else if (isRace && resolveDialRace(this.options.id, peer.id, attempt.handshake.hasSentLastFrame) === 'wait') {
      this.#dropStandby(peer);
      this.#standbys.set(peer, { connection, hello, since: performance.now() });
    } else {
      this.#dropStandby(peer);
      this.#adopt(peer, connection, hello);
    }
  }

  protected override onAttemptEnded(peer: Peer, attempt: Connection): void {
    super.onAttemptEnded(peer, attempt);
    const standby = this.#standbys.get(peer);
    if (standby === undefined) return;
    if (peer.dialer.patient?.handshake.hasSentLastFrame) {
      // A quick attempt has ended. The peer's own connection works, and ours would have been accepted by now.
      if (performance.now() - standby.since >= this.options.quickTimeoutMs) peer.dialer.keepOnly(null);
      return;
    }
    this.#standbys.delete(peer);
    if (!standby.connection.ended && !this.lifetime.isClosed) this.#adopt(peer, standby.connection, standby.hello);
  }

  override ended(connection: Connection, refusal: ConnectionRefusedError | null): void {
    this.#clients.delete(connection);
    super.ended(connection, refusal);
  }

  #accept(stream: ByteStream): void {
    if (this.lifetime.isClosed) return stream.destroy();
    if (this.#unidentified.size >= Math.max(this.options.maxConnections, MIN_HANDSHAKES)) this.#evictUnidentified();
    const connection = this.add(stream, null);
    this.#unidentified.add(connection);
    void connection.closed.then(() => this.#unidentified.delete(connection));
  }

  /**
   * Evicts the oldest connection with an unfinished handshake. Real peers identify themselves at once, so strangers can
   * lock a peer out only by filling all slots while its handshake is in flight.
   */
  #evictUnidentified(): void {
    const oldest = this.#unidentified.values().next().value!;
    this.#unidentified.delete(oldest);
    oldest.refuse('too-many-connections', 'its handshake was unfinished, and a newer connection took its place');
    oldest.destroy(); // even if it was already refused and is still closing
  }

  /** The limit applies only once the peer is known, so that clients never take the place of a peer with an address. */
  #refuseClient(connection: Connection): void {
    const { id, warner } = this.options;
    const detail = `${this.#clients.size} clients are connected, which is the limit`;
    connection.refuseAndNotify('too-many-connections', detail);
    warner?.warnOnce('connection-refused', `${id} refuses connections: ${detail}; raise maxConnections`);
  }

  #adopt(peer: Peer, connection: Connection, hello: Hello): void {
    this.#unidentified.delete(connection);
    if (connection.dialedId === null) connection.sendControl(connection.handshake.acceptance());
    if (peer.address === null) this.#clients.add(connection);
    const isNewClash = this.adopt(peer, connection, hello);
    // Report two clients (peers without an address) that use the same id. A cluster node's `ready()` reports such a
    // clash between servers, but does not check clients.
    if (!isNewClash || peer.address !== null) return;
    this.options.reportProblem(new QuorateError('same-id', `${peer.id}: ${SAME_ID.message}; ${SAME_ID.remedy}`), false);
  }

  #dropStandby(peer: Peer): void {
    const standby = this.#standbys.get(peer);
    this.#standbys.delete(peer);
    if (standby !== undefined) refuseDuplicate(standby.connection);
  }

  #keepsCurrent(current: Connection, next: Connection, hello: Hello): boolean {
    const dialerOf = ({ dialedId }: Connection): NodeId => (dialedId === null ? hello.id : this.options.id);
    return keepsCurrent(
      { dialer: dialerOf(current), incarnation: current.hello!.incarnation },
      { dialer: dialerOf(next), incarnation: hello.incarnation },
      performance.now() - current.openedAt,
      this.options.quickTimeoutMs,
    );
  }
}

/**
 * Closes the redundant connection after both sides dialed at once. The reason is sent only if the peer dialed this
 * connection; otherwise the peer has already finished its handshake.
 */
function refuseDuplicate(connection: Connection): void {
  const detail = 'both sides dialed at once, and the other connection is kept';
  if (connection.dialedId === null) connection.refuseAndNotify('duplicate', detail);
  else connection.refuse('duplicate', detail);
}

/**
 * Keeps a second process, such as one on a copy of a member's directory, from replacing a running member. The first
 * process may have vanished unnoticed, so it is pinged, and the second is told of a clash only once the first has answered.
 */
function refuseSecondProcess(peer: Peer, connection: Connection, { incarnation }: Hello): void {
  const current = peer.connection!;
  const isClash = peer.challenger === incarnation && !current.awaitsAnswer;
  peer.challenger = incarnation;
  current.ping();
  if (!isClash) return connection.refuseAndNotify('duplicate', 'another process with its id may still run');
  peer.recordClash(performance.now());
  connection.refuseAndNotify('id-in-use', `another process is connected as ${peer.id}, and still runs`);
}
