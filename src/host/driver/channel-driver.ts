/**
 * Connects a protocol's state machine to a transport channel, which makes it a node of a cluster. Incoming messages are
 * validated and passed to the machine, and the machine's messages are sent over the channel.
 */
import { ClosedError } from '../../core/errors.ts';
import type { NodeId } from '../../core/node-id.ts';
import { trySend, type Channel, type DropReason } from '../../core/transport.ts';
import { soon } from '../../core/waiting/index.ts';
import { Driver, type DriverOptions } from './driver.ts';
import { nodeFailedError } from './node-events.ts';

/** What a {@link ChannelDriver} needs to run a machine. */
export interface ChannelDriverOptions<Message, Command, Output, Write, State> extends Omit<
  DriverOptions<Message, Command, Output, Write, State>,
  'send'
> {
  /** Carries the messages. Stays open when the node ends. */
  readonly channel: Channel;
  /** Validates an untrusted value. Returns `undefined` if it is not a valid message. */
  readonly parse: (value: unknown) => Message | undefined;
  /**
   * Called with the reason when the channel drops a message at once, so that the machine need not wait for a timeout.
   * It runs for each dropped message while effects are carried out, so combine the drops into few commands.
   */
  readonly dropped?: (to: NodeId, message: Message, reason: DropReason) => void;
  /**
   * Returns `true` to hold a message back from the channel. The caller may then send the message later, or drop it.
   * Default: no message is held.
   */
  readonly holds?: (to: NodeId, message: Message) => boolean;
  /**
   * A hook on all traffic: `stamp` adds fields to each outgoing message, and `admits` decides whether an incoming
   * message reaches the machine.
   *
   * @internal
   */
  readonly gate?: {
    stamp(to: NodeId, message: NoInfer<Message>): unknown;
    admits(from: NodeId, message: NoInfer<Message>, received: unknown): boolean;
    /** Called when a peer connects or disconnects, so that the gate can discard its state for that peer. */
    forget?(id: NodeId): void;
  };
  /** Called when a message is handed to the channel. Default: none. */
  readonly sent?: (to: NodeId, message: Message) => void;
  /** Called when a received message goes to the machine. Default: none. */
  readonly received?: (from: NodeId, message: Message) => void;
  /** Whether to drop a valid message, as if the network had lost it. */
  readonly ignores?: ((from: NodeId, message: Message) => boolean) | undefined;
  /**
   * Called when a peer connects or disconnects. Commands given here reach the machine before it learns of the change.
   */
  readonly peerChanged?: () => void;
  /** Called once when the node stops, before `failed`. Reject all pending calls with `reason`. */
  readonly ended: (reason: Error) => void;
}

/** The status fields that every node has. */
export interface NodeStatus {
  readonly id: NodeId;
  /**
   * The error that stopped this node, such as a journal failure. To recover, open the node again. `null` while the node
   * runs or after `close`.
   */
  readonly failed: Error | null;
  /**
   * Whether the node takes part in the protocol. A new member takes part once enough other members know the identity of
   * its journal.
   */
  readonly admitted: boolean;
  /** Received messages that were malformed. */
  readonly malformed: number;
  /** The number of messages dropped because too many messages were waiting for a write to the disk. */
  readonly droppedMessages: number;
}

/**
 * A {@link Driver} that sends and receives over a channel, as a cluster node does. It runs from construction until it
 * is closed or fails.
 */
export class ChannelDriver<Message, Command, Output, Write, State> {
  readonly #options: ChannelDriverOptions<Message, Command, Output, Write, State>;
  readonly #driver: Driver<Message, Command, Output, Write, State>;
  readonly #stopListening: () => void;
  #malformed = 0;
  #stopReason: Error | null = null;
  #failure: Error | null = null;

  /** @throws QuorateError with code `channel-in-use` when the channel already has a listener */
  constructor(options: ChannelDriverOptions<Message, Command, Output, Write, State>) {
    this.#options = options;
    const { channel, dropped: onDropped, holds: shouldHold, sent: onSent, peerChanged, gate } = options;
    this.#driver = new Driver({
      ...options,
      send: (to, message) => {
        if (shouldHold?.(to, message) === true) return;
        onSent?.(to, message);
        const reason = trySend(channel, to, gate?.stamp(to, message) ?? message);
        if (reason !== null) onDropped?.(to, message, reason);
      },
      failed: (error) => this.fail(error),
    });
    this.#stopListening = channel.listen({
      message: (from, value) => this.#receive(from, value),
      peer: (id, up) => {
        gate?.forget?.(id);
        peerChanged?.();
        this.#driver.input({ type: 'peer', id, up });
      },
    });
    this.#driver.start();
  }

  /** Why the node has stopped; `null` while it runs. */
  get over(): Error | null {
    return this.#stopReason;
  }

  /** The error that stopped the node; `null` while it runs or after `close`. */
  get failed(): Error | null {
    return this.#failure;
  }

  /** See {@link Driver.diskSilentMs}. */
  get diskSilentMs(): number {
    return this.#driver.diskSilentMs;
  }

  /** The fields of the node's status that the driver provides. */
  get status(): Pick<NodeStatus, 'failed' | 'malformed' | 'droppedMessages'> {
    return { failed: this.#failure, ...this.counters };
  }

  /** Counts of messages that did not reach the machine or its peers. */
  get counters(): { readonly malformed: number; readonly droppedMessages: number } {
    return { malformed: this.#malformed, droppedMessages: this.#driver.droppedMessages };
  }

  /** Gives the machine a command: a request, or the answer to an output. Ignored once the node has stopped. */
  command(command: Command): void {
    this.#driver.input({ type: 'command', command });
  }

  /**
   * Resolves when the machine has processed all commands so far, and messages that do not wait for the disk are sent.
   */
  taken(): Promise<void> {
    return new Promise((resolve) => soon(this.#options.clock, resolve));
  }

  /** @throws ClosedError once the node has stopped; if a failure stopped the node, the error names that failure */
  requireOpen(): void {
    if (this.#stopReason === null) return;
    const subject = this.#failure === null ? 'the node' : `${this.#failure.message}. The node`;
    throw new ClosedError(subject, { cause: this.#stopReason });
  }

  /** Stops the node because of a fatal error. */
  fail(error: unknown): void {
    if (this.#stopReason !== null) return;
    this.#failure = nodeFailedError(error);
    this.#stop(this.#failure);
    this.#options.failed(error);
  }

  /** Stops the node. Does nothing if it has already stopped. */
  close(): void {
    if (this.#stopReason === null) this.#stop(new ClosedError('the node', { outcome: 'unknown' }));
  }

  #stop(reason: Error): void {
    this.#stopReason = reason;
    this.#stopListening();
    this.#driver.close();
    this.#options.ended(reason);
  }

  #receive(from: NodeId, value: unknown): void {
    const message = this.#options.parse(value);
    if (message === undefined) return void this.#malformed++;
    if (this.#options.gate?.admits(from, message, value) === false) return;
    if (this.#options.ignores?.(from, message) === true) return;
    this.#options.received?.(from, message);
    this.#driver.input({ type: 'message', from, message });
  }
}
