import type { Effects, Input, Machine, NodeId } from '../../../src/entries/core.js';
import { always, sometimes, type MachineModel, type NetworkModel } from '../../../src/entries/testing.js';
import type { AnyCommitProtocol, CommitCommand, CommitOutput } from '../../../src/entries/transaction/commit.js';

/** What a resource made of the one transaction. It begins with work that is not prepared. */
export type Work = 'open' | 'read' | 'prepared' | 'committed' | 'aborted';

/** What a {@link commitMachines} model allows. */
export interface CommitModelOptions {
  /** The first one coordinates. @defaultValue two participants, of which one coordinates */
  readonly nodes?: readonly NodeId[];
  readonly participants?: readonly NodeId[];
  /** How often the transaction is to be committed, by the same name. @defaultValue 1 */
  readonly attempts?: number;
  /** How often a resource may lose the work that it has not prepared. @defaultValue 0 */
  readonly losses?: number;
  /** Those whose resource has only read. @defaultValue none */
  readonly readers?: readonly NodeId[];
  /** @defaultValue 0 */
  readonly crashes?: number;
  /** @defaultValue `'atOnce'` */
  readonly storage?: 'atOnce' | 'later';
  /** @defaultValue every message may come again at any time */
  readonly network?: NetworkModel;
  readonly mayFire?: (id: NodeId) => boolean;
}

type Command =
  | CommitCommand
  /** The resource carries out what the machine put out. */
  | { readonly type: 'resource'; readonly output: CommitOutput }
  | { readonly type: 'lose' };

/** A record of the protocol, or one that the resource wrote. */
type Write = { readonly type: 'resource'; readonly work: Work } | { readonly type: 'other' };

/** What the model adds to the state of a machine. */
interface State {
  readonly id: NodeId;
  writeCount: number;
  work: Work;
  /** Whether the machine was told since its start what its resource has prepared. */
  isStarted: boolean;
}

/** What the caller was told. */
type Answers = readonly string[];

export type CommitMachinesModel = MachineModel<unknown, Command, CommitOutput, Write, State, Answers>;

const T = 't';

/** The real machine of a commit protocol on each node, with a resource that remembers what it did, and one transaction. */
export function commitMachines(protocol: AnyCommitProtocol, options: CommitModelOptions = {}): CommitMachinesModel {
  const { nodes = ['n1', 'n2'], participants = nodes, attempts = 1, losses = 0, readers = [] } = options;
  const { crashes = 0, storage = 'atOnce', network = { duplicating: true }, mayFire = () => true } = options;
  return {
    nodes,
    initialState: (id) => {
      const work = readers.includes(id) ? 'read' : 'open';
      return Object.assign(
        protocol.initialState(id) as { id: NodeId },
        { writeCount: 0, work, isStarted: false } as const,
      );
    },
    create: (id, state) => new WithResource(protocol.create(id, state) as Inner),
    replay: (state, write) => {
      if (write.type === 'resource') state.work = (write as { work: Work }).work;
      else protocol.replay(state, write);
    },
    renumber: (state, by) => {
      state.writeCount -= by;
    },
    network,
    crashes,
    storage,
    mayFire,
    maxCommands: attempts + losses,
    commands: (id, { work }, given) => [
      ...(id === nodes[0] && given < attempts
        ? [{ type: 'commit', transaction: T, attempt: given + 1, participants } as const]
        : []),
      ...(work === 'open' && losses > 0 ? [{ type: 'lose' } as const] : []),
    ],
    answer: (_, output) => (output.type === 'prepare' || output.type === 'end' ? [{ type: 'resource', output }] : []),
    history: {
      initial: [],
      output: (answers, _, output) => {
        if (output.type !== 'decided' || answers.includes(output.decision)) return answers;
        return [...answers, output.decision].sort();
      },
    },
    properties: [
      always('all participants end alike', ({ nodes: all }) => {
        const works = participants.map((id) => all[id]!.state.work);
        return !(works.includes('committed') && works.includes('aborted'));
      }),
      always('what was answered is what happens', ({ nodes: all, history }) => {
        const works = participants.map((id) => all[id]!.state.work);
        if (history.includes('committed') && works.includes('aborted')) return false;
        // Who asks again after an abort may have it committed, if the participants had not heard of the abort.
        return !(history.includes('aborted') && works.includes('committed')) || attempts > participants.length;
      }),
      sometimes('all commit', ({ nodes: all }) =>
        participants.every((id) => ['committed', 'read'].includes(all[id]!.state.work)),
      ),
    ],
  };
}

type Inner = Machine<unknown, CommitCommand, CommitOutput, Write, State> & { write(record: Write): void };

/** A machine with a resource at hand, whose state and records stand among those of the machine. */
class WithResource implements Machine<unknown, Command, CommitOutput, Write, State> {
  readonly #inner: Inner;

  constructor(inner: Inner) {
    this.#inner = inner;
  }

  get wakeAt(): number {
    return this.#inner.wakeAt;
  }

  state(): State {
    return this.#inner.state();
  }

  take(): Effects<unknown, CommitOutput, Write> {
    return this.#inner.take();
  }

  step(input: Input<unknown, Command>, now: number): void {
    const state = this.state();
    if (!state.isStarted && state.work === 'prepared') {
      this.#inner.step({ type: 'command', command: { type: 'found', transaction: T } }, now);
    }
    state.isStarted = true;
    if (input.type !== 'command') return this.#inner.step(input, now);
    const { command } = input;
    if (command.type === 'lose') this.#become('aborted');
    else if (command.type !== 'resource') this.#inner.step({ type: 'command', command }, now);
    else
      for (const answer of this.#answers(command.output)) this.#inner.step({ type: 'command', command: answer }, now);
  }

  #answers(output: CommitOutput): CommitCommand[] {
    const { work } = this.state();
    if (output.type === 'prepare') {
      if (work === 'open') this.#become('prepared');
      const vote = work === 'open' || work === 'prepared' ? 'yes' : work === 'read' ? 'read-only' : 'no';
      return [{ type: 'voted', transaction: T, vote }];
    }
    if (output.type !== 'end') return [];
    if (work === 'open' || work === 'prepared') this.#become(output.decision);
    return [{ type: 'ended', transaction: T, heuristic: null }];
  }

  #become(work: Work): void {
    this.state().work = work;
    this.#inner.write({ type: 'resource', work });
  }
}
