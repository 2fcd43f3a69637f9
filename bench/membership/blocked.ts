import { NOTHING, type Decision, type Effects, type Input, type Outgoing } from 'quorate/core';
import {
  create,
  type MembershipCommand,
  type MembershipMachine,
  type MembershipMachineOptions,
  type MembershipMessage,
  type MembershipOutput,
  type MembershipState,
} from 'quorate/membership';
import type { GroupMachine } from './group.ts';

type MachineInput = Input<MembershipMessage, MembershipCommand>;
type MachineEffects = Effects<MembershipMessage, MembershipOutput, never>;

/** Maps a message type to the timer of the loop that sends it. */
const LOOPS: Partial<Record<MembershipMessage['type'], string>> = {
  ping: 'probe',
  pingRequest: 'probe',
  gossip: 'gossip',
};

/**
 * A slow member as modelled in the Lifeguard paper, where each memberlist thread blocks before sending and after
 * receiving a message. The probe and gossip loops therefore stall at their next message, while suspicion timers keep
 * running. The backlog is processed instantly when the block ends.
 */
export class BlockedMember implements GroupMachine {
  readonly #options: MembershipMachineOptions;
  readonly #blockedUntil: (now: number) => number;
  #machine: MembershipMachine;
  #inputs: MachineInput[] = [];
  #messages: Outgoing<MembershipMessage>[] = [];
  #outputs: Decision<MembershipOutput>[] = [];
  #now = -Infinity;
  #until = -Infinity;

  /** @param blockedUntil - returns the end of the block in effect at `now`, or at most `now` if there is none */
  constructor(options: MembershipMachineOptions, state: MembershipState, blockedUntil: (now: number) => number) {
    this.#options = options;
    this.#blockedUntil = blockedUntil;
    this.#machine = create(options, state);
  }

  get size(): number {
    return this.#machine.size;
  }

  get wakeAt(): number {
    return Math.min(this.#machine.wakeAt, this.#inputs.length + this.#messages.length > 0 ? this.#until : Infinity);
  }

  step(input: MachineInput, now: number): void {
    this.#now = now;
    this.#until = this.#blockedUntil(now);
    this.#inputs.push(input);
    if (input.type === 'wake') this.#run(this.#inputs.splice(-1)); // timers fire before the backlog is processed
    if (now >= this.#until) this.#run(this.#inputs.splice(0));
  }

  take(): MachineEffects {
    const messages = this.#now < this.#until ? NOTHING.messages : this.#messages.splice(0);
    const outputs = this.#outputs.splice(0);
    return messages.length + outputs.length === 0 ? NOTHING : { writes: NOTHING.writes, messages, outputs };
  }

  state(): MembershipState {
    return this.#machine.state();
  }

  #run(inputs: readonly MachineInput[]): void {
    const first = this.#messages.length;
    for (const input of inputs) this.#machine.step(input, this.#now);
    for (let effects = this.#machine.take(); effects !== NOTHING; effects = this.#machine.take()) {
      this.#messages.push(...effects.messages);
      this.#outputs.push(...effects.outputs);
    }
    if (this.#now < this.#until) this.#stopLoops(this.#messages.slice(first));
  }

  /** Postpones the loops that produced these messages until the block ends. */
  #stopLoops(messages: readonly Outgoing<MembershipMessage>[]): void {
    const loops = messages.flatMap(({ message }) => LOOPS[message.type] ?? []);
    if (loops.length === 0 || this.#machine.wakeAt >= this.#until) return;
    const state = this.#machine.state();
    const timers = { ...state.timers };
    for (const loop of loops) timers[loop] = Math.max(timers[loop]!, this.#until);
    this.#machine = create(this.#options, { ...state, timers });
  }
}

/** Disables Lifeguard's buddy system, which puts the suspicion first in every message to a suspected member. */
export function withoutBuddy(machine: GroupMachine): GroupMachine {
  return {
    get size() {
      return machine.size;
    },
    get wakeAt() {
      return machine.wakeAt;
    },
    step: (input, now) => machine.step(input, now),
    state: () => machine.state(),
    take() {
      const effects = machine.take();
      return effects.messages.some(notifiesSuspect)
        ? { ...effects, messages: effects.messages.map(withoutSuspicion) }
        : effects;
    },
  };
}

function notifiesSuspect({ to, message }: Outgoing<MembershipMessage>): boolean {
  const member = 'updates' in message ? message.updates[0]?.member : undefined;
  return member?.name === to && member.state === 'suspect';
}

function withoutSuspicion(outgoing: Outgoing<MembershipMessage>): Outgoing<MembershipMessage> {
  const { message } = outgoing;
  if (!('updates' in message) || !notifiesSuspect(outgoing)) return outgoing;
  return { ...outgoing, message: { ...message, updates: message.updates.slice(1) } };
}
