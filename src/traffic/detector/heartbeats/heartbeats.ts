import type { Clock } from '../../../base/core/clock.js';
import { ClosedError, InvalidOptionError, OverloadedError, QuorateError } from '../../../base/core/errors.js';
import { toLog, type Log } from '../../../base/core/log.js';
import { checkNodeId, type NodeId } from '../../../base/core/node-id.js';
import { checkOptionKeys, checkOptions } from '../../../base/core/options.js';
import { reasonOf } from '../../../base/core/reason.js';
import { reporter, type Report, type ReportOptions } from '../../../base/core/report.js';
import { checkClock } from '../../../base/core/system.js';
import type { Channel, Transport } from '../../../base/core/transport.js';
import { deferred, whileHeld } from '../../../base/waiting/index.js';
import { Driver } from '../../../io/driver/driver.js';
import { Emitter, type NodeEmitter } from '../../../io/driver/emitter.js';
import { tell, tellFailure } from '../../../io/driver/node-events.js';
import type {
  HeartbeatCommand,
  HeartbeatOutput,
  HeartbeatReport,
  Paused,
  PeerRestarted,
  PeerStopped,
  PeerSuspected,
  PeerTrusted,
} from './commands.js';
import { HeartbeatMachine } from './machine.js';
import { checkLoad, checkMetadata, parseMessage, type HeartbeatMessage } from './messages.js';
import type { HeartbeatOptions } from './options.js';
import type { HeartbeatPeer } from './peer.js';
import { initialState, type HeartbeatCounters, type HeartbeatState } from './state.js';

/** Options of {@link Heartbeats}. `log` also gets a line for each event. */
export interface HeartbeatsOptions extends HeartbeatOptions, ReportOptions {
  /**
   * Carries the heartbeats, and tells which connections were lost. Take the one that carries the work: then heartbeats vouch
   * for the very connection that matters. Stays open when heartbeats are closed.
   */
  readonly transport: Pick<Transport, 'channel'> & Partial<Pick<Transport, 'id'>>;
  /** The channel of the transport, the same at both ends. @defaultValue `'heartbeats'` */
  readonly channelName?: string;
  /** @defaultValue `systemClock` */
  readonly clock?: Clock;
  /** Gets a sentence for each event. @deprecated use `log` */
  readonly logger?: HeartbeatsLogger;
}

/** Takes lines for people to read: the type of the deprecated option `logger`. */
export interface HeartbeatsLogger {
  /** A peer came, came back, or stopped. */
  info(line: string): void;
  /** Something is wrong, here or there. */
  warn(line: string): void;
}

const KEYS = `gpid intervalMs progressTimeoutMs detector firstHeartbeatMs watchAll maxPeers suspectOnDisconnect
  pauseToleranceMs transport channelName clock logger log onError`;

/** What {@link Heartbeats} tell, with the arguments of their listeners. */
export interface HeartbeatsEvents {
  /** The first heartbeat of a peer came, or one of the same run after all. */
  trusted: [peer: PeerTrusted];
  /** A peer may be gone: no heartbeat came for too long, or its connection was lost. */
  suspected: [peer: PeerSuspected];
  /** Another run took the place of a peer's former one, with whatever that held in memory. It is trusted. */
  restarted: [peer: PeerRestarted];
  /** A peer said that it stops. It is not suspected. */
  stopped: [peer: PeerStopped];
  /** This process itself stood still. Nobody is suspected for what was missed meanwhile. */
  paused: [pause: Paused];
  /**
   * Heartbeats have ended, because something threw, such as the option `detector`. Code `heartbeats-failed`.
   * Without a listener for this event or for `error`, and without `onError`, it is an uncaught error.
   */
  failed: [error: QuorateError];
  /**
   * With code `overloaded`: a peer is neither watched nor beaten to, because `maxPeers` are. Without a listener,
   * `onError` or `log` gets it. The error of `failed` comes here too.
   */
  error: [error: QuorateError];
}

/** What {@link Heartbeats} have counted since they were opened. */
export interface HeartbeatsStatus extends HeartbeatCounters {
  /** Why it is all over, if something threw that must not; `null` otherwise. */
  readonly failed: QuorateError | null;
  /** Messages from outside that were no heartbeats. */
  readonly malformed: number;
  /** Messages that the transport dropped here: it was not connected, or its queue was full. */
  readonly dropped: number;
}

/**
 * Heartbeats over a channel of any transport: beats to peers, and watches those that beat to it. Runs a
 * {@link HeartbeatMachine} on the transport and a clock.
 *
 * Heartbeats leave from the event loop: while something blocks it none are sent, and others notice. Not for finding out who
 * is in a large group: each pair that watches costs a message an interval.
 */
export class Heartbeats extends Emitter<HeartbeatsEvents> {
  readonly #clock: Clock;
  readonly #self: NodeId | undefined;
  readonly #channel: Channel;
  readonly #logger: HeartbeatsLogger | undefined;
  readonly #log: Log | undefined;
  readonly #report: Report;
  readonly #machine: HeartbeatMachine;
  readonly #driver: Driver<HeartbeatMessage, HeartbeatCommand, HeartbeatOutput, never, HeartbeatState>;
  readonly #stopListening: () => void;
  /** How often progress is worth a command: often enough for an eighth of the time after which it is missed. */
  readonly #progressEveryMs: number;
  #progressAt = -Infinity;
  #malformed = 0;
  #dropped = 0;
  readonly #left = deferred();
  /** Whether this run was told to stop: others are lost then because it closes its connections. */
  #isStopping = false;
  #over = false;
  #failed: QuorateError | null = null;

  /**
   * @throws InvalidOptionError naming the option, the value and what is allowed
   * @throws QuorateError with code `channel-in-use` when somebody listens to the channel already
   */
  constructor(options: HeartbeatsOptions) {
    super();
    checkOptions('options', options, 'an object with a gpid and a transport');
    const { transport, channelName = 'heartbeats', logger, progressTimeoutMs } = options;
    checkOptionKeys('Heartbeats', options, KEYS);
    if (typeof (transport as Partial<typeof transport> | undefined)?.channel !== 'function')
      throw new InvalidOptionError('transport', transport, 'a transport');
    this.#clock = checkClock(options.clock);
    this.#logger = logger;
    this.#log = options.log && toLog(options.log);
    this.#report = reporter(options, 'heartbeats have too many peers');
    this.#machine = new HeartbeatMachine(options, initialState(options));
    this.#progressEveryMs = (progressTimeoutMs ?? Infinity) / 8;
    this.#self = transport.id;
    this.#channel = transport.channel(channelName);
    this.#driver = new Driver({
      machine: this.#machine,
      clock: this.#clock,
      send: (to, message) => {
        if (!this.#channel.send(to, message)) this.#dropped++;
      },
      store: async () => {}, // it writes nothing
      deliver: (output) => this.#deliver(output),
      failed: (error) => this.#fail(error, options.onError),
    });
    this.#stopListening = this.#channel.listen({
      message: (from, message) => this.#receive(from, message),
      peer: (id, up) => this.#driver.input({ type: 'peer', id, up }),
    });
    this.#driver.start();
  }

  /**
   * Beats to a peer from now on, connected or not. Nothing happens for this node itself, so that a list of all will do.
   *
   * @throws InvalidOptionError when it is no valid id, {@link ClosedError} once closed
   */
  beatTo(peer: NodeId): void {
    checkNodeId('peer', peer);
    if (peer !== this.#self) this.#command({ type: 'beatTo', peer });
  }

  /** Beats to a peer no more. It is told nothing, and will suspect this process unless it has stopped watching. */
  stopBeatingTo(peer: NodeId): void {
    this.#driver.input({ type: 'command', command: { type: 'stopBeatingTo', peer } });
  }

  /**
   * Watches a peer from now on. It is suspected when its first heartbeat does not come in time. Nothing happens for this node
   * itself, so that a list of all will do.
   *
   * @throws InvalidOptionError when it is no valid id, {@link ClosedError} once closed
   */
  watch(peer: NodeId): void {
    checkNodeId('peer', peer);
    if (peer !== this.#self) this.#command({ type: 'watch', peer });
  }

  /** Forgets a peer. */
  unwatch(peer: NodeId): void {
    this.#driver.input({ type: 'command', command: { type: 'unwatch', peer } });
  }

  /**
   * What heartbeats say besides, from the next one on. What is left out stays as it was; `null` is said no more.
   *
   * @throws InvalidOptionError naming what is wrong, {@link ClosedError} once closed
   */
  report({ load, metadata }: HeartbeatReport): void {
    this.#command({
      type: 'report',
      ...(load === undefined ? {} : { load: load === null ? null : checkLoad(load) }),
      ...(metadata === undefined ? {} : { metadata: metadata === null ? null : checkMetadata(metadata) }),
    });
  }

  /**
   * The work gets on: to be called from it when `progressTimeoutMs` is set, as often as one likes. Does nothing otherwise, and
   * once closed.
   */
  progress(): void {
    if (this.#progressEveryMs === Infinity) return;
    const now = this.#clock.now();
    if (now - this.#progressAt < this.#progressEveryMs) return;
    this.#progressAt = now;
    this.#driver.input({ type: 'command', command: { type: 'progress' } });
  }

  /** What is known of all peers that are watched. */
  peers(): HeartbeatPeer[] {
    return this.#machine.peers(this.#clock.now());
  }

  /** What is known of a peer; `undefined` when it is not watched. */
  peer(id: NodeId): HeartbeatPeer | undefined {
    return this.#machine.peer(id, this.#clock.now());
  }

  /** What was counted so far. */
  status(): HeartbeatsStatus {
    return { failed: this.#failed, ...this.#machine.counters(), malformed: this.#malformed, dropped: this.#dropped };
  }

  /**
   * Says to all peers that this run stops, so that nobody suspects it, and beats no more. Resolves when the transport has the
   * messages; close that in good order afterwards. Suspects nobody from then on: connections are lost because this process ends.
   */
  async stop(): Promise<void> {
    if (this.#over) return;
    this.#isStopping = true;
    this.#command({ type: 'stop' });
    return whileHeld(this.#clock, this.#left.promise);
  }

  /** Ends it at once, without a word: others will suspect this process, unless it was stopped. Closing twice is harmless. */
  async close(): Promise<void> {
    this.#end();
  }

  /** Closes it: for `await using`. */
  async [Symbol.asyncDispose](): Promise<void> {
    this.#end();
  }

  #command(command: HeartbeatCommand): void {
    if (this.#over) throw new ClosedError('this Heartbeats object');
    this.#driver.input({ type: 'command', command });
  }

  #end(): void {
    if (this.#over) return;
    this.#over = true;
    this.#stopListening();
    this.#driver.close();
    this.#left.resolve();
  }

  #fail(cause: unknown, onError: ReportOptions['onError']): void {
    this.#end();
    const message = `heartbeats have failed: ${reasonOf(cause)}; fix that and create new Heartbeats`;
    const error = new QuorateError('heartbeats-failed', message, { cause });
    this.#failed = error;
    this.#logger?.warn(message);
    tell(() => this.#log?.('error', 'heartbeats have failed', { error }));
    tellFailure(error, () => [this.emit('failed', error), this.emit('error', error)].includes(true), onError);
  }

  #receive(from: NodeId, value: unknown): void {
    const message = parseMessage(value);
    if (message === undefined) this.#malformed++;
    else this.#driver.input({ type: 'message', from, message });
  }

  #deliver(output: HeartbeatOutput): void {
    switch (output.type) {
      case 'trusted':
        this.#write('info', 'peer trusted', output, `${output.peer} is trusted, run ${output.run}`);
        return tell(() => this.emit('trusted', output));
      case 'suspected': {
        if (this.#isStopping) return;
        const sentence = `${output.peer} is suspected (${output.reason}), run ${output.run ?? 'unknown'}`;
        this.#write('warn', 'peer suspected', output, sentence);
        return tell(() => this.emit('suspected', output));
      }
      case 'restarted': {
        const sentence = `${output.peer} was restarted as run ${output.run}, before that ${output.previous}`;
        this.#write('info', 'peer restarted', output, sentence);
        return tell(() => this.emit('restarted', output));
      }
      case 'stopped':
        this.#write('info', 'peer stopped', output, `${output.peer} has stopped, run ${output.run}`);
        return tell(() => this.emit('stopped', output));
      case 'paused':
        this.#write('warn', 'process paused', output, `this process stood still for ${Math.round(output.ms)} ms`);
        return tell(() => this.emit('paused', output));
      case 'refused':
        return this.#error(new OverloadedError(`heartbeats with ${output.peer}: the number of peers`, output.limit));
      case 'left':
        return this.#left.resolve();
    }
  }

  #write(level: 'info' | 'warn', event: string, { type: _, ...fields }: HeartbeatOutput, sentence: string): void {
    this.#logger?.[level](sentence);
    tell(() => this.#log?.(level, event, fields));
  }

  #error(error: QuorateError): void {
    this.#logger?.warn(error.message);
    if (this.listenerCount('error') === 0 && this.#logger === undefined) this.#report(error);
    tell(() => this.emit('error', error));
  }
}

/** What `Emitter` has besides. */
export interface Heartbeats extends NodeEmitter {}
