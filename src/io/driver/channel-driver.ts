import { ClosedError } from '../../base/core/errors.js';
import type { NodeId } from '../../base/core/node-id.js';
import { trySend, type Channel, type DropReason } from '../../base/core/transport.js';
import { soon } from '../../base/waiting/index.js';
import { Driver, type DriverOptions } from './driver.js';
import { nodeFailedError } from './node-events.js';

/** What a {@link ChannelDriver} needs to run a machine. */
export interface ChannelDriverOptions<Message, Command, Output, Write, State> extends Omit<
  DriverOptions<Message, Command, Output, Write, State>,
  'send'
> {
  /** Carries the messages. Stays open when the node ends. */
  readonly channel: Channel;
  /** Checks what came from outside; `undefined` for what is no message. */
  readonly parse: (value: unknown) => Message | undefined;
  /**
   * The channel dropped a message at once, and says why. A machine that has a command for it learns sooner than by a timeout. Called while the
   * machine's effects are carried out, and for each message: gather what is worth a command.
   */
  readonly dropped?: (to: NodeId, message: Message, reason: DropReason) => void;
  /** Whether the node keeps a message back, to send it itself or not at all. Default: never. */
  readonly holds?: (to: NodeId, message: Message) => boolean;
  /** A message is handed to the channel. Default: nobody wants to know. */
  readonly sent?: (to: NodeId, message: Message) => void;
  /** A message came, and goes to the machine. Default: nobody wants to know. */
  readonly received?: (from: NodeId, message: Message) => void;
  /** Somebody came or went. What the machine is told then comes before this news. */
  readonly peerChanged?: () => void;
  /** The node is over, and whoever waits for it must be told the reason. Called once, before `failed`. */
  readonly ended: (reason: Error) => void;
}

/** What the status of every node says. */
export interface NodeStatus {
  readonly id: NodeId;
  /** Why this node is over, when its journal or something else of it failed: open it anew. `null` while it runs or is closed. */
  readonly failed: Error | null;
  /** Whether it takes part: a new member does so once enough others know its journal. */
  readonly admitted: boolean;
  /** Received messages that were malformed. */
  readonly malformed: number;
  /** Messages that were dropped because too many waited for the disk. */
  readonly droppedMessages: number;
}

/** A {@link Driver} that takes part on a channel, as the node of a cluster does: from its making until it is closed or fails. */
export class ChannelDriver<Message, Command, Output, Write, State> {
  readonly #options: ChannelDriverOptions<Message, Command, Output, Write, State>;
  readonly #driver: Driver<Message, Command, Output, Write, State>;
  readonly #stopListening: () => void;
  #malformed = 0;
  #over: Error | null = null;
  #failed: Error | null = null;

  /** @throws QuorateError with code `channel-in-use` when somebody listens to the channel already */
  constructor(options: ChannelDriverOptions<Message, Command, Output, Write, State>) {
    this.#options = options;
    const { channel, dropped, holds, sent, peerChanged } = options;
    this.#driver = new Driver({
      ...options,
      send: (to, message) => {
        if (holds?.(to, message) === true) return;
        sent?.(to, message);
        const reason = trySend(channel, to, message);
        if (reason !== null) dropped?.(to, message, reason);
      },
      failed: (error) => this.fail(error),
    });
    this.#stopListening = channel.listen({
      message: (from, value) => this.#receive(from, value),
      peer: (id, up) => {
        peerChanged?.();
        this.#driver.input({ type: 'peer', id, up });
      },
    });
    this.#driver.start();
  }

  /** Why the node is over; `null` while it runs. */
  get over(): Error | null {
    return this.#over;
  }

  /** Why the node is over, if it failed; `null` while it runs, and when it was closed. */
  get failed(): Error | null {
    return this.#failed;
  }

  /** See {@link Driver.diskSilentMs}. */
  get diskSilentMs(): number {
    return this.#driver.diskSilentMs;
  }

  /** What the driver knows of the status of its node. */
  get status(): Pick<NodeStatus, 'failed' | 'malformed' | 'droppedMessages'> {
    return { failed: this.#failed, ...this.counters };
  }

  /** What did not reach the machine, or its peers. */
  get counters(): { readonly malformed: number; readonly droppedMessages: number } {
    return { malformed: this.#malformed, droppedMessages: this.#driver.droppedMessages };
  }

  /** Asks the machine for something, or answers it. Ignored once the node is over. */
  command(command: Command): void {
    this.#driver.input({ type: 'command', command });
  }

  /** Resolves when all that was asked for so far was taken in, and messages that wait for no disk have left. */
  taken(): Promise<void> {
    return new Promise((resolve) => soon(this.#options.clock, resolve));
  }

  /** @throws ClosedError once the node is over, which says why if it failed */
  requireOpen(): void {
    if (this.#over === null) return;
    const what = this.#failed === null ? 'the node' : `${this.#failed.message}. The node`;
    throw new ClosedError(what, { cause: this.#over });
  }

  /** Ends the node because of an error that it cannot go on after. */
  fail(error: unknown): void {
    if (this.#over !== null) return;
    this.#failed = nodeFailedError(error);
    this.#end(this.#failed);
    this.#options.failed(error);
  }

  /** Ends the node. Harmless when it is over. */
  close(): void {
    if (this.#over === null) this.#end(new ClosedError('the node', { outcome: 'unknown' }));
  }

  #end(reason: Error): void {
    this.#over = reason;
    this.#stopListening();
    this.#driver.close();
    this.#options.ended(reason);
  }

  #receive(from: NodeId, value: unknown): void {
    const message = this.#options.parse(value);
    if (message === undefined) return void this.#malformed++;
    this.#options.received?.(from, message);
    this.#driver.input({ type: 'message', from, message });
  }
}
