import { BaseMachine, type NodeId } from 'quorate/core';

/** The highest number that the sender knows. */
export interface Message {
  readonly type: 'highest';
  readonly value: number;
}

/** Asks the node to remember a number. The output `raised` confirms it, once it is durable. */
export interface Command {
  readonly type: 'raise';
  readonly value: number;
}

export interface Output {
  readonly type: 'raised';
  readonly value: number;
}

/** Plain data. */
export interface State {
  highest: number;
  /** Deadlines by name. `Infinity` means never, and `-Infinity` means at once. */
  timers: { gossip: number };
}

export function initialState(): State {
  return { highest: 0, timers: { gossip: -Infinity } };
}

/** Applies one record of the journal to the state. */
export function replay(state: State, record: number): void {
  state.highest = Math.max(state.highest, record);
}

/** All nodes eventually agree on the highest number that any of them was given. */
export class Highest extends BaseMachine<Message, Command, Output, number, State> {
  readonly #peers: readonly NodeId[];

  constructor(peers: readonly NodeId[], state: State) {
    super(state);
    this.#peers = peers;
  }

  protected override onCommand({ value }: Command): void {
    this.#raise(value);
    this.output({ type: 'raised', value });
  }

  protected override onMessage(_from: NodeId, { value }: Message): void {
    this.#raise(value);
  }

  protected override onWake(now: number): void {
    const { highest: value, timers } = this.state();
    for (const to of this.#peers) this.send(to, { type: 'highest', value });
    timers.gossip = now + 100;
  }

  #raise(value: number): void {
    if (value <= this.state().highest) return;
    replay(this.state(), value);
    this.write(value);
  }
}
