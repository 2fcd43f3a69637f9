/**
 * Runs a protocol's state machine as one node of a deterministic simulation, with crashes, pauses, disk faults and
 * clock drift. The machine does no I/O: `step` feeds it an input, and `take` returns its effects (writes, messages and
 * outputs).
 */
import { NOTHING, writesTakenFrom, type Input, type Machine } from '../../../core/machine.ts';
import type { NodeId } from '../../../core/node-id.ts';
import { SimulatedDisk } from './disk.ts';
import type { Fault } from './faults.ts';
import { InvariantViolation, type SimulatedHost, type SimulatedProtocol } from './protocol.ts';

/** The services that a simulation provides to a {@link SimulatedNode}. */
export interface SimulationEnvironment<Message> {
  /** The virtual time. */
  now(): number;
  random(): number;
  /** Schedules `action` to run after `ms`. */
  after(ms: number, action: () => void): void;
  send(from: NodeId, to: NodeId, message: Message): void;
  /** How long the next disk operation takes. */
  diskMs(): number;
  record(node: NodeId, event: { readonly type: string }): void;
  /** Called before a node takes a step. */
  beforeStep(node: NodeId, input: { readonly type: string }): void;
  /** Called after a node has taken a step, and all checks have passed. */
  afterStep(node: NodeId): void;
  /** Called when a node starts or stops. */
  statusChanged(node: NodeId, up: boolean): void;
}

/** A {@link Fault} of one node. */
export type NodeFault = Extract<Fault, { readonly node: NodeId | null }>;

/** A message or output that is held back until write number `after` is durable. */
interface DeferredEffect<Message, Output> {
  readonly after: number;
  /** The message's receiver; `null` for an output. */
  readonly to: NodeId | null;
  readonly effect: Message | Output;
}

/**
 * An action that is queued while the node is paused. It is dropped if the node has crashed or restarted in the
 * meantime.
 */
interface PostponedAction {
  readonly incarnation: number;
  readonly action: () => void;
}

/** The maximum rounds of effects after one step. Beyond this, the machine is considered to loop forever. */
const MAX_EFFECT_ROUNDS = 1000;
const START = { type: 'start' };
const REFUSES_TO_START = { type: 'refusesToStart' };
const WAKE = { type: 'wake' } as const;

/**
 * A simulated node. It runs on virtual time and an in-memory disk. It holds both the state that survives restarts and
 * the state of the current incarnation.
 */
export class SimulatedNode<Message, Command, Output, Write, State, Application, Checkpoint> implements SimulatedHost<
  Command,
  Write,
  State,
  Application,
  Checkpoint
> {
  readonly id: NodeId;
  readonly disk = new SimulatedDisk<Write, Checkpoint>(() => this.#processDiskQueue());
  up = false;
  lost = false;
  application!: Application;
  readonly #environment: SimulationEnvironment<Message>;
  readonly #protocol: SimulatedProtocol<Message, Command, Output, Write, State, Application, Checkpoint>;
  readonly #clockRate: number;
  #clockOffset = 0;
  #machine!: Machine<Message, Command, Output, Write, State>;
  /** Incremented at each start and stop, so that events for an earlier incarnation can be ignored. */
  #incarnation = 0;
  #writeCount = 0;
  #durableCount = 0;
  #deferred: DeferredEffect<Message, Output>[] = [];
  /** The virtual time of the scheduled wake-up. */
  #wakeEventAt = Infinity;
  #diskWorking = false;
  /** The virtual time at which a disk stall ends. */
  #stalledUntil = 0;
  /** If not `null`, the next write fails, and the node is down for this many milliseconds. */
  #failureDownMs: number | null = null;
  /** Incremented when a pause starts or ends, so it is odd during a pause. */
  #pauseGeneration = 0;
  #postponedActions: PostponedAction[] = [];
  /**
   * Whether the inputs that were queued during a pause are being processed as a batch. The machine's effects are then
   * collected once, after the last input.
   */
  #isBatching = false;

  constructor(
    id: NodeId,
    environment: SimulationEnvironment<Message>,
    protocol: SimulatedProtocol<Message, Command, Output, Write, State, Application, Checkpoint>,
    clockRate: number,
  ) {
    this.id = id;
    this.#environment = environment;
    this.#protocol = protocol;
    this.#clockRate = clockRate;
  }

  state(): State {
    return this.#machine.state();
  }

  command(command: Command, delayMs = 0): void {
    this.#schedule(delayMs, () => this.#step({ type: 'command', command }));
  }

  /** Starts a new incarnation from the contents of the disk. */
  start(): void {
    if (!this.disk.open()) {
      this.lost = true;
      return this.#environment.record(this.id, REFUSES_TO_START);
    }
    this.#environment.record(this.id, START);
    const { machine, application } = this.#protocol.start(this.id, this.disk);
    this.#machine = machine;
    this.application = application;
    this.up = true;
    this.#incarnation++;
    this.#writeCount = this.#durableCount = writesTakenFrom(machine);
    this.#wakeEventAt = Infinity;
    this.#armWake();
    this.#environment.statusChanged(this.id, true);
  }

  /** Delivers a message to the machine, or defers it during a pause. */
  receive(from: NodeId, message: Message): void {
    if (!this.up) return;
    const input = { type: 'message', from, message } as const;
    if (this.#pauseGeneration % 2 === 0) this.#step(input);
    else this.#postponedActions.push({ incarnation: this.#incarnation, action: () => this.#step(input) });
  }

  /** Notifies the machine after `delayMs` that a peer connected or disconnected. */
  notifyPeerChange(id: NodeId, up: boolean, delayMs: number): void {
    this.#schedule(delayMs, () => this.#step({ type: 'peer', id, up }));
  }

  /** Applies a fault to this node. */
  applyFault(fault: NodeFault): void {
    this.#environment.record(this.id, fault);
    switch (fault.type) {
      case 'crash':
        return this.#crash(fault.downMs);
      case 'pause':
        return this.#pause(fault.ms);
      case 'stall':
        this.#stalledUntil = this.#environment.now() + fault.ms;
        return;
      case 'diskFailure':
        this.#failureDownMs = fault.downMs;
        return;
      case 'bitFlip':
        return this.disk.flipBits(fault.where);
      case 'wipe':
        this.#crash(fault.downMs);
        return this.disk.wipe();
      case 'clockJump':
        this.#clockOffset += fault.ms;
        this.#wakeEventAt = Infinity;
        return this.#armWake();
    }
  }

  /** Ends all faults of this node, except a lost disk. */
  heal(): void {
    this.#stalledUntil = 0;
    this.#failureDownMs = null;
    if (this.up) this.disk.repair();
    this.#resume();
    if (!this.up && !this.lost) this.start();
  }

  #crash(downMs: number): void {
    this.up = false;
    this.#incarnation++;
    this.#deferred = [];
    this.#postponedActions = [];
    this.#pauseGeneration += this.#pauseGeneration % 2;
    this.#diskWorking = false;
    this.#failureDownMs = null;
    const survivedWrites = { type: 'reachedTheDisk', ...this.disk.crash(() => this.#environment.random()) };
    if (survivedWrites.operations + survivedWrites.records > 0) this.#environment.record(this.id, survivedWrites);
    this.#environment.statusChanged(this.id, false);
    const stoppedIncarnation = this.#incarnation;
    if (downMs === Infinity) this.lost = true;
    else
      this.#environment.after(downMs, () =>
        this.#incarnation === stoppedIncarnation && !this.lost ? this.start() : undefined,
      );
  }

  #pause(ms: number): void {
    if (this.#pauseGeneration % 2 === 1) return;
    const pause = ++this.#pauseGeneration;
    this.#environment.after(ms, () => {
      if (this.#pauseGeneration === pause) this.#resume();
    });
  }

  /** Ends a pause, and processes all queued inputs as one batch, as the real driver would. */
  #resume(): void {
    if (this.#pauseGeneration % 2 === 0) return;
    this.#pauseGeneration++;
    const postponed = this.#postponedActions;
    this.#postponedActions = [];
    this.#isBatching = true;
    for (const { incarnation, action } of postponed) this.#perform(incarnation, action);
    this.#isBatching = false;
    if (this.up) this.#endTurn();
  }

  /** Schedules an action for the current incarnation. */
  #schedule(ms: number, action: () => void): void {
    const incarnation = this.#incarnation;
    this.#environment.after(ms, () => this.#perform(incarnation, action));
  }

  /** Runs an action now, defers it during a pause, or drops it if its incarnation has ended. */
  #perform(incarnation: number, action: () => void): void {
    if (!this.up || this.#incarnation !== incarnation) return;
    if (this.#pauseGeneration % 2 === 1) this.#postponedActions.push({ incarnation, action });
    else action();
  }

  #step(input: Input<Message, Command>): void {
    this.#environment.beforeStep(this.id, input);
    this.#machine.step(input, this.#localTime());
    if (!this.#isBatching) this.#endTurn();
  }

  #endTurn(): void {
    this.#processEffects();
    this.#armWake();
    this.#protocol.check(this);
    this.#environment.afterStep(this.id);
  }

  #processEffects(): void {
    const machine = this.#machine;
    let rounds = 0;
    for (let effects = machine.take(); effects !== NOTHING; effects = machine.take()) {
      if (++rounds > MAX_EFFECT_ROUNDS)
        throw new InvariantViolation(`${this.id} keeps producing effects; take() must return NOTHING in the end`);
      if (effects.writes.length > 0) this.#store(effects.writes);
      for (let i = 0; i < effects.messages.length; i++) {
        const { to, message } = effects.messages[i]!;
        const after = Math.min(effects.messages[i]!.after, this.#writeCount); // as in `Driver`
        if (after <= this.#durableCount) this.#environment.send(this.id, to, message);
        else this.#deferred.push({ after, to, effect: message });
      }
      for (let i = 0; i < effects.outputs.length; i++) {
        const { output } = effects.outputs[i]!;
        const after = Math.min(effects.outputs[i]!.after, this.#writeCount);
        if (after <= this.#durableCount) this.#protocol.deliver(this, output);
        else this.#deferred.push({ after, to: null, effect: output });
      }
    }
  }

  #store(writes: readonly Write[]): void {
    this.#protocol.written?.(this, writes);
    this.#writeCount += writes.length;
    const upTo = this.#writeCount;
    this.disk.append(writes, () => {
      this.#release(upTo);
      this.#step({ type: 'stored', upTo });
    });
  }

  /** Marks the writes up to `upTo` as durable, and releases the effects that waited for them. */
  #release(upTo: number): void {
    this.#durableCount = upTo;
    if (this.#deferred.length === 0) return;
    const deferred = this.#deferred;
    this.#deferred = [];
    for (let i = 0; i < deferred.length; i++) {
      const { after, to, effect } = deferred[i]!;
      if (after > upTo) this.#deferred.push(deferred[i]!);
      else if (to !== null) this.#environment.send(this.id, to, effect as Message);
      else this.#protocol.deliver(this, effect as Output);
    }
  }

  /** Completes pending disk operations one at a time, each after its own delay. */
  #processDiskQueue(): void {
    if (this.#diskWorking || this.disk.idle) return;
    this.#diskWorking = true;
    const stall = Math.max(0, this.#stalledUntil - this.#environment.now());
    this.#schedule(stall + this.#environment.diskMs(), () => {
      this.#diskWorking = false;
      if (this.#failureDownMs !== null) return this.#crash(this.#failureDownMs); // a failed write ends the incarnation
      this.disk.completeNext();
      if (this.up) this.#processDiskQueue();
    });
  }

  #armWake(): void {
    // Convert the deadline from the node's drifting clock to virtual time. Add a nanosecond: otherwise rounding could
    // wake the node just before its deadline, again and again.
    const due = (this.#machine.wakeAt - this.#clockOffset) / this.#clockRate + 1e-6;
    const at = Math.max(this.#environment.now(), due);
    if (!this.up || at >= this.#wakeEventAt) return;
    this.#wakeEventAt = at;
    this.#schedule(at - this.#environment.now(), () => {
      if (this.#wakeEventAt !== at) return; // superseded by an earlier wake-up
      this.#wakeEventAt = Infinity;
      if (this.#machine.wakeAt <= this.#localTime()) this.#step(WAKE);
      else this.#armWake();
    });
  }

  #localTime(): number {
    return this.#environment.now() * this.#clockRate + this.#clockOffset;
  }
}
