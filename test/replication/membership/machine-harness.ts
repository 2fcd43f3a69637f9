import type { NodeId } from '../../../src/entries/core.ts';
import {
  create,
  initialState,
  type Member,
  type MembershipCommand,
  type MembershipMachineOptions,
  type MembershipMessage,
  type MembershipOutput,
} from '../../../src/entries/membership.ts';
import type { GroupEvent } from '../../../src/replication/membership/messages.ts';

/** Returns a run id (a formatted gpid) with this start time. */
export function runOf(startTimeUs: number, pid = 1): string {
  return `10.0.0.1:1:${startTimeUs}:${pid}`;
}

export function memberOf(name: NodeId, fields: Partial<Member> = {}): Member {
  return { name, run: runOf(100), address: `${name}:1`, state: 'alive', incarnation: 0, metadata: {}, ...fields };
}

/** A single membership machine, to which the test feeds messages. */
export class MembershipHarness {
  readonly options: MembershipMachineOptions;
  readonly machine;
  now = 0;
  readonly sent: { readonly to: NodeId; readonly message: MembershipMessage }[] = [];
  readonly outputs: MembershipOutput[] = [];

  constructor(options: Partial<MembershipMachineOptions> = {}) {
    const gpid = { ip: '10.0.0.1', port: 1, startTimeUs: 100, pid: 1 };
    this.options = { name: 'self', address: 'self:1', gpid, seed: 1, ...options };
    this.machine = create(this.options, initialState(this.options));
    this.#step({ type: 'wake' });
  }

  /** Introduces members through a sync message. */
  meet(...members: readonly Member[]): this {
    return this.receive('peer', { type: 'sync', ask: false, time: 0, members });
  }

  receive(from: NodeId, message: MembershipMessage): this {
    this.#step({ type: 'message', from, message });
    return this;
  }

  /** Delivers one gossip update. */
  gossip(from: NodeId, member: Member, accuser: NodeId | null = null): this {
    return this.receive(from, { type: 'gossip', updates: [{ member, accuser }], events: [] });
  }

  command(command: MembershipCommand): this {
    this.#step({ type: 'command', command });
    return this;
  }

  /** Advances time, firing all due timers. */
  advance(ms: number): this {
    const end = this.now + ms;
    while (this.machine.wakeAt <= end) {
      this.now = Math.max(this.now, this.machine.wakeAt);
      this.#step({ type: 'wake' });
    }
    this.now = end;
    return this;
  }

  /** Clears the recorded messages and outputs. */
  clear(): this {
    this.sent.length = this.outputs.length = 0;
    return this;
  }

  outputsOf(type: MembershipOutput['type']): MembershipOutput[] {
    return this.outputs.filter((output) => output.type === type);
  }

  #step(input: Parameters<ReturnType<typeof create>['step']>[0]): void {
    this.machine.step(input, this.now);
    for (
      let effects = this.machine.take();
      effects.messages.length + effects.outputs.length > 0;
      effects = this.machine.take()
    ) {
      for (const { to, message } of effects.messages) this.sent.push({ to, message });
      for (const { output } of effects.outputs) this.outputs.push(output);
    }
  }
}

export const NO_GOSSIP = { updates: [], events: [] };
export const eventAt = (time: number): GroupEvent => ({
  name: 'e',
  body: new Uint8Array(1),
  origin: 'a',
  run: runOf(100),
  time,
  relays: null,
});
