import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { messagePackCodec } from 'quorate/codec';
import { NOTHING, type NodeId } from 'quorate/core';
import { RegisterNode } from 'quorate/paxos';
import { initialRegisterState, RegisterMachine, replayRegister } from 'quorate/paxos/core';
import { openFileJournal } from 'quorate/storage/file';
import { MemoryNetwork } from 'quorate/transport/memory';
import type { Case, Suite } from '../harness.ts';

/*
 * Measures the pure protocol cost, like `raft-core`: three machines with default options in one process, with in-memory
 * messages, instantly durable writes, and no codec or disk. It writes 128-byte values to 1,000 registers in turn, and a
 * change counts when its proposer reports it done. The last cases use complete nodes in one process, with file journals
 * and encoded messages.
 */
const REGISTERS = 1000;
const VALUE_BYTES = 128;
const IDS: readonly NodeId[] = ['a', 'b', 'c'];
const KEYS = Array.from({ length: REGISTERS }, (_, i) => `register ${i}`);
const changes = { set: (_: unknown, value: Uint8Array): Uint8Array => value };

class Node {
  readonly id: NodeId;
  readonly machine: RegisterMachine;
  stored = 0;
  done = 0;

  constructor(id: NodeId) {
    this.id = id;
    const options = { id, members: IDS, changes };
    const state = initialRegisterState(options);
    replayRegister(state, { type: 'admitted' });
    this.machine = new RegisterMachine(options, state);
  }
}

class Cluster {
  readonly #nodes = IDS.map((id) => new Node(id));
  #submitted = 0;

  /** Submits `count` changes to distinct registers through the first `proposers` nodes, and runs to quiescence. */
  change(count: number, proposers: number): void {
    for (let i = 0; i < count; i++) {
      const index = this.#submitted++ % REGISTERS;
      const argument = new Uint8Array(VALUE_BYTES);
      argument[0] = this.#submitted;
      const command = {
        type: 'change',
        id: this.#submitted,
        key: KEYS[index]!,
        name: 'set',
        argument,
        once: null,
      } as const;
      this.#nodes[index % proposers]!.machine.step({ type: 'command', command }, 0);
    }
    for (let busy = true; busy;) {
      busy = false;
      for (const node of this.#nodes) if (this.#drive(node)) busy = true;
    }
  }

  requireDone(): void {
    const done = this.#nodes.reduce((sum, node) => sum + node.done, 0);
    if (done !== this.#submitted) throw new Error(`${done} of ${this.#submitted} changes are done`);
  }

  #drive(node: Node): boolean {
    const { machine, id } = node;
    let busy = false;
    for (let effects = machine.take(); effects !== NOTHING; effects = machine.take()) {
      busy = true;
      if (effects.writes.length > 0) {
        node.stored += effects.writes.length;
        machine.step({ type: 'stored', upTo: node.stored }, 0);
      }
      for (const { to, message } of effects.messages) {
        this.#nodes[IDS.indexOf(to)]!.machine.step({ type: 'message', from: id, message }, 0);
      }
      for (const { output } of effects.outputs) if (output.type === 'done') node.done++;
    }
    return busy;
  }
}

/** Returns changes per second, after a warm-up that changes every register once. */
function measure(seconds: number, count: number, proposers: number): number {
  const cluster = new Cluster();
  cluster.change(REGISTERS, proposers);
  const start = performance.now();
  let changed = 0;
  for (; performance.now() - start < 1000 * seconds; changed += count) cluster.change(count, proposers);
  const elapsed = (performance.now() - start) / 1000;
  cluster.requireDone();
  return changed / elapsed;
}

/** Returns changes per second for complete nodes with file journals, with `count` concurrent changes. */
async function measureNodes(seconds: number, count: number): Promise<number> {
  const keepAlive = setInterval(() => {}, 1000); // the nodes' timers do not keep the process alive
  const directory = await mkdtemp(join(tmpdir(), 'quorate-registers-'));
  const network = new MemoryNetwork({ codec: messagePackCodec() });
  const members = Object.fromEntries(IDS.map((id) => [id, null]));
  const journals = await Promise.all(
    IDS.map((node) => openFileJournal({ directory: join(directory, node), cluster: 'bench', node })),
  );
  const nodes = await Promise.all(
    IDS.map((id, i) =>
      RegisterNode.open({ transport: network.transport(id), journal: journals[i]!, members, changes }),
    ),
  );
  const change = (key: string): Promise<unknown> => nodes[0]!.change(key, 'set', new Uint8Array(VALUE_BYTES));
  await Promise.all(KEYS.map(change));
  const start = performance.now();
  let changed = 0;
  for (; performance.now() - start < 1000 * seconds; changed += count) {
    await Promise.all(Array.from({ length: count }, (_, i) => change(KEYS[(changed + i) % REGISTERS]!)));
  }
  const elapsed = (performance.now() - start) / 1000;
  for (const node of nodes) await node.close();
  for (const journal of journals) await journal.close();
  await rm(directory, { recursive: true });
  clearInterval(keepAlive);
  return changed / elapsed;
}

const suite: Suite = () => {
  const caseOf = (name: string, count: number, proposers: number): Case => {
    return { name, unit: 'ops/s', measure: (seconds) => measure(seconds, count, proposers) };
  };
  return [
    caseOf('(a) one change at a time', 1, 1),
    caseOf('(b) 64 changes at a time', 64, 1),
    caseOf('(c) 1,000 changes at a time', 1000, 1),
    caseOf('(d) 1,000 changes at a time, asked of all three nodes', 1000, 3),
    ...[1, 64, 1000].map((count): Case => {
      const name = `nodes with journals, ${count} at a time`;
      return { name, unit: 'ops/s', measure: (seconds) => measureNodes(seconds, count) };
    }),
  ];
};

export default suite;
