import { NOTHING, type Decision, type NodeId, type Outgoing } from '../../../src/entries/core.ts';
import {
  createMultiPaxos,
  initialMultiPaxosState,
  replayMultiPaxos,
  type MultiPaxosCommand,
  type MultiPaxosMachine,
  type MultiPaxosMessage,
  type MultiPaxosOptions,
  type MultiPaxosOutput,
  type MultiPaxosRecord,
} from '../../../src/entries/paxos/core.ts';

const MEMBERS: readonly NodeId[] = ['a', 'b', 'c'];

/** Bootstrap records for a cluster of three members, which by default know each other's journals. */
export function bootstrapRecords(admitted = true): MultiPaxosRecord[] {
  const voters = MEMBERS.map((id) => ({ id, address: null }));
  const record = { type: 'founding', membership: { voters, learners: [] }, identity: 'mine', admitted } as const;
  return admitted ? [record, { type: 'introduced' }] : [record];
}

/**
 * A single member that the test drives step by step. Entries are applied immediately; writes become durable on
 * `flush()`.
 */
export class Member {
  readonly #machine: MultiPaxosMachine;
  /** The initial records, followed by all records written since. */
  readonly records: MultiPaxosRecord[];
  #written = 0;
  #now = 0;
  /** The messages sent in the last step. */
  messages: readonly Outgoing<MultiPaxosMessage>[] = [];
  outputs: readonly Decision<MultiPaxosOutput>[] = [];

  constructor(records: readonly MultiPaxosRecord[] = bootstrapRecords(), options: Partial<MultiPaxosOptions> = {}) {
    const nodeOptions = { id: 'a', ...options };
    const state = initialMultiPaxosState(nodeOptions);
    for (const record of records) replayMultiPaxos(state, record);
    this.records = [...records];
    this.#machine = createMultiPaxos(nodeOptions, state);
    this.#step({ type: 'wake' });
  }

  get state(): ReturnType<MultiPaxosMachine['state']> {
    return this.#machine.state();
  }

  /** Advances the time to `ms` and fires any due timers. */
  at(ms: number): this {
    this.#now = ms;
    if (this.#machine.wakeAt <= ms) this.#step({ type: 'wake' });
    return this;
  }

  /** Advances the time to the election timeout. */
  campaign(): this {
    return this.at(this.state.timers.election);
  }

  /** Delivers the messages in a single turn. */
  receive(from: NodeId, ...messages: readonly MultiPaxosMessage[]): this {
    return this.#step(...messages.map((message) => ({ type: 'message', from, message }) as const));
  }

  command(command: MultiPaxosCommand): this {
    return this.#step({ type: 'command', command });
  }

  /** Marks the writes up to `upTo` as durable; by default all of them. */
  flush(upTo = this.#written): this {
    return this.#step({ type: 'stored', upTo });
  }

  #step(...inputs: readonly Parameters<MultiPaxosMachine['step']>[0][]): this {
    const messages: Outgoing<MultiPaxosMessage>[] = [];
    const outputs: Decision<MultiPaxosOutput>[] = [];
    for (const input of inputs) this.#machine.step(input, this.#now);
    for (let effects = this.#machine.take(); effects !== NOTHING; effects = this.#machine.take()) {
      this.records.push(...effects.writes);
      this.#written += effects.writes.length;
      messages.push(...effects.messages);
      outputs.push(...effects.outputs);
      for (const { output } of effects.outputs) {
        if (output.type !== 'apply') continue;
        const command = { type: 'applied', index: output.entries.at(-1)!.index } as const;
        this.#machine.step({ type: 'command', command }, this.#now);
      }
    }
    this.messages = messages;
    this.outputs = outputs;
    return this;
  }
}

/** Returns a member that leads in the very first ballot. */
export function leaderOf(options: Partial<MultiPaxosOptions> = {}): Member {
  const ballot = { round: 1, proposer: 'a' };
  const member = new Member(bootstrapRecords(), options).campaign().flush();
  return member.receive('b', { type: 'promised', ballot, from: 1, votes: [], next: null }).flush();
}

/** The member's outputs of the given type from the last step. */
export function outputsOfType<Type extends MultiPaxosOutput['type']>(
  { outputs }: Member,
  type: Type,
): (MultiPaxosOutput & { readonly type: Type })[] {
  return outputs.map(({ output }) => output).filter((output) => output.type === type) as never;
}
