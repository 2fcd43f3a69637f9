import { BaseMachine, type NodeId } from '../../../src/entries/core.ts';

/** Sends a message during an actor's step. */
export type Send<Message> = (to: NodeId, message: Message) => void;

/** A node's behaviour, in the style of stateright's actor models. States are immutable. */
export interface Actor<Message, State> {
  readonly initial: State;
  /** Sends the initial messages. */
  start?(send: Send<Message>): void;
  /** Returns the next state, or the same state if the message is ignored. */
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
