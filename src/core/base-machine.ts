/**
 * The base class of protocol state machines. A machine does no I/O: it collects effects (disk writes, messages and
 * outputs), which its host fetches with `take()` and performs.
 */
import { addEffect, NOTHING, type Decision, type Effects, type Input, type Machine, type Outgoing } from './machine.ts';
import type { NodeId } from './node-id.ts';

/** The fields of the state that {@link BaseMachine} itself uses. */
interface BaseState {
  readonly timers?: Readonly<Record<string, number>>;
  writeCount?: number;
}

/**
 * A message or output that is buffered until the next `take()`. Its `after` field, the sequence number of the write
 * that must be durable before it is released, can still be changed.
 */
type PendingEffect<Effect extends { readonly after: number }> = Omit<Effect, 'after'> & { after: number };

/**
 * A placeholder for `after` that means "wait for all writes in this batch". `take()` replaces it with the sequence
 * number of the last write, which is not known earlier.
 */
const LAST_WRITE = -1;

/**
 * A base class for a {@link Machine} that collects the effects for you. Extend it, and override one method for each
 * kind of input that your protocol handles.
 *
 * Messages and outputs are held back until all writes are durable, in whichever order a step makes the calls. So a
 * crash never undoes anything that other nodes have seen. This adds latency where a protocol need not wait for its
 * disk: use {@link BaseMachine.sendAtOnce} there, or implement {@link Machine} for full control.
 *
 * The state is an object of plain data. Its optional field `timers` holds deadlines by name. The machine adds the field
 * `writeCount` to count its writes.
 *
 * @typeParam Message - what nodes send each other; immutable once sent
 * @typeParam Command - what the local host asks for
 * @typeParam Output - decisions for the host
 * @typeParam Write - records to make durable, in order; immutable once written
 * @typeParam State - plain data
 */
export abstract class BaseMachine<Message, Command, Output, Write, State extends object> implements Machine<
  Message,
  Command,
  Output,
  Write,
  State
> {
  readonly #state: State & BaseState;
  #writes: readonly Write[] = NOTHING.writes;
  #messages: readonly PendingEffect<Outgoing<Message>>[] = NOTHING.messages;
  #outputs: readonly PendingEffect<Decision<Output>>[] = NOTHING.outputs;

  /**
   * @param state - a new state with the journal's records applied, or the state of another machine; the machine changes
   * this object in place
   */
  constructor(state: State) {
    this.#state = state;
    this.#state.writeCount ??= 0;
  }

  /** The earliest deadline in the state's `timers`; `Infinity` if there is none. */
  get wakeAt(): number {
    const { timers } = this.#state;
    let earliest = Infinity;
    for (const name in timers) earliest = Math.min(earliest, timers[name]!);
    return earliest;
  }

  /**
   * Returns the live state, which the protocol reads and changes. Other callers must not change it, and must copy it
   * before the next step.
   */
  state(): State {
    return this.#state;
  }

  /** Handles one input by calling the method for its kind. */
  step(input: Input<Message, Command>, now: number): void {
    switch (input.type) {
      case 'message':
        return this.onMessage(input.from, input.message, now);
      case 'command':
        return this.onCommand(input.command, now);
      case 'wake':
        return this.onWake(now);
      case 'peer':
        return this.onPeer(input.id, input.up, now);
      case 'stored': // a write became durable; the host itself releases the messages and outputs that waited for it
    }
  }

  /** Returns the effects collected since the last call. */
  take(): Effects<Message, Output, Write> {
    const [writes, messages, outputs] = [this.#writes, this.#messages, this.#outputs];
    if (writes.length + messages.length + outputs.length === 0) return NOTHING;
    const written = (this.#state.writeCount! += writes.length);
    for (const message of messages) if (message.after === LAST_WRITE) message.after = written;
    for (const output of outputs) if (output.after === LAST_WRITE) output.after = written;
    this.#writes = NOTHING.writes;
    this.#messages = NOTHING.messages;
    this.#outputs = NOTHING.outputs;
    return { writes, messages, outputs };
  }

  /** Called when a message arrives. Does nothing by default, like `onCommand`, `onPeer` and `onWake`. */
  protected onMessage(_from: NodeId, _message: Message, _now: number): void {}

  /** Called when the local host makes a request or answers an output. */
  protected onCommand(_command: Command, _now: number): void {}

  /**
   * Called when a deadline in `timers` is due; deadlines of `-Infinity` are due at the start. Set the deadline again,
   * or set it to `Infinity` for never.
   */
  protected onWake(_now: number): void {}

  /** Called when a peer seems to have connected or disconnected. This is only a hint. */
  protected onPeer(_id: NodeId, _up: boolean, _now: number): void {}

  /** Asks the host to store a record durably. */
  protected write(record: Write): void {
    this.#writes = addEffect(this.#writes, record);
  }

  /** Sends a message once all writes are durable. */
  protected send(to: NodeId, message: Message): void {
    this.#messages = addEffect(this.#messages, { to, message, after: LAST_WRITE });
  }

  /**
   * Sends a message without waiting for the disk. The message must stay correct if a crash loses the pending writes.
   */
  protected sendAtOnce(to: NodeId, message: Message): void {
    this.#messages = addEffect(this.#messages, { to, message, after: 0 });
  }

  /** Emits an output to the host once all writes are durable. Waiting outputs keep their order. */
  protected output(output: Output): void {
    this.#outputs = addEffect(this.#outputs, { output, after: LAST_WRITE });
  }

  /** Emits an output to the host without waiting for the disk, like `sendAtOnce`. */
  protected outputAtOnce(output: Output): void {
    this.#outputs = addEffect(this.#outputs, { output, after: 0 });
  }
}
