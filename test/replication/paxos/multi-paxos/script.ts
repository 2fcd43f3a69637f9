import { NOTHING, type Decision, type NodeId, type Outgoing } from '../../../../src/entries/core.js';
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
} from '../../../../src/entries/paxos/core.js';

const MEMBERS: readonly NodeId[] = ['a', 'b', 'c'];

/** What founds a cluster of three who know each other's journals. */
export function founding(admitted = true): MultiPaxosRecord[] {
  const voters = MEMBERS.map((id) => ({ id, address: null }));
  const own = { type: 'founding', membership: { voters, learners: [] }, identity: 'mine', admitted } as const;
  return admitted ? [own, { type: 'introduced' }] : [own];
}

/** One member by itself: told what happens, step by step. Its state machine applies at once, its disk when told. */
export class Member {
  readonly #machine: MultiPaxosMachine;
  /** What it was given to write, and what it began with. */
  readonly records: MultiPaxosRecord[];
  #written = 0;
  #now = 0;
  /** What came of the last step. */
  messages: readonly Outgoing<MultiPaxosMessage>[] = [];
  outputs: readonly Decision<MultiPaxosOutput>[] = [];

  constructor(records: readonly MultiPaxosRecord[] = founding(), options: Partial<MultiPaxosOptions> = {}) {
    const own = { id: 'a', ...options };
    const state = initialMultiPaxosState(own);
    for (const record of records) replayMultiPaxos(state, record);
    this.records = [...records];
    this.#machine = createMultiPaxos(own, state);
    this.#step({ type: 'wake' });
  }

  /** The machine's state. */
  get state(): ReturnType<MultiPaxosMachine['state']> {
    return this.#machine.state();
  }

  /** Time passes, and whatever is due happens. */
  at(ms: number): this {
    this.#now = ms;
    if (this.#machine.wakeAt <= ms) this.#step({ type: 'wake' });
    return this;
  }

  /** Waits until it wants to lead. */
  campaign(): this {
    return this.at(this.state.timers.election);
  }

  /** Messages that come in one turn. */
  hears(from: NodeId, ...messages: readonly MultiPaxosMessage[]): this {
    return this.#step(...messages.map((message) => ({ type: 'message', from, message }) as const));
  }

  does(command: MultiPaxosCommand): this {
    return this.#step({ type: 'command', command });
  }

  /** What it wrote is durable, up to a write; by default all. */
  stores(upTo = this.#written): this {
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

/** A member that leads in the first ballot of all. */
export function leaderOf(options: Partial<MultiPaxosOptions> = {}): Member {
  const ballot = { round: 1, proposer: 'a' };
  const member = new Member(founding(), options).campaign().stores();
  return member.hears('b', { type: 'promised', ballot, from: 1, votes: [], next: null }).stores();
}

/** What a member told its host in the last step, of one type. */
export function told<Type extends MultiPaxosOutput['type']>(
  { outputs }: Member,
  type: Type,
): (MultiPaxosOutput & { readonly type: Type })[] {
  return outputs.map(({ output }) => output).filter((output) => output.type === type) as never;
}
