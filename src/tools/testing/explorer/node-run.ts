/**
 * Executes one step of one node's protocol state machine for the model checker, and normalizes the resulting state.
 * Messages and outputs that must wait for a durable write are kept in the node's `held` list.
 */
import { BaseMachine } from '../../../core/base-machine.ts';
import { QuorateError } from '../../../core/errors.ts';
import { NOTHING, type Input, type Machine } from '../../../core/machine.ts';
import type { NodeId } from '../../../core/node-id.ts';
import type { RandomState } from '../../../core/random.ts';
import { compareValues } from './compare.ts';
import type { Envelope, ExploredNode, MachineModel, NetworkModel } from './machine-model.ts';
import { clonePlain } from './plain.ts';
import { drawsTaken, IDLE_RANDOM } from './scripted-random.ts';

/** The maximum rounds of effects after one input. Beyond this, the machine is considered to loop forever. */
const MAX_TURNS = 1000;

/**
 * A far-future deadline that replaces the real deadline of every armed timer between steps, so that states that differ
 * only in their deadlines compare equal.
 */
const ARMED_DEADLINE = 1e15;

/** A message or output that a node emits during a step. */
export type NodeEvent<Message, Output> =
  | { readonly type: 'sent'; readonly envelope: Envelope<Message> }
  | { readonly type: 'output'; readonly output: Output };

/** A message or output that is held back until write number `after` is durable. */
export interface DeferredEffect<Message, Output> {
  readonly after: number;
  readonly event: NodeEvent<Message, Output>;
}

/** The fields that machines keep in their state by convention. */
interface StandardFields {
  timers?: Record<string, number>;
  random?: RandomState;
}

/**
 * Runs one step of one node. It creates a machine from a copy of the node's state, gives it an input, and runs it until
 * it is idle. The machine is then discarded. Its state, pending writes and deferred effects form the new node.
 */
export class NodeRun<Message, Command, Output, Write, State, History> {
  /** The time that is passed to the machine with each input. */
  now = 0;
  /** The messages and outputs that the node emitted, in order. */
  readonly events: NodeEvent<Message, Output>[] = [];
  readonly #model: MachineModel<Message, Command, Output, Write, State, History>;
  readonly #id: NodeId;
  readonly #machine: Machine<Message, Command, Output, Write, State>;
  readonly #durable: State | null;
  #pending: (readonly Write[])[];
  #deferred: DeferredEffect<Message, Output>[];
  #written: number;
  #stored: number;
  readonly #inputs: Input<Message, Command>[] = [];

  constructor(
    model: MachineModel<Message, Command, Output, Write, State, History>,
    id: NodeId,
    node: ExploredNode<State>,
    random: RandomState,
  ) {
    this.#model = model;
    this.#id = id;
    const state = clonePlain(node.state);
    const standardFields = state as StandardFields | null;
    if (standardFields?.random !== undefined) standardFields.random = random;
    this.#machine = model.create(id, state);
    this.#durable = clonePlain(node.durable);
    this.#pending = [...node.pending] as (readonly Write[])[];
    this.#deferred = [...node.held] as DeferredEffect<Message, Output>[];
    this.#written = node.written;
    this.#stored = node.stored;
  }

  /** Gives the machine an input, and runs it until it is idle. */
  input(input: Input<Message, Command>): void {
    this.#inputs.push(input);
    let turns = 0;
    for (let next = this.#inputs.shift(); next !== undefined; next = this.#inputs.shift()) {
      if (++turns > MAX_TURNS) throw endlessEffectsError(this.#id);
      this.#machine.step(next, this.now);
      this.#drain();
    }
  }

  /** Starts a new or restarted machine with its first `wake` input, on which it arms its timers. */
  start(): void {
    if (this.#machine.wakeAt <= 0) this.input({ type: 'wake' });
    else this.#drain();
  }

  /** Makes the oldest batch of pending writes durable. */
  storeOldest(): void {
    const writes = this.#pending.shift()!;
    this.#persist(writes);
    this.#onStored(this.#stored + writes.length);
    this.input({ type: 'stored', upTo: this.#stored });
  }

  /** How many random numbers the machine drew. */
  drawCount(): number {
    const random = (this.#machine.state() as StandardFields | null)?.random;
    return random === undefined ? 0 : drawsTaken(random);
  }

  /** Returns the node's state after the step, normalized so that equivalent states compare equal. */
  finish(): ExploredNode<State> {
    const state = this.#machine.state();
    const offset = this.#renumber(state);
    normalizeIdle(state as StandardFields);
    this.#model.normalize?.(state);
    const deferred =
      offset === 0 ? this.#deferred : this.#deferred.map(({ after, event }) => ({ after: after - offset, event }));
    return {
      state,
      durable: this.#durable,
      pending: this.#pending,
      held: normalizeEffects(this.#model, deferred),
      written: this.#written - offset,
      stored: this.#stored - offset,
    };
  }

  /**
   * Rebases the state's write sequence numbers on the last durable write, so that states that differ only in the number
   * of past writes compare equal. Returns the amount subtracted, or 0 if the machine does not support this.
   */
  #renumber(state: State): number {
    if (this.#stored === 0) return 0;
    if (this.#model.renumber !== undefined) this.#model.renumber(state, this.#stored);
    else if (this.#machine instanceof BaseMachine) (state as { writeCount: number }).writeCount -= this.#stored;
    else return 0;
    return this.#stored;
  }

  #drain(): void {
    let turns = 0;
    for (let effects = this.#machine.take(); effects !== NOTHING; effects = this.#machine.take()) {
      if (++turns > MAX_TURNS) throw endlessEffectsError(this.#id);
      if (effects.writes.length > 0) this.#write(effects.writes);
      for (const { to, message, after } of effects.messages) {
        this.#emit(after, { type: 'sent', envelope: { from: this.#id, to, message } });
      }
      for (const { output, after } of effects.outputs) this.#emit(after, { type: 'output', output });
    }
  }

  #write(writes: readonly Write[]): void {
    this.#written += writes.length;
    if (this.#model.storage === 'later') {
      this.#pending.push(writes);
      return;
    }
    this.#persist(writes);
    this.#onStored(this.#written);
    this.#inputs.push({ type: 'stored', upTo: this.#stored });
  }

  #persist(writes: readonly Write[]): void {
    if (this.#durable !== null) for (const write of writes) this.#model.replay?.(this.#durable, clonePlain(write));
  }

  #onStored(upTo: number): void {
    this.#stored = upTo;
    const ready = this.#deferred.filter(({ after }) => after <= upTo);
    this.#deferred = this.#deferred.filter(({ after }) => after > upTo);
    for (const { event } of ready) this.#release(event);
  }

  #emit(after: number, event: NodeEvent<Message, Output>): void {
    if (after <= this.#stored) this.#release(event);
    else this.#deferred.push({ after, event });
  }

  #release(event: NodeEvent<Message, Output>): void {
    this.events.push(event);
    if (event.type !== 'output') return;
    for (const command of this.#model.answer?.(this.#id, event.output) ?? []) {
      this.#inputs.push({ type: 'command', command });
    }
  }
}

/**
 * Normalizes deferred effects. If neither the network nor the history observes the send order, messages are sorted and
 * put last. Outputs keep their order.
 */
export function normalizeEffects<Message, Output>(
  { network, history }: { readonly network?: NetworkModel; readonly history?: { readonly sent?: unknown } },
  deferred: readonly DeferredEffect<Message, Output>[],
): DeferredEffect<Message, Output>[] {
  if (network?.ordered === true || history?.sent !== undefined) return [...deferred];
  const messages = deferred.filter(({ event }) => event.type === 'sent');
  return [...deferred.filter(({ event }) => event.type !== 'sent'), ...messages.sort(compareValues)];
}

/** Returns a copy of the state in which `timer` is due. */
export function makeDue<State>(state: State, timer: string): State {
  const { timers } = state as StandardFields;
  return { ...state, timers: { ...timers, [timer]: 0 } };
}

/** The armed timers of a state; `undefined` when it does not keep its deadlines in `timers`. */
export function armedTimers(state: unknown): readonly string[] | undefined {
  const timers = (state as StandardFields | null)?.timers;
  return timers === undefined ? undefined : Object.keys(timers).filter((name) => timers[name]! < Infinity);
}

/** Normalizes an idle machine's state: timers record only whether they are armed, and the random generator is reset. */
function normalizeIdle(state: StandardFields | null): void {
  if (typeof state !== 'object' || state === null) return;
  const { timers } = state;
  if (timers !== undefined) {
    for (const name of Object.keys(timers)) if (timers[name]! < Infinity) timers[name] = ARMED_DEADLINE;
  }
  resetRandom(state);
}

/**
 * Resets a state's random generator to a constant, in place. Its value is irrelevant, because the explorer supplies the
 * random numbers of each step.
 */
export function resetRandom<State>(state: State): State {
  const standardFields = state as StandardFields | null;
  if (standardFields?.random !== undefined) standardFields.random = { ...IDLE_RANDOM };
  return state;
}

function endlessEffectsError(id: string): QuorateError {
  return new QuorateError('does-not-rest', `${id} keeps producing effects; take() must return NOTHING in the end`);
}
