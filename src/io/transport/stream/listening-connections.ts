/**
 * The connections of a transport that also listens: it limits incoming connections, and picks one connection if both
 * sides dial at once. Browsers cannot listen, and so do not load this module.
 */
import { QuorateError } from '../../../base/core/errors.ts';
import type { NodeId } from '../../../base/core/node-id.ts';
import type { ByteStream, StreamConnector } from './byte-stream.ts';
import type { Connection } from './connection.ts';
import type { Hello } from './hello.ts';
import type { CheckedStreamOptions } from './options.ts';
import { PeerConnections, type PeerConnectionsListener } from './peer-connections.ts';
import { keepsCurrent, resolveDialRace, type Peer } from './peer.ts';
import { SAME_ID } from './problem.ts';
import { ConnectionRefusedError } from './refusal.ts';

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
  #acceptedCount = 0;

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

  /** Adopts an authenticated connection, refuses it as a duplicate, or holds it until our own dial finishes. */
  protected override onAuthenticated(peer: Peer, connection: Connection, hello: Hello): void {
    const attempt = peer.dialer.patient;
    const isRace = attempt !== null && attempt !== connection;
    if (peer.connection !== null && this.#keepsCurrent(peer.connection, connection, hello)) {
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
    if (!standby.connection.ended && !this.isClosed) this.#adopt(peer, standby.connection, standby.hello);
  }

  #accept(stream: ByteStream): void {
    const { id, maxConnections, warnOnce } = this.options;
    if (this.isClosed || (this.#acceptedCount >= maxConnections && !this.#evictUnidentified())) {
      stream.destroy();
      const detail = `${this.#acceptedCount} connections are open, which is the limit`;
      this.report(new ConnectionRefusedError('too-many-connections', stream.remote, detail), stream.host, true);
      const warning = `${id} refuses connections: ${detail}; raise maxConnections`;
      if (!this.isClosed) warnOnce?.(warning, 'connection-refused', () => warning);
      return;
    }
    this.#acceptedCount++;
    const connection = this.add(stream, null);
    this.#unidentified.add(connection);
    void connection.closed.then(() => {
      this.#acceptedCount--;
      this.#unidentified.delete(connection);
    });
  }

  /**
   * At the connection limit, evicts the oldest connection with an unfinished handshake, and returns whether there was
   * one. Real peers identify themselves at once, so unidentified clients can lock a peer out only by opening
   * `maxConnections` connections while its hello is in flight.
   */
  #evictUnidentified(): boolean {
    const [oldest] = this.#unidentified;
    if (oldest === undefined) return false;
    this.#unidentified.delete(oldest);
    oldest.refuse('too-many-connections', 'its handshake was unfinished, and a newer connection took its place');
    oldest.destroy(); // even if it was already refused and is still closing
    return true;
  }

  #adopt(peer: Peer, connection: Connection, hello: Hello): void {
    this.#unidentified.delete(connection);
    if (connection.dialedId === null) connection.sendControl(connection.handshake.acceptance());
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
