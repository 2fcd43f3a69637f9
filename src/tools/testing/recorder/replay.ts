/**
 * Replays a node's recorded traffic against a real node, and checks that it responds as recorded. Messages are paced by
 * their recorded times, by the node's responses (`answers`), or by both.
 */
import type { Clock } from '../../../core/clock.ts';
import { InvalidOptionError } from '../../../core/errors.ts';
import type { NodeId } from '../../../core/node-id.ts';
import { checkNumber, checkOptionKeys } from '../../../core/options.ts';
import { systemClock } from '../../../core/system.ts';
import type { Transport } from '../../../core/transport.ts';
import { checkSignal, sleep, PendingCalls } from '../../../core/waiting/index.ts';
import { Expectations, withoutClusterId } from './expectations.ts';
import type { RecordedEvent, Recording } from './recording.ts';
import type { ReplayRules } from './rules.ts';

/** How {@link replayRecording} times the messages that it sends. */
export type ReplayPace = 'time' | 'answers' | 'both';

const PACES: ReadonlySet<unknown> = new Set<ReplayPace>(['time', 'answers', 'both']);

/** Options of {@link replayRecording}. */
export interface ReplayOptions extends ReplayRules {
  /**
   * Opens the transport of a replayed peer. The replay closes it at the end, or when the recorded peer disconnected.
   */
  readonly open: (id: NodeId) => Transport | Promise<Transport>;
  /**
   * The clock of the replay. With a `VirtualClock` that the node shares, the replay is deterministic.
   *
   * @defaultValue `systemClock`
   */
  readonly clock?: Clock;
  /**
   * When the peers send their recorded messages:
   *
   * - `time`: at the recorded times. For a node in the same process on the same virtual clock.
   * - `answers`: as soon as the node has sent the messages that come earlier in the recording. All peers are connected
   *   from the start. For a node with its own clock.
   * - `both`: like `answers`, but waits at least the recorded time between two messages. For a node with its own clock
   *   whose answers depend on elapsed time, such as a vote that it refuses while the leader may be alive.
   *
   * @defaultValue `'time'`
   */
  readonly pace?: ReplayPace;
  /**
   * How long to wait, in milliseconds, for each peer to connect, for each expected message (with `pace: 'answers'` or
   * `'both'`), and for the last messages.
   * @defaultValue 5000
   */
  readonly timeoutMs?: number;
  /** A signal that aborts the replay. The transports that the replay opened are then closed. */
  readonly signal?: AbortSignal | undefined;
}

/** The result of a replay. */
export interface ReplayResult {
  /** The first difference between the node and the recording, as a sentence; `null` if there is none. */
  readonly mismatch: string | null;
  /** How many messages from the node matched the recording. */
  readonly compared: number;
  /** How many messages were sent to the node. */
  readonly played: number;
}

/**
 * Replays a recording against an unmodified node, acting as all its peers. Sends the node the messages that the
 * recorded node received, and compares the node's messages with the recorded ones, in order for each peer and channel.
 * Stops at the first difference.
 *
 * Start the node when you call this, in the state in which the recorded node started (journal, seed, options). A node
 * that depends on real time may differ and still be correct: use {@link ReplayRules} to say which differences are
 * allowed.
 *
 * - Over sockets, a busy machine lengthens delays, but never shortens them.
 * - Messages that arrived together from one peer are replayed together. Messages from two peers may be split over two
 *   event-loop turns.
 *
 * @throws InvalidOptionError; the signal's reason if `signal` aborts; any error that `open` throws
 */
export async function replayRecording(recording: Recording, options: ReplayOptions): Promise<ReplayResult> {
  checkOptionKeys('replayRecording', options, 'open clock pace timeoutMs signal normalise stream covers plays codec');
  const { pace = 'time', timeoutMs = 5000 } = options;
  if (!PACES.has(pace)) throw new InvalidOptionError('pace', pace, "'time', 'answers' or 'both'");
  checkSignal(options.signal);
  checkNumber('timeoutMs', timeoutMs, { min: 1, integer: false });
  const replay = new Replay(recording, { ...options, pace, timeoutMs, clock: options.clock ?? systemClock });
  try {
    return await replay.run();
  } finally {
    await replay.close();
  }
}

type Settings = ReplayOptions & Required<Pick<ReplayOptions, 'pace' | 'timeoutMs' | 'clock'>>;

class Replay {
  readonly #recording: Recording;
  readonly #options: Settings;
  readonly #expectations: Expectations;
  readonly #startedAt: number;
  readonly #peers = new Map<NodeId, Transport>();
  /** The peers that are connected with the node. */
  readonly #connectedPeers = new Set<NodeId>();
  readonly #waiters = new PendingCalls();
  /** When the last message was replayed: `at` in recorded time, and `now` by the clock. */
  #lastPlayed = { at: 0, now: 0 };
  #played = 0;

  constructor(recording: Recording, options: Settings) {
    this.#recording = recording;
    this.#options = options;
    this.#expectations = new Expectations(recording.events, options);
    this.#startedAt = options.clock.now();
  }

  async run(): Promise<ReplayResult> {
    const { events } = this.#recording;
    const waitsForAnswers = this.#options.pace !== 'time';
    if (waitsForAnswers) {
      this.#expectations.setHorizon(nextReceiveIndex(events, 0));
      await this.#openAll();
    }
    for (let i = 0; i < events.length && this.#expectations.mismatch === null; i++) {
      await (waitsForAnswers ? this.#replayByAnswers(events, i) : this.#replayByTime(events, i));
    }
    this.#expectations.end();
    await this.#awaitExpected(() => this.#expectations.complete);
    const { mismatch, compared } = this.#expectations;
    return { mismatch, compared, played: this.#played };
  }

  async close(): Promise<void> {
    await Promise.all(Array.from(this.#peers.values(), (transport) => transport.close()));
  }

  /**
   * Replays an event at its recorded time. Simultaneous events from one peer are delivered together; any other event
   * waits for its own tick.
   */
  async #replayByTime(events: readonly RecordedEvent[], index: number): Promise<void> {
    const event = events[index]!;
    const before = events[index - 1];
    const { clock } = this.#options;
    const together = before?.type === event.type && before.peer === event.peer && before.at === event.at;
    if (event.type === 'send') return;
    if (!together) await this.#pause(this.#startedAt + event.at - clock.now());
    if (event.type === 'receive') this.#send(await this.#peer(event.peer), event);
    else if (event.up) await this.#peer(event.peer);
    else await this.#disconnect(event.peer);
  }

  /**
   * Sends a recorded incoming message, or waits for the node to send a recorded outgoing message, unless the transport
   * had dropped it (`taken` is false). The horizon is the first incoming message that has not been replayed yet.
   */
  async #replayByAnswers(events: readonly RecordedEvent[], index: number): Promise<void> {
    const event = events[index]!;
    if (event.type === 'receive') {
      await this.#keepGap(event.at);
      this.#expectations.setHorizon(nextReceiveIndex(events, index + 1));
      this.#send(await this.#peer(event.peer), event);
    } else if (event.type === 'send' && event.taken) {
      await this.#awaitExpected(() => this.#expectations.has(event));
    }
  }

  /** With `pace: 'both'`, waits until at least the recorded gap since the previous message has passed. */
  async #keepGap(at: number): Promise<void> {
    const { clock, pace } = this.#options;
    if (pace === 'both') await this.#pause(this.#lastPlayed.now + at - this.#lastPlayed.at - clock.now());
    this.#lastPlayed = { at, now: clock.now() };
  }

  #send(peer: Transport, { channel, message }: RecordedEvent & { readonly type: 'receive' }): void {
    if (this.#options.plays?.(message, channel, peer.id) === false) return;
    if (peer.channel(channel).send(this.#recording.node, withoutClusterId(message))) this.#played++;
  }

  async #openAll(): Promise<void> {
    const ids = [...new Set(this.#recording.events.map(({ peer }) => peer))];
    for (const id of ids) await this.#peer(id);
    const timedOut = await this.#timesOutWaitingFor(() => ids.every((id) => this.#connectedPeers.has(id)));
    this.#lastPlayed = { at: this.#recording.events[0]?.at ?? 0, now: this.#options.clock.now() };
    if (timedOut) this.#expectations.recordTimeout(this.#options.timeoutMs);
  }

  async #peer(id: NodeId): Promise<Transport> {
    const existing = this.#peers.get(id);
    if (existing !== undefined) return existing;
    const transport = await this.#options.open(id);
    this.#peers.set(id, transport);
    const channels = this.#recording.events.filter(({ peer }) => peer === id).map(({ channel }) => channel);
    for (const name of new Set(channels)) this.#listen(transport, name);
    return transport;
  }

  #listen(transport: Transport, name: string): void {
    const codec = this.#options.codec?.(name);
    transport.channel(name, codec === undefined ? {} : { codec }).listen({
      message: (from, message) => {
        if (from === this.#recording.node) this.#expectations.receive(name, transport.id, message);
        this.#waiters.check();
      },
      peer: (id, up) => {
        if (id === this.#recording.node) this.#connectedPeers[up ? 'add' : 'delete'](transport.id);
        this.#waiters.check();
      },
    });
  }

  async #disconnect(id: NodeId): Promise<void> {
    const transport = this.#peers.get(id);
    this.#peers.delete(id);
    await transport?.close();
  }

  async #awaitExpected(condition: () => boolean): Promise<void> {
    const timedOut = await this.#timesOutWaitingFor(() => condition() || this.#expectations.mismatch !== null);
    if (timedOut) this.#expectations.recordTimeout(this.#options.timeoutMs);
  }

  /** Resolves with false once the condition holds, or with true on a timeout. */
  async #timesOutWaitingFor(condition: () => boolean): Promise<boolean> {
    this.#options.signal?.throwIfAborted();
    return !condition() && !(await this.#waiters.until(this.#options, () => condition() || undefined));
  }

  #pause(ms: number): Promise<void> {
    return sleep(this.#options.clock, ms, this.#options.signal);
  }
}

/** The index of the first `receive` event at or after `from`. */
function nextReceiveIndex(events: readonly RecordedEvent[], from: number): number {
  for (let index = from; index < events.length; index++) if (events[index]!.type === 'receive') return index;
  return Infinity;
}
