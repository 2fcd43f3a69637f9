/**
 * Manages the connections of a TCP or WebSocket transport, and dials and redials its peers. If a peer stops responding
 * (is silent), a second connection is dialed, and replaces the first once it proves to work.
 */
import type { Cancel } from '../../core/clock.ts';
import { QuorateError } from '../../core/errors.ts';
import type { NodeId } from '../../core/node-id.ts';
import { reasonOf } from '../../core/reason.ts';
import { systemClock } from '../../core/system.ts';
import type { PeerProblem } from '../../core/transport.ts';
import { Lifetime } from '../../core/waiting/index.ts';
import { Counters } from '../counters.ts';
import type { ByteStream, StreamConnector } from './byte-stream.ts';
import type { InboundChannel } from './channel-numbers.ts';
import { Connection, type ConnectionOwner } from './connection.ts';
import { findCertificateMismatch, type Verdict } from './handshake.ts';
import type { Hello } from './hello.ts';
import { LogThrottle } from './log-throttle.ts';
import { PATIENT_TIMEOUT_MS, type CheckedStreamOptions } from './options.ts';
import { Peer } from './peer.ts';
import { isMisconfiguration, NOT_ADMITTED, problemOfDial, problemOfRefusal, problemOfStall } from './problem.ts';
import type { ConnectionRefusedError } from './refusal.ts';
import { Ticker } from './ticker.ts';

/**
 * How many pongs a new connection needs before it replaces a silent connection or a stalled handshake. By the
 * second pong, a peer that was only busy will also have answered on the old connection.
 */
const PONGS_TO_REPLACE = 2;

/** How long a problem outweighs a stall: the five round trips of the longest handshake, at 2 s each. */
const RECENT_PROBLEM_MS = 10_000;

/** Receives the events of {@link PeerConnections}. */
export interface PeerConnectionsListener {
  /** Called with each incoming message. */
  message(peer: Peer, channel: InboundChannel, body: Uint8Array): void;
  /** Called when a peer connects or disconnects. */
  notify(id: NodeId, up: boolean): void;
  /** Called when {@link Peer.notAdmitted} changes. */
  notAdmitted(): void;
  /** Told of a disconnect instead of `notify` if the peer may only be slow, and again if it turns out to be gone. */
  readonly channels: { notifyTimedOut(id: NodeId): void; notifyGone(id: NodeId): void };
}

/** Opens and maintains at most one connection per peer. `ListeningConnections` also accepts connections. */
export class PeerConnections implements ConnectionOwner {
  readonly peers = new Map<NodeId, Peer>();
  readonly refused = new Counters();
  readonly ticker = new Ticker();
  protected readonly options: CheckedStreamOptions;
  readonly #connector: StreamConnector;
  readonly #listener: PeerConnectionsListener;
  readonly #logThrottle = new LogThrottle();
  readonly #connections = new Set<Connection>();
  /**
   * Peers that have stopped responding. They are redialed at once when any other peer connects, since that suggests
   * that the network has recovered.
   */
  readonly #silentPeers = new Set<Peer>();
  protected readonly lifetime = new Lifetime('the transport');
  #stopPinging: Cancel | undefined;

  constructor(options: CheckedStreamOptions, connector: StreamConnector, listener: PeerConnectionsListener) {
    this.options = options;
    this.#connector = connector;
    this.#listener = listener;
    if (options.pingIntervalMs > 0) this.#pingRegularly(options.pingIntervalMs);
  }

  /** Sets a peer's address. An open connection is kept as long as the peer responds on it. */
  setTarget(id: NodeId, target: string | null): void {
    let peer = this.peers.get(id);
    if (peer === undefined) {
      if (target === null) return;
      peer = new Peer(id);
      this.peers.set(id, peer);
    }
    if (peer.address === target) return;
    peer.hasMoved = peer.address !== null;
    peer.address = target;
    peer.problem = null;
    peer.hasNewAddress = true;
    peer.dialer.isNearby = false;
    peer.waitingSince = peer.connection === null ? performance.now() : null;
    if (target !== null) peer.connection?.ping();
    this.#redial(peer);
  }

  /** Ends a peer's connection, and its unfinished handshakes, which `admit` may be about to accept. */
  disconnect(id: NodeId): void {
    for (const connection of this.#connections) if (connection.handshake.remoteId === id) connection.destroy();
  }

  /** Ends all dialing and all connections, after trying to send what is queued. */
  close(): Promise<void> {
    return this.lifetime.close(async () => {
      this.#stopPinging?.();
      for (const peer of this.peers.values()) peer.dialer.stop();
      const { closeGraceMs } = this.options;
      await Promise.all(Array.from(this.#connections, (connection) => connection.close(closeGraceMs)));
      this.ticker.stop();
    });
  }

  // The ConnectionOwner methods, which connections call.

  connected(connection: Connection): void {
    const peer = this.peers.get(connection.dialedId ?? '');
    if (peer === undefined || connection.ended || connection.hasSentHello) return;
    const { dialer, connection: current } = peer;
    dialer.connected(connection);
    const mismatch = findCertificateMismatch(peer.id, connection.stream.certificate);
    const isProven = connection.pongCount >= PONGS_TO_REPLACE;
    if (mismatch !== null) {
      connection.refuse(mismatch.reason, mismatch.detail); // before sending any hello
    } else if (dialer.patient?.hasSentHello && !isProven) {
      // The patient attempt is either lost or slow. If it is slow, it answers a ping as soon as this attempt does.
      dialer.patient.ping();
      connection.ping();
    } else if (dialer.patient?.hasSentHello && dialer.patient.heardAt > connection.startedAt) {
      connection.destroy();
    } else if (current === null || peer.hasNewAddress || isProven) {
      dialer.keepOnly(connection);
      connection.sendHello();
    } else {
      connection.ping();
    }
  }

  livenessChanged(connection: Connection): void {
    const peer = this.peers.get(connection.hello!.id);
    if (peer?.connection !== connection) return;
    if (connection.isSilent) this.#silentPeers.add(peer);
    else this.#silentPeers.delete(peer);
    this.#redial(peer);
  }

  handshakeFrame(connection: Connection, body: Uint8Array): void {
    const verdict = connection.handshake.receive(body);
    if (verdict instanceof Promise) void verdict.then((result) => this.#applyVerdict(connection, result));
    else this.#applyVerdict(connection, verdict);
  }

  message(connection: Connection, channel: InboundChannel, body: Uint8Array): void {
    this.#listener.message(this.peers.get(connection.hello!.id)!, channel, body);
  }

  ended(connection: Connection, refusal: ConnectionRefusedError | null): void {
    this.#connections.delete(connection);
    const problem = refusal && problemOfRefusal(refusal, connection.handshake.peerRefusalReason);
    const isUnidentified = connection.dialedId === null && connection.hello === null;
    // Choose the key for log throttling. Use the host if the id is unverified, so that a flood of forged ids cannot
    // evict real peers from the throttle.
    const source = connection.dialedId ?? connection.handshake.claimedId ?? connection.stream.host;
    if (refusal !== null) this.#report(refusal, source, isUnidentified || !isMisconfiguration(problem));
    const peer = this.peers.get(connection.dialedId ?? '');
    if (peer !== undefined && isMisconfiguration(problem)) peer.waitingSince = null; // reported above
    const isQuick = peer?.dialer.patient !== connection;
    if (connection.hello !== null) this.#onLost(connection, connection.hello.id);
    else if (peer !== undefined) this.onAttemptEnded(peer, connection);
    if (peer === undefined || refusal?.reason !== 'handshake-timeout') this.#recordProblem(connection, problem);
    else if (!isQuick || hasNoRecentProblem(peer))
      this.#recordProblem(connection, problemOfStall(refusal.detail, connection));
    if (peer !== undefined && problem === NOT_ADMITTED) {
      peer.notAdmitted = { error: refusal!, startedAt: connection.startedAt };
      this.#listener.notAdmitted();
    }
  }

  /** Records a disconnected peer's latest problem, whichever side dialed. */
  #recordProblem({ hello, dialedId, handshake }: Connection, problem: PeerProblem | null): void {
    const peer = this.peers.get(hello?.id ?? dialedId ?? handshake.claimedId ?? '');
    if (peer?.connection !== null || problem === null) return;
    peer.problem = problem;
    peer.problemAt = performance.now();
  }

  #pingRegularly(intervalMs: number): void {
    this.#stopPinging = systemClock.after(intervalMs, () => {
      for (const { connection } of this.peers.values()) connection?.ping();
      this.#pingRegularly(intervalMs);
    });
  }

  // Connection lifecycle.

  /** @param dialedId - `null` for an incoming stream */
  protected add(stream: ByteStream, dialedId: NodeId | null): Connection {
    const connection = new Connection(stream, dialedId, this.options, this);
    this.#connections.add(connection);
    return connection;
  }

  #onLost(connection: Connection, id: NodeId): void {
    const peer = this.peers.get(id);
    if (peer?.connection !== connection) return;
    peer.connection = null;
    const { lossCause } = connection;
    // Only a dial can resolve an unknown cause, and a dial needs an address.
    const isGone = lossCause === 'closed' || (lossCause === 'unknown' && peer.address === null);
    peer.unconfirmedLoss = isGone ? null : lossCause;
    if (isGone) this.#listener.notify(id, false);
    else this.#listener.channels.notifyTimedOut(id);
    this.#reconcile(peer);
  }

  /**
   * Reports a peer as gone if a failed dial shows that. After a timeout, only a closed port does: a slow or partitioned
   * peer does not answer dials either.
   */
  #confirmLoss(peer: Peer, error: (Error & { readonly code?: string }) | null): void {
    if (peer.unconfirmedLoss === null || (peer.unconfirmedLoss === 'timeout' && error?.code !== 'ECONNREFUSED')) return;
    peer.unconfirmedLoss = null;
    this.#listener.channels.notifyGone(peer.id);
  }

  protected onAttemptEnded(peer: Peer, attempt: Connection): void {
    peer.dialer.remove(attempt);
  }

  #redial(peer: Peer): void {
    peer.dialer.stop();
    this.#reconcile(peer);
  }

  /** Dials a disconnected peer that has an address, and removes a peer that has neither an address nor a connection. */
  #reconcile(peer: Peer): void {
    if (peer.isResponsive || this.lifetime.isClosed) return;
    if (peer.address === null) {
      if (peer.connection === null && this.peers.get(peer.id) === peer) this.peers.delete(peer.id);
      return;
    }
    peer.dialer.start({
      options: this.options,
      dial: (isPatient) =>
        peer.isResponsive || peer.address === null ? null : this.#dial(peer, peer.address, isPatient),
      failed: (attempt) => this.#onAttemptFailed(peer, attempt),
      stopped: () => this.#reconcile(peer),
    });
  }

  /**
   * Starts an attempt. If the connector throws synchronously, the error is reported here, since there is no stream to
   * report it and retries will fail too.
   */
  #dial({ id, problem }: Peer, address: string, isPatient: boolean): Connection {
    const { handshakeTimeoutMs, quickTimeoutMs } = this.options;
    // The first attempt moves on quickly from a host's dead address; later patient attempts wait for a slow address.
    const timeoutMs = isPatient && problem !== null ? handshakeTimeoutMs : quickTimeoutMs;
    try {
      return this.add(this.#connector.dial(address, id, timeoutMs), id);
    } catch (cause) {
      const error = new QuorateError('dial-failed', `cannot dial ${id} (${reasonOf(cause)}); retrying`, { cause });
      this.#reportOnce(error, id, error.code, false);
      throw error;
    }
  }

  /** Draws conclusions from an attempt that has closed or stalled. */
  #onAttemptFailed(peer: Peer, attempt: Connection): void {
    const { error: cause } = attempt;
    if (peer.isResponsive || peer.address === null || this.lifetime.isClosed) return;
    if (attempt.hello === null && attempt.handshake.peerRefusalReason === null) this.#confirmLoss(peer, cause);
    if (cause !== null) {
      const message = `cannot connect to ${attempt.remote} (${reasonOf(cause)}); retrying`;
      this.#recordProblem(attempt, problemOfDial(cause, peer.address));
      this.#reportOnce(new QuorateError('dial-failed', message, { cause }), peer.id, 'dial-failed', true);
    } else if (!attempt.ended && hasNoRecentProblem(peer)) {
      this.#recordProblem(attempt, problemOfStall(`${attempt.describeWait()} yet`, attempt));
    }
    this.#warnIfNeverConnected(peer);
  }

  /** Warns once if a peer has not connected for longer than slow links and the startup of a cluster usually take. */
  #warnIfNeverConnected(peer: Peer): void {
    const { id, problem, waitingSince } = peer;
    if (problem === null || waitingSince === null || performance.now() - waitingSince < PATIENT_TIMEOUT_MS) return;
    peer.waitingSince = null;
    const message = `${this.options.id} cannot connect to ${id} and keeps trying: ${problem.message}; ${problem.remedy}`;
    this.options.warner?.warnOnce('dial-failed', message);
  }

  #applyVerdict(connection: Connection, verdict: Verdict): void {
    if (connection.ended) return; // closed while a proof was being computed
    if (verdict.type === 'continue') for (const body of verdict.send) connection.sendControl(body);
    else if (verdict.type === 'accepted')
      this.onAuthenticated(this.peers.get(verdict.hello.id) ?? new Peer(verdict.hello.id), connection, verdict.hello);
    else if (verdict.notifyPeer) connection.refuseAndNotify(verdict.reason, verdict.detail);
    else connection.refuse(verdict.reason, verdict.detail, verdict.cause);
  }

  protected onAuthenticated(peer: Peer, connection: Connection, hello: Hello): void {
    this.adopt(peer, connection, hello);
  }

  /**
   * Makes this the peer's connection, and closes all other connections and attempts for that peer. Returns whether two
   * processes have just begun to share the peer's id.
   */
  protected adopt(peer: Peer, connection: Connection, hello: Hello): boolean {
    const { dialer, connection: current } = peer;
    peer.connection = null;
    dialer.remove(connection);
    dialer.keepOnly(null);
    this.#reportReplaced(peer, current, hello);
    this.peers.set(peer.id, peer);
    peer.connection = connection;
    peer.features = hello.features;
    const isNewClash = peer.recordIncarnation(hello.incarnation, performance.now());
    peer.hasNewAddress = peer.hasMoved = false;
    peer.waitingSince = null;
    connection.open(hello, performance.now());
    this.#logThrottle.connected(hello.id);
    this.#logThrottle.connected(connection.stream.host);
    this.#listener.notify(peer.id, true);
    this.#redialSilentPeers(peer);
    return isNewClash;
  }

  /** Ends the connection that a new one replaces, if any. Its messages in flight are lost, so listeners are told. */
  #reportReplaced(peer: Peer, current: Connection | null, hello: Hello): void {
    const { channels } = this.#listener;
    if (peer.isSameProcess(hello.incarnation)) {
      if (current !== null) channels.notifyTimedOut(peer.id);
      current?.abandon(null);
    } else if (current !== null) {
      this.#listener.notify(peer.id, false);
      current.destroy();
    } else if (peer.unconfirmedLoss !== null) {
      channels.notifyGone(peer.id);
    }
    peer.unconfirmedLoss = null;
  }

  /** Redials each silent peer once per outage, so that other peers reconnecting does not increase the dial rate. */
  #redialSilentPeers(connectedPeer: Peer): void {
    this.#silentPeers.delete(connectedPeer);
    for (const peer of this.#silentPeers) {
      this.#silentPeers.delete(peer);
      if (peer.dialer.patient?.wasConnected !== true) this.#redial(peer);
    }
  }

  #report(refusal: ConnectionRefusedError, source: string, isExpected: boolean): void {
    this.refused.add(refusal.reason);
    if (refusal.reason !== 'duplicate') this.#reportOnce(refusal, source, refusal.reason, isExpected);
  }

  /** Reports each problem once per peer, so that a peer that keeps redialing does not flood the log. */
  #reportOnce(error: QuorateError, source: string, reason: string, isExpected: boolean): void {
    if (this.#logThrottle.shouldReport(source, reason)) this.options.reportProblem(error, isExpected);
  }
}

/**
 * Whether a stall or the timeout of a quick attempt may count as the peer's problem. On a slow link they always occur,
 * and would hide the problem that the patient attempt finds.
 */
function hasNoRecentProblem({ problem, problemAt }: Peer): boolean {
  return problem === null || performance.now() - problemAt > RECENT_PROBLEM_MS;
}
