/**
 * Runs a protocol's state machine, which does no I/O itself. The driver passes inputs to the machine, and performs the
 * resulting writes, messages and outputs. Writes are numbered, and a message or output is held until the write numbered
 * in its `after` field is durable.
 */
import type { Cancel, Clock } from '../../core/clock.ts';
import {
  NOTHING,
  writesTakenFrom,
  type Decision,
  type Effects,
  type Input,
  type Machine,
  type Outgoing,
} from '../../core/machine.ts';
import { inMicrotask } from '../../core/microtask.ts';
import type { NodeId } from '../../core/node-id.ts';
import { soon, Lifetime } from '../../core/waiting/index.ts';
import { scheduleTurn } from './shared-turn.ts';

/** How many messages may wait for the disk: about one second of a machine's replies under heavy load. */
const MAX_HELD_MESSAGES = 65_536;

/** What a {@link Driver} needs to run a machine. */
export interface DriverOptions<Message, Command, Output, Write, State> {
  readonly machine: Machine<Message, Command, Output, Write, State>;
  readonly clock: Clock;
  /** Hands a message to the network. */
  readonly send: (to: NodeId, message: Message) => void;
  /**
   * Makes writes durable in call order, and resolves when all are durable. It may call `stored` earlier with the number
   * that are durable so far.
   */
  readonly store: (writes: readonly Write[], stored: (count: number) => void) => Promise<void>;
  /** Carries out an output, or starts to. Results go back to the machine as commands. */
  readonly deliver: (output: Output) => void;
  /** Called at most once, when the machine stops because a write failed or something threw unexpectedly. */
  readonly failed: (error: unknown) => void;
  /** Inputs wait until this resolves. @internal */
  readonly startsAfter?: Promise<void> | undefined;
}

/**
 * Runs any {@link Machine} on a network, a journal and a clock. It feeds inputs to the machine, carries out its
 * effects, and holds back those that must wait for the disk.
 *
 * All inputs of one event loop turn (see `Clock.soon`) are processed before effects are taken, which forms batches.
 * Writes go to the journal at once and are not awaited. Messages that do not depend on them are sent meanwhile.
 *
 * It is never re-entrant: anything that arrives during a turn, such as an immediate answer from the disk, waits until
 * the turn ends.
 */
export class Driver<Message, Command, Output, Write, State> {
  readonly #options: DriverOptions<Message, Command, Output, Write, State>;
  #inbox: Input<Message, Command>[] = [];
  #isTurnScheduled = false;
  readonly #lifetime = new Lifetime('the driver');
  #writeCount: number;
  #durableCount: number;
  /**
   * The `store` calls, starting with the oldest unfinished call. A write counts only once all earlier writes are
   * durable.
   */
  readonly #storeCalls: { storedUpTo: number; readonly end: number }[] = [];
  /** When the disk last completed a write, or got a new write while idle. */
  #lastDiskProgressAt = 0;
  #heldMessages: Outgoing<Message>[] = [];
  #droppedMessages = 0;
  #heldOutputs: Decision<Output>[] = [];
  #timerAt = Infinity;
  #cancelTimer: Cancel | null = null;

  constructor(options: DriverOptions<Message, Command, Output, Write, State>) {
    this.#options = options;
    this.#writeCount = this.#durableCount = writesTakenFrom(options.machine);
    this.#isTurnScheduled = options.startsAfter !== undefined;
    void options.startsAfter?.then(() => soon(options.clock, this.#runTurn));
  }

  /**
   * The number of messages dropped because too many were waiting for a stalled disk. This is safe: machines already
   * expect the network to lose messages.
   */
  get droppedMessages(): number {
    return this.#droppedMessages;
  }

  /** How long pending writes have made no progress, in milliseconds; 0 if none are pending. */
  get diskSilentMs(): number {
    return this.#writeCount === this.#durableCount ? 0 : this.#options.clock.now() - this.#lastDiskProgressAt;
  }

  /** Starts the machine's timers. */
  start(): void {
    this.input({ type: 'wake' });
  }

  /** Queues an input, which is processed before this event loop turn ends. Ignored once closed or failed. */
  input(input: Input<Message, Command>): void {
    if (this.#lifetime.isClosed) return;
    this.#inbox.push(input);
    if (this.#isTurnScheduled) return;
    this.#isTurnScheduled = true;
    scheduleTurn(this.#options.clock, this.#runTurn);
  }

  /** Stops permanently: nothing more is sent. Safe to call twice. */
  close(): void {
    void this.#lifetime.close();
    this.#inbox = [];
    this.#heldMessages = [];
    this.#heldOutputs = [];
    this.#cancelTimer?.();
    this.#cancelTimer = null;
  }

  readonly #runTurn = (): void => {
    try {
      while (!this.#lifetime.isClosed) {
        this.#stepInbox();
        const effects = this.#options.machine.take();
        if (effects === NOTHING && this.#inbox.length === 0) break;
        if (effects !== NOTHING && !this.#runEffects(effects)) return inMicrotask(this.#resume);
      }
      this.#armTimer();
    } catch (error) {
      this.#fail(error);
    }
    this.#isTurnScheduled = false;
  };

  /**
   * Delivers the outputs that `#runEffects` deferred by one microtask to let the writes start first, then continues
   * processing inputs.
   */
  readonly #resume = (): void => {
    try {
      this.#releaseHeld();
    } catch (error) {
      this.#fail(error);
    }
    this.#runTurn();
  };

  #stepInbox(): void {
    const { machine, clock } = this.#options;
    const now = clock.now();
    const inbox = this.#inbox;
    this.#inbox = [];
    for (const input of inbox) machine.step(input, now);
  }

  /**
   * Carries out effects. Journals and transports start their work in a microtask, so outputs that come with writes are
   * deferred by a microtask too. Disk and network then work in parallel with the state machine. Returns `false` if
   * outputs were deferred in this way.
   */
  #runEffects(effects: Effects<Message, Output, Write>): boolean {
    if (effects.writes.length > 0) this.#store(effects.writes);
    // Use indexed loops, because V8 cannot optimize away a `for...of` iterator if the array is sometimes the shared,
    // frozen empty array.
    for (let i = 0; i < effects.messages.length; i++) {
      const outgoing = this.#capped(effects.messages[i]!);
      if (outgoing.after <= this.#durableCount) this.#send(outgoing);
      else if (this.#heldMessages.length < MAX_HELD_MESSAGES) this.#heldMessages.push(outgoing);
      else this.#droppedMessages++;
    }
    let deliversNow = true;
    for (let i = 0; i < effects.outputs.length; i++) {
      const decision = this.#capped(effects.outputs[i]!);
      const isDue = decision.after <= this.#durableCount;
      if (isDue && effects.writes.length > 0) deliversNow = false;
      if (isDue && deliversNow) this.#deliver(decision);
      else this.#heldOutputs.push(decision);
    }
    return deliversNow;
  }

  /**
   * Makes an effect wait for no more than the writes made so far. A machine that was restored from a stored state, such
   * as a `BaseMachine`, also counts the writes of its earlier runs.
   */
  #capped<Effect extends { readonly after: number }>(effect: Effect): Effect {
    return effect.after > this.#writeCount ? { ...effect, after: this.#writeCount } : effect;
  }

  /** Checks the lifetime for each message, because an earlier effect may have closed the driver. */
  #send({ to, message }: Outgoing<Message>): void {
    if (!this.#lifetime.isClosed) this.#options.send(to, message);
  }

  #deliver({ output }: Decision<Output>): void {
    if (!this.#lifetime.isClosed) this.#options.deliver(output);
  }

  #store(writes: readonly Write[]): void {
    const before = this.#writeCount;
    const call = { storedUpTo: before, end: before + writes.length };
    const calls = this.#storeCalls;
    calls.push(call);
    const stored = (count: number): void => {
      call.storedUpTo = before + count;
      while (calls[0] !== undefined && calls[0].storedUpTo >= calls[0].end) calls.shift();
      this.#onStored(calls[0]?.storedUpTo ?? this.#writeCount);
    };
    if (before === this.#durableCount) this.#lastDiskProgressAt = this.#options.clock.now();
    this.#writeCount += writes.length;
    this.#options.store(writes, stored).then(
      () => stored(writes.length),
      (error: unknown) => this.#fail(error),
    );
  }

  #onStored(upTo: number): void {
    if (this.#lifetime.isClosed || upTo <= this.#durableCount) return;
    this.#durableCount = upTo;
    if (upTo < this.#writeCount) this.#lastDiskProgressAt = this.#options.clock.now();
    try {
      this.#releaseHeld();
    } catch (error) {
      return this.#fail(error);
    }
    this.input({ type: 'stored', upTo });
  }

  /** Sends the held messages and delivers the held outputs whose writes are now durable. */
  #releaseHeld(): void {
    const messages = this.#heldMessages;
    const outputs = this.#heldOutputs;
    if (messages.length + outputs.length === 0) return;
    const mustWait = (effect: { readonly after: number }): boolean => effect.after > this.#durableCount;
    this.#heldMessages = messages.filter(mustWait);
    this.#heldOutputs = outputs.filter(mustWait);
    for (const outgoing of messages) if (!mustWait(outgoing)) this.#send(outgoing);
    for (const decision of outputs) if (!mustWait(decision)) this.#deliver(decision);
  }

  #armTimer(): void {
    if (this.#lifetime.isClosed) return;
    const { machine, clock } = this.#options;
    const { wakeAt } = machine;
    if (wakeAt >= this.#timerAt) return; // the current timer fires first, and is then set again
    this.#cancelTimer?.();
    this.#timerAt = wakeAt;
    this.#cancelTimer = clock.after(wakeAt - clock.now(), () => {
      this.#timerAt = Infinity;
      this.#cancelTimer = null;
      if (machine.wakeAt <= clock.now()) this.input({ type: 'wake' });
      else this.#armTimer();
    });
  }

  #fail(error: unknown): void {
    if (this.#lifetime.isClosed) return;
    this.close();
    this.#options.failed(error);
  }
}
