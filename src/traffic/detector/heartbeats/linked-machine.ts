import type { Effects, Input, Machine, Outgoing } from '../../../base/core/machine.ts';
import type { HeartbeatCommand, HeartbeatOutput } from './commands.ts';
import { HeartbeatMachine } from './machine.ts';
import type { HeartbeatOptions } from './options.ts';
import type { LinkMessage, LinkStatus, MachineLink } from './signals.ts';
import type { HeartbeatState } from './state.ts';

/**
 * Wraps a `HeartbeatMachine` so that it also sends and receives two control messages. `request` asks a peer for a
 * heartbeat now. `silence` tells a peer that this process has stopped sending it heartbeats.
 */
export class LinkedMachine implements Machine<LinkMessage, HeartbeatCommand, HeartbeatOutput, never, HeartbeatState> {
  readonly inner: HeartbeatMachine;
  readonly #controlMessages: Outgoing<LinkMessage>[] = [];

  constructor(options: HeartbeatOptions, state: HeartbeatState, status: LinkStatus) {
    const link: MachineLink = {
      status,
      queueControl: (to, message) => void this.#controlMessages.push({ to, message, after: 0 }),
    };
    this.inner = new HeartbeatMachine(options, state, link);
  }

  get wakeAt(): number {
    return this.inner.wakeAt;
  }

  step(input: Input<LinkMessage, HeartbeatCommand>, now: number): void {
    if (input.type !== 'message') return this.inner.step(input, now);
    const { from, message } = input;
    // Pass a request on as a "peer connected" event, which makes the machine send a heartbeat immediately.
    if (message.type === 'request') this.inner.step({ type: 'peer', id: from, up: true }, now);
    else if (message.type === 'silence') this.inner.recordSilence(from);
    else this.inner.step({ type: 'message', from, message }, now);
  }

  take(): Effects<LinkMessage, HeartbeatOutput, never> {
    const effects = this.inner.take();
    if (this.#controlMessages.length === 0) return effects;
    // Send control messages first. If heartbeats stopped and resumed in the same turn, the heartbeat must arrive after
    // the `silence` message to override it.
    return { ...effects, messages: [...this.#controlMessages.splice(0), ...effects.messages] };
  }

  state(): HeartbeatState {
    return this.inner.state();
  }
}
