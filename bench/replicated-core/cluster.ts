import { NOTHING, type Machine, type NodeId } from 'quorate/core';

const IDS: readonly NodeId[] = ['a', 'b', 'c'];

type Entry = { readonly type: string; readonly index: number; readonly data: unknown };
type Command =
  | { readonly type: 'propose'; readonly id: number; readonly payloads: readonly Uint8Array[] }
  | { readonly type: 'applied'; readonly index: number };
type Output = { readonly type: string; readonly entries?: readonly Entry[] };

/** The common type of log replication machines. */
export type LogMachine<Message> = Machine<Message, Command, Output, unknown, { readonly role: string }>;

/** Creates the machine for one initial voter of a new cluster. */
export type LogMachineFactory<Message> = (id: NodeId, voters: readonly NodeId[]) => LogMachine<Message>;

/** Three machines that bootstrap a cluster and elect a leader. */
export class Cluster<Message> {
  readonly #nodes: readonly Node<Message>[];
  #leader: Node<Message>;
  #now = 0;

  constructor(createMachine: LogMachineFactory<Message>) {
    this.#nodes = IDS.map((id) => new Node(id, createMachine(id, IDS)));
    this.#leader = this.#elect();
  }

  /** Proposes payloads and runs everything to quiescence. */
  propose(batches: readonly (readonly Uint8Array[])[]): void {
    for (const payloads of batches) {
      this.#leader.machine.step({ type: 'command', command: { type: 'propose', id: 1, payloads } }, this.#now);
    }
    this.#settle();
  }

  requireApplied(count: number): void {
    for (const { applied } of this.#nodes) if (applied !== count) throw new Error(`applied ${applied} of ${count}`);
  }

  #elect(): Node<Message> {
    for (;;) {
      const leader = this.#nodes.find(({ machine }) => machine.state().role === 'leader');
      if (leader !== undefined) return leader;
      this.#now = Math.max(0, Math.min(...this.#nodes.map(({ machine }) => machine.wakeAt)));
      for (const { machine } of this.#nodes) if (machine.wakeAt <= this.#now) machine.step({ type: 'wake' }, this.#now);
      this.#settle();
    }
  }

  #settle(): void {
    for (let busy = true; busy;) {
      busy = false;
      for (const node of this.#nodes) if (this.#drive(node)) busy = true;
    }
  }

  #drive(node: Node<Message>): boolean {
    const { machine, id } = node;
    let busy = false;
    for (let effects = machine.take(); effects !== NOTHING; effects = machine.take()) {
      busy = true;
      if (effects.writes.length > 0) {
        node.stored += effects.writes.length;
        machine.step({ type: 'stored', upTo: node.stored }, this.#now);
      }
      for (let i = 0; i < effects.messages.length; i++) {
        const { to, message } = effects.messages[i]!;
        this.#nodes[IDS.indexOf(to)]!.machine.step({ type: 'message', from: id, message }, this.#now);
      }
      for (let i = 0; i < effects.outputs.length; i++) {
        const { output } = effects.outputs[i]!;
        if (output.type === 'apply') node.apply(output.entries!, this.#now);
      }
    }
    return busy;
  }
}

class Node<Message> {
  readonly id: NodeId;
  readonly machine: LogMachine<Message>;
  stored = 0;
  applied = 0;

  constructor(id: NodeId, machine: LogMachine<Message>) {
    this.id = id;
    this.machine = machine;
  }

  apply(entries: readonly Entry[], now: number): void {
    for (const entry of entries) {
      if (entry.type !== 'command') continue;
      const sequence = readSequence(entry.data as Uint8Array);
      if (sequence !== this.applied) throw new Error(`applied ${sequence}, not ${this.applied}`);
      this.applied++;
    }
    const { index } = entries[entries.length - 1]!;
    this.machine.step({ type: 'command', command: { type: 'applied', index } }, now);
  }
}

/** A payload starts with its sequence number. */
function readSequence(data: Uint8Array): number {
  return data[0]! | (data[1]! << 8) | (data[2]! << 16) | (data[3]! << 24);
}
