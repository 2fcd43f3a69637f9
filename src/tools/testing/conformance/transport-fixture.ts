/** The fixture that the conformance cases for transports share. */
import type { Clock } from '../../../core/clock.ts';
import type { NodeId } from '../../../core/node-id.ts';
import type { Transport } from '../../../core/transport.ts';
import { findDifference, show } from '../compare.ts';
import { ConformanceError, type ConformanceCase } from './case.ts';
import { ChannelRecorder, type CaseWaitLimit } from './channel-recorder.ts';

/** How {@link transportCases} makes transports. */
export interface TransportSetup {
  /** Creates a new, empty network for each case. */
  network(): TransportNetwork | Promise<TransportNetwork>;
  /** The clock that the cases wait on. @defaultValue `systemClock` */
  readonly clock?: Clock;
  /**
   * How long a case waits for an expected event, in milliseconds.
   * @defaultValue 5000. Only a failing case waits that long
   */
  readonly timeoutMs?: number;
}

/** The network of one case. */
export interface TransportNetwork {
  /**
   * Opens the transport of a node. It must reach all other nodes of this network, either at once or after it is given
   * their addresses (see `addresses` of {@link TransportSupports}).
   */
  open(id: NodeId): Transport | Promise<Transport>;
  /** Cleans up after all transports are closed. @defaultValue no cleanup */
  close?(): Promise<void>;
}

/** What a transport guarantees beyond best-effort delivery. Selects the cases that {@link transportCases} returns. */
export interface TransportSupports {
  /**
   * Messages between two connected nodes arrive in the order in which they were sent, and the channels report that they
   * are ordered.
   */
  readonly ordered: boolean;
  /**
   * A message that `send` accepted may be lost although both nodes stay connected. The cases then resend their
   * messages.
   */
  readonly loss: boolean;
  /** A message may arrive more than once. */
  readonly duplicates: boolean;
  /** Listeners are notified when a peer connects or disconnects. */
  readonly notices: boolean;
  /**
   * To reach a node, a peer must be given that node's `status().address` with `setAddress`. The cases make that call.
   */
  readonly addresses: boolean;
  /** A received message is a copy: it shares no memory with the message that was sent. */
  readonly copies: boolean;
  /** `send` throws `not-encodable` for a value that is not allowed in messages. */
  readonly checksValues: boolean;
  /**
   * How many messages of 64 KiB, sent at once, are sure to fill the queue for one peer, so that `send` returns false.
   * Choose small limits in the setup. `null` skips this case, since an unbounded queue could use all memory.
   */
  readonly queuedMessages: number | null;
  /** A node that was closed can be opened again under its id. */
  readonly reopens: boolean;
}

/** The channel that the fixture uses to detect when two transports are connected. */
const PROBE_CHANNEL = 'conformance';

/** The interval between resends of a message for which `send` returned false, or which may have been lost. */
const RESEND_MS = 5;

interface OpenTransport {
  readonly transport: Transport;
  readonly watch: ChannelRecorder;
}

/** The transports of one case, with helpers that the cases share. */
export class TransportFixture {
  readonly supports: TransportSupports;
  readonly #network: TransportNetwork;
  readonly #waitLimit: CaseWaitLimit;
  readonly #openById = new Map<NodeId, OpenTransport>();
  readonly #transports: Transport[] = [];

  constructor(network: TransportNetwork, supports: TransportSupports, waitLimit: CaseWaitLimit) {
    this.#network = network;
    this.supports = supports;
    this.#waitLimit = waitLimit;
  }

  /** Whether each message arrives exactly once. */
  get isExactlyOnce(): boolean {
    return !this.supports.loss && !this.supports.duplicates;
  }

  /** Opens a transport, and waits until it is connected to all other open transports. */
  async open(id: NodeId): Promise<Transport> {
    const transport = await this.openAlone(id);
    for (const { transport: other } of this.#openById.values()) {
      this.shareAddress(transport, other);
      this.shareAddress(other, transport);
    }
    await this.settle();
    return transport;
  }

  /** Opens a transport that knows no addresses. */
  async openAlone(id: NodeId): Promise<Transport> {
    const transport = await this.#network.open(id);
    this.#transports.push(transport);
    this.#openById.set(id, { transport, watch: this.watch(transport, PROBE_CHANNEL) });
    return transport;
  }

  /** Opens transports named a, b and so on. */
  async openAll<const Ids extends readonly NodeId[]>(...ids: Ids): Promise<{ [Key in keyof Ids]: Transport }> {
    const transports: Transport[] = [];
    for (const id of ids) transports.push(await this.open(id));
    return transports as { [Key in keyof Ids]: Transport };
  }

  /** Gives one transport the address of another, if transports need addresses. */
  shareAddress(transport: Transport, other: Transport): void {
    if (this.supports.addresses && transport !== other) transport.setAddress(other.id, other.status().address);
  }

  /** Closes a transport. */
  async close(transport: Transport): Promise<void> {
    if (this.#openById.get(transport.id)?.transport === transport) this.#openById.delete(transport.id);
    await transport.close();
  }

  /** Resolves when all open transports are connected to each other. */
  async settle(): Promise<void> {
    const ids = [...this.#openById.keys()];
    await Promise.all(
      Array.from(this.#openById.values(), async ({ transport, watch }) => {
        for (const id of ids) if (id !== transport.id) await this.#untilConnected(transport, watch, id);
      }),
    );
  }

  /** Listens to a channel. */
  watch(transport: Transport, channel: string, onMessage?: (from: NodeId, message: unknown) => void): ChannelRecorder {
    return new ChannelRecorder(transport.channel(channel), this.#waitLimit, onMessage);
  }

  /**
   * Waits for the condition. Retries `send` until it returns `true` or, on a lossy transport, until the condition
   * holds.
   */
  async until(watch: ChannelRecorder, expected: string, condition: () => boolean, send: () => boolean): Promise<void> {
    let isDone = false;
    const attempt = (): void => {
      if (isDone) return;
      const isAccepted = send();
      if (this.supports.loss || !isAccepted) this.#waitLimit.clock.after(RESEND_MS, attempt);
    };
    attempt();
    await watch.until(expected, condition).finally(() => (isDone = true));
  }

  /** Sends a message, resending as needed, and waits until it has arrived. */
  async deliver(from: Transport, channel: string, watch: ChannelRecorder, to: NodeId, message: unknown): Promise<void> {
    const arrived = (): boolean => watch.contents.some((content) => findDifference(message, content) === null);
    await this.until(watch, `the message ${show(message)}`, arrived, () => from.channel(channel).send(to, message));
  }

  /**
   * Asserts that only these messages arrived: each exactly once if the transport guarantees that, otherwise at least
   * once.
   */
  assertMessages(label: string, watch: ChannelRecorder, sent: readonly unknown[]): void {
    const unmatched = [...watch.contents];
    for (const message of sent) {
      const index = unmatched.findIndex((content) => findDifference(message, content) === null);
      if (index < 0) throw new ConformanceError(`${label}: expected ${show(message)}, saw ${show(watch.contents)}`);
      unmatched.splice(index, 1);
    }
    const unexpected = unmatched.filter(
      (content) => this.isExactlyOnce || !sent.some((message) => findDifference(message, content) === null),
    );
    if (unexpected.length === 0) return;
    throw new ConformanceError(`${label}: expected only what was sent, ${show(sent)}; saw ${show(unexpected)} besides`);
  }

  /** Runs a few round trips between two transports, to give unwanted events time to occur. */
  async roundTrips(first: Transport, second: Transport): Promise<void> {
    const atFirst = this.watch(first, 'meanwhile');
    const atSecond = this.watch(second, 'meanwhile', (from, message) =>
      second.channel('meanwhile').send(from, message),
    );
    for (let turn = 0; turn < 5; turn++) await this.deliver(first, 'meanwhile', atFirst, second.id, turn);
    atFirst.stop();
    atSecond.stop();
  }

  /** Closes everything. */
  async end(): Promise<void> {
    await Promise.all(this.#transports.map((transport) => transport.close()));
    await this.#network.close?.();
  }

  async #untilConnected(transport: Transport, watch: ChannelRecorder, id: NodeId): Promise<void> {
    if (this.supports.notices) {
      const last = (): string | undefined => watch.peerEvents.findLast((event) => event.startsWith(`${id} `));
      return watch.until(`the peer event "${id} up"`, () => last() === `${id} up`);
    }
    const peerWatch = this.#openById.get(id)!.watch;
    const hasArrived = (): boolean => peerWatch.messages.some(({ from }) => from === transport.id);
    const ping = (): boolean => {
      transport.channel(PROBE_CHANNEL).send(id, 'are you there?');
      return false; // keep resending until the peer has received it
    };
    return this.until(peerWatch, `a message from ${transport.id} at ${id}`, hasArrived, ping);
  }
}

/** Creates a conformance case from a function that receives a fresh fixture. */
export type TransportTest = (name: string, run: (fixture: TransportFixture) => Promise<void>) => ConformanceCase;
