import { BaseMachine, type NodeId } from '../../../src/entries/core.js';

/** What an actor does in a step besides changing its state. */
export type Send<Message> = (to: NodeId, message: Message) => void;

/** How a node reacts: the style in which the models of stateright are written. A state is never changed. */
export interface Actor<Message, State> {
  readonly initial: State;
  /** What it sends when it starts. */
  start?(send: Send<Message>): void;
  /** The state after a message; the same one when it is ignored. */
  receive(state: State, from: NodeId, message: Message, send: Send<Message>): State;
}

/** The state of an {@link ActorMachine}. */
export interface ActorState<State> {
  started: boolean;
  value: State;
}

/** An {@link Actor} as a machine. */
export class ActorMachine<Message, State> extends BaseMachine<Message, never, never, never, ActorState<State>> {
  readonly #actor: Actor<Message, State>;
  readonly #send: Send<Message> = (to, message) => this.send(to, message);

  constructor(actor: Actor<Message, State>, state: ActorState<State>) {
    super(state);
    this.#actor = actor;
  }

  override get wakeAt(): number {
    return this.state().started ? Infinity : -Infinity;
  }

  protected override onMessage(from: NodeId, message: Message): void {
    const state = this.state();
    state.value = this.#actor.receive(state.value, from, message, this.#send);
  }

  protected override onWake(): void {
    if (this.state().started) return;
    this.state().started = true;
    this.#actor.start?.(this.#send);
  }
}
