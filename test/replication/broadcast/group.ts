import {
  create,
  initialState,
  type BroadcastMessage,
  type BroadcastOutput,
  type CausalBroadcastMachine,
} from 'quorate/clock/broadcast';
import { NOTHING, type NodeId } from 'quorate/core';

/** Manually driven machines: messages wait in `sent` until a test delivers them. */
export class Group {
  readonly sent: { readonly from: NodeId; readonly to: NodeId; readonly message: BroadcastMessage }[] = [];
  readonly outputs: Record<NodeId, BroadcastOutput[]> = {};
  readonly machines: Record<NodeId, CausalBroadcastMachine> = {};
  now = 0;

  constructor(ids: readonly NodeId[]) {
    for (const id of ids) this.start(id, ids);
    this.settle();
  }

  start(id: NodeId, members: readonly NodeId[], run = 0): void {
    this.machines[id] = create({}, initialState(id, run));
    this.outputs[id] = [];
    this.step(id, { type: 'wake' });
    this.step(id, { type: 'command', command: { type: 'members', members } });
  }

  step(id: NodeId, input: Parameters<CausalBroadcastMachine['step']>[0]): void {
    const machine = this.machines[id]!;
    machine.step(input, this.now);
    for (let effects = machine.take(); effects !== NOTHING; effects = machine.take()) {
      this.sent.push(...effects.messages.map(({ to, message }) => ({ from: id, to, message })));
      this.outputs[id]!.push(...effects.outputs.map(({ output }) => output));
    }
  }

  broadcast(id: NodeId, value: string): void {
    this.step(id, { type: 'command', command: { type: 'send', value } });
  }

  /** Delivers the messages that match the predicate, and removes them from `sent`. */
  deliver(matches: (from: NodeId, to: NodeId, message: BroadcastMessage) => boolean = () => true): void {
    const matching = this.sent.filter(({ from, to, message }) => matches(from, to, message));
    for (const { from, to, message } of matching) {
      this.sent.splice(
        this.sent.findIndex((other) => other.message === message && other.to === to),
        1,
      );
      if (this.machines[to] !== undefined) this.step(to, { type: 'message', from, message });
    }
  }

  /** Advances time by `ms`, delivering all messages and firing all due timers. */
  settle(ms = 2000): void {
    const end = this.now + ms;
    while (this.now <= end) {
      while (this.sent.length > 0) this.deliver();
      this.now = Math.min(...Object.values(this.machines).map(({ wakeAt }) => wakeAt));
      if (this.now > end) break;
      for (const id in this.machines) if (this.machines[id]!.wakeAt <= this.now) this.step(id, { type: 'wake' });
    }
    this.now = end;
  }

  values(id: NodeId): unknown[] {
    return this.outputs[id]!.flatMap((output) =>
      output.type === 'delivered' ? [output.value] : [`${output.type} ${output.sender}`],
    );
  }
}
