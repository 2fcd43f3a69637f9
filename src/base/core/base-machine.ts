import { addEffect, NOTHING, type Decision, type Effects, type Input, type Machine, type Outgoing } from './machine.js';
import type { NodeId } from './node-id.js';

/** What a {@link BaseMachine} finds and keeps in its state. */
interface Kept {
  readonly timers?: Readonly<Record<string, number>>;
  writeCount?: number;
}

/** An effect whose write is still open. */
type Gathered<Effect extends { readonly after: number }> = Omit<Effect, 'after'> & { after: number };

/** The `after` of an effect until it is taken: the last write so far is not known before. */
const LAST_WRITE = -1;

/**
 * A {@link Machine} that gathers its effects, so that a protocol is its rules: extend it, and override a method for each
 * kind of input that the protocol reacts to.
 *
 * Whatever it sends or puts out leaves when all that it has written is durable, in whichever order a step does these things:
 * no crash takes back what others were told. Where a protocol need not wait for its disk, that costs latency; there is
 * {@link BaseMachine.sendAtOnce}, and {@link Machine} for full control.
 *
 * The state is an object of plain data. Deadlines are in its field `timers` by name, if it has any. The machine counts its
 * writes in the field `writeCount`, which it adds.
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
  readonly #state: State & Kept;
  #writes: readonly Write[] = NOTHING.writes;
  #messages: readonly Gathered<Outgoing<Message>>[] = NOTHING.messages;
  #outputs: readonly Gathered<Decision<Output>>[] = NOTHING.outputs;

  /** @param state - a new one with the records of the journal folded in, or that of another machine; the machine changes it */
  constructor(state: State) {
    this.#state = state;
    this.#state.writeCount ??= 0;
  }

  /** The earliest deadline in `timers` of the state; `Infinity` for a state without. */
  get wakeAt(): number {
    const { timers } = this.#state;
    let earliest = Infinity;
    for (const name in timers) earliest = Math.min(earliest, timers[name]!);
    return earliest;
  }

  /** The live state: the protocol reads and changes it here. Others copy it before the next step, and do not change it. */
  state(): State {
    return this.#state;
  }

  /** Takes one input in, by the method for its kind. */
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
      case 'stored': // the host lets go what waited
    }
  }

  /** What to do since the last take. */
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

  /** A message has arrived. Does nothing unless it is overridden, like the other three. */
  protected onMessage(_from: NodeId, _message: Message, _now: number): void {}

  /** The local host asks for something, or answers an output. */
  protected onCommand(_command: Command, _now: number): void {}

  /** A deadline in `timers` has come, at first those that are `-Infinity`. Set it anew, or to `Infinity` for never. */
  protected onWake(_now: number): void {}

  /** A peer came or went, perhaps: a hint, never a proof. */
  protected onPeer(_id: NodeId, _up: boolean, _now: number): void {}

  /** Makes a record durable. */
  protected write(record: Write): void {
    this.#writes = addEffect(this.#writes, record);
  }

  /** Sends a message, once all that was written is durable. */
  protected send(to: NodeId, message: Message): void {
    this.#messages = addEffect(this.#messages, { to, message, after: LAST_WRITE });
  }

  /** Sends a message without waiting for the disk: one that stays right if a crash takes back what is not durable yet. */
  protected sendAtOnce(to: NodeId, message: Message): void {
    this.#messages = addEffect(this.#messages, { to, message, after: 0 });
  }

  /** Tells the host something, once all that was written is durable. Outputs that wait keep their order. */
  protected output(output: Output): void {
    this.#outputs = addEffect(this.#outputs, { output, after: LAST_WRITE });
  }

  /** Tells the host something without waiting for the disk: as `sendAtOnce`. */
  protected outputAtOnce(output: Output): void {
    this.#outputs = addEffect(this.#outputs, { output, after: 0 });
  }
}
