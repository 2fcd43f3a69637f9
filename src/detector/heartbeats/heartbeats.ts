/**
 * Runs a `HeartbeatMachine` on a real transport and clock, and turns its outputs into events and log lines. In those
 * events, a `run` is one incarnation of a peer's process, from start to exit.
 */
import type { Clock } from '../../core/clock.ts';
import { OverloadedError, QuorateError } from '../../core/errors.ts';
import type { Log } from '../../core/log.ts';
import { checkNodeId, type NodeId } from '../../core/node-id.ts';
import { checkOptionKeys } from '../../core/options.ts';
import { reasonOf } from '../../core/reason.ts';
import { resolveLogOption, resolveOnError, type Report, type ReportOptions, Reporter } from '../../core/report.ts';
import { processOfWorkerThread, systemClock } from '../../core/system.ts';
import type { Transport } from '../../core/transport.ts';
import { holdProcessUntil, Lifetime } from '../../core/waiting/index.ts';
import { Driver } from '../../host/driver/driver.ts';
import { Emitter, type NodeEmitter } from '../../host/driver/emitter.ts';
import { callListeners, emitFailure } from '../../host/driver/node-events.ts';
import type { EndpointSource, Members, SourceOptions } from '../../host/members/member-source.ts';
import type { ReadyOptions } from '../../host/requests/ready-options.ts';
import { formatGpid, parseGpidFields, type Gpid, type WithGpidOrText } from '../../id/gpid.ts';
import type {
  HeartbeatCommand,
  HeartbeatOutput,
  HeartbeatReport,
  Paused,
  PeerRestarted,
  PeerStopped,
  PeerSuspected,
  PeerTrusted,
} from './commands.ts';
import { checkGroupMembers, HeartbeatGroup } from './group.ts';
import { HeartbeatLink } from './link.ts';
import { LocalIncarnation } from './local-incarnation.ts';
import { HeartbeatMachine } from './machine.ts';
import { checkLoad, checkMetadata, parseMessage, type HeartbeatMessage } from './messages.ts';
import type { HeartbeatOptions } from './options.ts';
import type { HeartbeatPeer } from './peer.ts';
import { initialState, type HeartbeatCounters, type HeartbeatState } from './state.ts';

/** Options of {@link Heartbeats}. `log` also gets a line for each event. */
export interface HeartbeatsOptions extends HeartbeatOptions, ReportOptions {
  /**
   * Carries the heartbeats and reports lost connections. Use the transport that carries your work, so that heartbeats
   * test the same connection. Closing the heartbeats leaves it open.
   */
  readonly transport: Pick<Transport, 'channel'> & Partial<Pick<Transport, 'id' | 'status'>>;
  /**
   * The processes to send heartbeats to and to watch, with or without this one: a list, a record of addresses, or a
   * source, such as the `endpoints()` of a Raft node. A process that leaves the list is forgotten.
   *
   * @defaultValue none: call `beatTo` and `watch`
   */
  readonly members?: Members;
  /**
   * The name of the transport channel for heartbeats. All peers must use the same name.
   *
   * @defaultValue `'heartbeats'`
   */
  readonly channelName?: string;
  /** @defaultValue `systemClock` */
  readonly clock?: Clock;
}

const OPTION_KEYS = `gpid intervalMs progressTimeoutMs detector firstHeartbeatMs watchAll maxPeers suspectOnDisconnect
  pauseToleranceMs transport members channelName clock log onError`;

/** The events of {@link Heartbeats}, with the arguments of their listeners. */
export interface HeartbeatsEvents {
  /** A peer's first heartbeat arrived, or a suspected or stopped peer is back. */
  trusted: [peer: PeerTrusted];
  /** A peer may be gone: no heartbeat came for too long, or its connection was lost. */
  suspected: [peer: PeerSuspected];
  /**
   * A peer restarted its process or its `Heartbeats`, and may have lost its state. If it was suspected or had
   * stopped, `trusted` follows.
   */
  restarted: [peer: PeerRestarted];
  /** A peer announced that it is stopping. It is not suspected. */
  stopped: [peer: PeerStopped];
  /** This process was paused. No peer is suspected for heartbeats missed during the pause. */
  paused: [pause: Paused];
  /**
   * Heartbeats have ended because of an exception, for example from the `detector` function. Code `heartbeats-failed`.
   * Without a listener for this event or for `error`, it is an uncaught error.
   */
  failed: [error: QuorateError];
  /**
   * An error occurred. Code `overloaded` means that a peer was not added because `maxPeers` was reached. The error of
   * the `failed` event is emitted here too. Without a listener, errors go to `onError` or `log`.
   */
  error: [error: QuorateError];
}

/** The counters of {@link Heartbeats}. */
export interface HeartbeatsStatus extends HeartbeatCounters {
  /** The error that ended the heartbeats; `null` if there was none. */
  readonly failed: QuorateError | null;
  /** Received messages that were malformed. */
  readonly malformed: number;
  /** Outgoing messages that the transport dropped because it was not connected or its queue was full. */
  readonly dropped: number;
}

/**
 * Sends heartbeats to peers and watches theirs, over a channel of any transport. It runs a {@link HeartbeatMachine} on
 * the transport and a clock.
 *
 * Heartbeats are sent from the event loop, so peers notice when the loop is blocked. Do not use it for membership in a
 * large group: each watching pair costs one message per interval. A hidden browser tab runs timers late, and suspects a
 * dead peer after five or six wake-ups.
 *
 * To resume after `stop` or `close`, create a new instance with the same gpid. Monitors report it as `restarted`, with
 * a run whose start time is one microsecond later. In a worker thread, a run starts when its instance is created.
 *
 * - While heartbeats wait behind other messages, those messages count as signs of life.
 * - If a transport ends a connection on its own timeout (`silenceTimeoutMs`), the detector still decides.
 * - Call `report` before `beatTo` if the first heartbeat must carry it. Metadata is limited to 32 entries and 512
 *   characters (`MAX_METADATA_ENTRIES`, `MAX_METADATA_CHARACTERS`).
 * - `watchAll` forgets a dead process after a day, or sooner at `maxPeers`.
 */
export class Heartbeats extends Emitter<HeartbeatsEvents> {
  readonly #clock: Clock;
  readonly #localId: NodeId | undefined;
  readonly #link: HeartbeatLink;
  readonly #log: Log | undefined;
  readonly #report: Report;
  readonly #machine: HeartbeatMachine;
  readonly #driver: Driver<HeartbeatMessage, HeartbeatCommand, HeartbeatOutput, never, HeartbeatState>;
  readonly #stopListening: () => void;
  readonly #group: HeartbeatGroup;
  #malformed = 0;
  #dropped = 0;
  readonly #stopAnnounced = Promise.withResolvers<void>();
  /** Set by `stop`. Connections that close afterwards cause no suspicion. */
  #isStopping = false;
  readonly #lifetime = new Lifetime('this Heartbeats object');
  #failed: QuorateError | null = null;

  /**
   * @throws InvalidOptionError naming the option, the value and what is allowed
   * @throws QuorateError with code `channel-in-use` if the channel already has a listener
   */
  constructor(options: WithGpidOrText<HeartbeatsOptions>) {
    super();
    const { transport, channelName = 'heartbeats' } = options;
    checkOptionKeys('Heartbeats', options, OPTION_KEYS);
    this.#clock = options.clock ?? systemClock;
    this.#log = resolveLogOption(options);
    const reporter = new Reporter(options);
    this.#report = reporter.failures('heartbeats have too many peers');
    const members = checkGroupMembers(options.members);
    const fields = parseGpidFields(formatGpid(options.gpid));
    const gpid = { ...fields, startTimeUs: startTimeInThread(fields) };
    const incarnation = new LocalIncarnation(gpid, JSON.stringify([transport.id, channelName]), this.#clock);
    // Use `Object.create`, because a spread would drop inherited options.
    const machineOptions = Object.create(options, { gpid: { value: incarnation.gpid } }) as HeartbeatOptions;
    const state = initialState(options);
    const channel = transport.channel(channelName);
    this.#link = new HeartbeatLink(channel, transport, reporter);
    this.#machine = new HeartbeatMachine(machineOptions, state, this.#link);
    this.#localId = transport.id;
    this.#driver = new Driver({
      machine: this.#machine,
      clock: this.#clock,
      send: (to, message) => {
        if ('run' in message) incarnation.markUsed();
        if (!this.#link.send(to, message)) this.#dropped++;
      },
      store: async () => {}, // the machine has no durable state
      deliver: (output) => this.#deliver(output),
      failed: (error) => this.#fail(error, resolveOnError(options)),
    });
    this.#stopListening = channel.listen({
      message: (from, message) => this.#receive(from, message),
      peer: (id, up) => this.#driver.input({ type: 'peer', id, up }),
      // The peer may only be slow, so its detector decides. But a `silence` message may have been lost with the connection.
      timedOut: (from) => this.#driver.input({ type: 'message', from, message: { type: 'silence' } }),
    });
    this.#driver.start();
    this.#group = new HeartbeatGroup(this, this.#clock, options, reporter);
    if (members !== undefined) this.#group.follow(members);
  }

  /**
   * Starts sending heartbeats to a peer, connected or not. One goes out at once, and whenever the peer connects. This
   * node's own id is ignored, so you can loop over all members.
   *
   * @throws InvalidOptionError for an invalid id, ClosedError once closed
   */
  beatTo(peer: NodeId): void {
    checkNodeId('peer', peer);
    if (peer !== this.#localId) this.#command({ type: 'beatTo', peer });
  }

  /** Stops sending heartbeats to a peer. The peer will suspect this process if it is still watching. */
  stopBeatingTo(peer: NodeId): void {
    this.#driver.input({ type: 'command', command: { type: 'stopBeatingTo', peer } });
  }

  /**
   * Starts watching a peer. The peer is suspected if its first heartbeat does not arrive in time. This node's own id is
   * ignored, so you can loop over all members.
   *
   * @throws InvalidOptionError for an invalid id, ClosedError once closed
   */
  watch(peer: NodeId): void {
    checkNodeId('peer', peer);
    if (peer !== this.#localId) this.#command({ type: 'watch', peer });
    this.#group.watch(peer);
  }

  /** Stops watching a peer, and forgets its state. */
  unwatch(peer: NodeId): void {
    this.#driver.input({ type: 'command', command: { type: 'unwatch', peer } });
    this.#group.unwatch(peer);
  }

  /**
   * Sets the extra data that later heartbeats carry. An omitted field keeps its value, and `null` clears it.
   *
   * @throws InvalidOptionError naming what is wrong, ClosedError once closed
   */
  report({ load, metadata }: HeartbeatReport): void {
    this.#command({
      type: 'report',
      ...(load === undefined ? {} : { load: load === null ? null : checkLoad(load) }),
      ...(metadata === undefined ? {} : { metadata: metadata === null ? null : checkMetadata(metadata) }),
    });
  }

  /**
   * Signals that your work is making progress. Call it as often as you like when `progressTimeoutMs` is set. It does
   * nothing without that option, or once closed.
   */
  progress(): void {
    this.#machine.recordProgress(this.#clock.now());
  }

  /** Returns the state of every watched peer. */
  peers(): HeartbeatPeer[] {
    return this.#machine.peers(this.#clock.now());
  }

  /** Returns the state of a peer; `undefined` if it is not watched. */
  peer(id: NodeId): HeartbeatPeer | undefined {
    return this.#machine.peer(id, this.#clock.now());
  }

  /**
   * Resolves when `members` is known, and each watched peer has sent a heartbeat or has had the time for it.
   * `endpoints()` then lists every member that is up, and the rings and balancers that follow it have that list. A live
   * peer that lists this process answers at once. Any other delays this by 10 s, or by `firstHeartbeatMs` if you set it.
   * With `watchAll`, unknown peers get one interval, at most a second, to send a heartbeat.
   *
   * @throws QuorateError with code `not-ready` after `timeoutMs`, whose message says why; ClosedError; the signal's reason
   */
  ready(options?: ReadyOptions): Promise<void> {
    return this.#group.ready(options);
  }

  /**
   * Returns the live members as a source, for `followEndpoints`, `rpcClient` and every other part that takes members. It
   * lists the trusted peers, and this process if that is in `members` or was passed to `watch`. Weights and zones from
   * `members` are kept.
   *
   * The first list comes when {@link Heartbeats.ready} would resolve. If a member is down, a provisional list comes after
   * one interval, at most a second, and `isKnown` stays `false` until the wait for that member ends. A provisional list is
   * never empty.
   *
   * CRDT replicas and `CausalBroadcast` get every watched peer that has not stopped, since they must outlast a brief
   * disconnect.
   *
   * The source ends when the heartbeats close. O(peers) for each list.
   *
   * @throws InvalidOptionError; the signal's reason if it has aborted
   */
  endpoints(options?: SourceOptions): EndpointSource {
    return this.#group.endpoints(options);
  }

  /** Returns the counters. */
  status(): HeartbeatsStatus {
    return { failed: this.#failed, ...this.#machine.counters(), malformed: this.#malformed, dropped: this.#dropped };
  }

  /**
   * Tells all peers that this process is stopping, so that they do not suspect it, and stops sending heartbeats.
   * Resolves when the transport has accepted the messages; close the transport gracefully afterwards. From then on, no
   * peer is suspected.
   */
  async stop(): Promise<void> {
    if (this.#lifetime.isClosed) return;
    this.#isStopping = true;
    this.#command({ type: 'stop' });
    return holdProcessUntil(this.#clock, this.#stopAnnounced.promise);
  }

  /**
   * Closes at once. Peers will suspect this process unless you called `stop` first. Safe to call twice.
   */
  async close(): Promise<void> {
    this.#end();
  }

  /** The same as `close`, for `await using`. */
  async [Symbol.asyncDispose](): Promise<void> {
    if (this.#isStopping) await this.#stopAnnounced.promise;
    this.#end();
  }

  #command(command: HeartbeatCommand): void {
    this.#lifetime.requireOpen();
    this.#driver.input({ type: 'command', command });
  }

  #end(): void {
    if (this.#lifetime.isClosed) return;
    void this.#lifetime.close();
    this.#stopListening();
    this.#driver.close();
    this.#stopAnnounced.resolve();
    this.#link.close();
    this.#group.close();
  }

  #fail(cause: unknown, onError: ReportOptions['onError']): void {
    callListeners(() => this.#end()); // ending uses the transport, which may be the cause of the failure
    const message = `heartbeats have failed: ${reasonOf(cause)}; fix that and create new Heartbeats`;
    const error = new QuorateError('heartbeats-failed', message, { cause });
    this.#failed = error;
    callListeners(() => this.#log?.('error', 'heartbeats have failed', { error }));
    emitFailure(error, () => [this.emit('failed', error), this.emit('error', error)].includes(true), onError);
  }

  #receive(from: NodeId, value: unknown): void {
    const message = parseMessage(value);
    if (message === undefined) this.#malformed++;
    else this.#driver.input({ type: 'message', from, message });
  }

  #deliver(output: HeartbeatOutput): void {
    if ('peer' in output) this.#group.update(output.peer);
    switch (output.type) {
      case 'trusted':
        this.#logEvent('info', 'peer trusted', output);
        return callListeners(() => this.emit('trusted', output));
      case 'suspected':
        if (this.#isStopping) return;
        this.#logEvent('warn', 'peer suspected', output);
        return callListeners(() => this.emit('suspected', output));
      case 'restarted':
        this.#logEvent('info', 'peer restarted', output);
        return callListeners(() => this.emit('restarted', output));
      case 'stopped':
        this.#logEvent('info', 'peer stopped', output);
        return callListeners(() => this.emit('stopped', output));
      case 'paused':
        this.#logEvent('warn', 'process paused', output);
        return callListeners(() => this.emit('paused', output));
      case 'refused':
        return this.#emitError(
          new OverloadedError(`cannot add ${output.peer}: the number of heartbeat peers`, output.limit),
        );
      case 'left':
        return this.#stopAnnounced.resolve();
    }
  }

  #logEvent(level: 'info' | 'warn', event: string, { type: _, ...fields }: HeartbeatOutput): void {
    callListeners(() => this.#log?.(level, event, fields));
  }

  #emitError(error: QuorateError): void {
    if (this.listenerCount('error') === 0) this.#report(error);
    callListeners(() => this.emit('error', error));
  }
}

/** Adds the remaining methods of an event emitter to `Heartbeats`. */
export interface Heartbeats extends NodeEmitter {}

/**
 * Returns the start time to put in this instance's gpid (global process id).
 *
 * Peers detect a restart by a new start time, but all worker threads have the start time of their process. So a worker
 * thread adds the current reading of the monotonic clock, which all threads share.
 */
function startTimeInThread({ pid, startTimeUs }: Gpid): number {
  const host = processOfWorkerThread();
  const isShared = host !== undefined && host.pid === pid && host.startTimeUs === startTimeUs;
  return isShared ? startTimeUs + Math.round(systemClock.now() * 1000) : startTimeUs;
}
