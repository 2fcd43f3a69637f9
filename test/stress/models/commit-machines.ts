import type { Effects, Input, Machine, NodeId } from '../../../src/entries/core.ts';
import { always, sometimes, type MachineModel, type NetworkModel } from '../../../src/entries/testing.ts';
import type { AnyCommitProtocol, CommitCommand, CommitOutput } from '../../../src/entries/transaction/commit.ts';

/** The state of the transaction's work at a resource. It starts unprepared. */
export type Work = 'open' | 'read' | 'prepared' | 'committed' | 'aborted';

/** Options for {@link commitMachines}. */
export interface CommitModelOptions {
  /** The first node is the coordinator. @defaultValue two participants, of which one coordinates */
  readonly nodes?: readonly NodeId[];
  readonly participants?: readonly NodeId[];
  /** The number of commit attempts with the same transaction id. @defaultValue 1 */
  readonly attempts?: number;
  /** How many times a resource may lose unprepared work. @defaultValue 0 */
  readonly losses?: number;
  /** The read-only participants. @defaultValue none */
  readonly readers?: readonly NodeId[];
  /** @defaultValue 0 */
  readonly crashes?: number;
  /** @defaultValue `'atOnce'` */
  readonly storage?: 'atOnce' | 'later';
  /** @defaultValue any message may be duplicated at any time */
  readonly network?: NetworkModel;
  readonly mayFire?: (id: NodeId) => boolean;
}

type Command =
  | CommitCommand
  /** The resource executes an output of the machine. */
  | { readonly type: 'resource'; readonly output: CommitOutput }
  | { readonly type: 'lose' };

/** A record written by the resource or by the protocol. */
type Write = { readonly type: 'resource'; readonly work: Work } | { readonly type: 'other' };

/** The fields that the model adds to a machine's state. */
interface State {
  readonly id: NodeId;
  writeCount: number;
  work: Work;
  /** Whether the resource has reported its prepared work to the machine since the last restart. */
  isStarted: boolean;
}

/** The decisions reported to the caller. */
type Decisions = readonly string[];

export type CommitMachinesModel = MachineModel<unknown, Command, CommitOutput, Write, State, Decisions>;

const TRANSACTION = 't';

/** Models one transaction, with the production commit machine and a durable resource on each node. */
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
    commands: (id, { work }, commandCount) => [
      ...(id === nodes[0] && commandCount < attempts
        ? [{ type: 'commit', transaction: TRANSACTION, attempt: commandCount + 1, participants } as const]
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
        // A retry after an abort may commit if the participants never learned of the abort.
        return !(history.includes('aborted') && works.includes('committed')) || attempts > participants.length;
      }),
      sometimes('all commit', ({ nodes: all }) =>
        participants.every((id) => ['committed', 'read'].includes(all[id]!.state.work)),
      ),
    ],
  };
}

type Inner = Machine<unknown, CommitCommand, CommitOutput, Write, State> & { write(record: Write): void };

/** Wraps a machine with a resource, whose state and records are stored with the machine's own. */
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
      this.#inner.step({ type: 'command', command: { type: 'found', transaction: TRANSACTION } }, now);
    }
    state.isStarted = true;
    if (input.type !== 'command') return this.#inner.step(input, now);
    const { command } = input;
    if (command.type === 'lose') this.#setWork('aborted');
    else if (command.type !== 'resource') this.#inner.step({ type: 'command', command }, now);
    else
      for (const answer of this.#answers(command.output)) this.#inner.step({ type: 'command', command: answer }, now);
  }

  #answers(output: CommitOutput): CommitCommand[] {
    const { work } = this.state();
    if (output.type === 'prepare') {
      if (work === 'open') this.#setWork('prepared');
      const vote = work === 'open' || work === 'prepared' ? 'yes' : work === 'read' ? 'read-only' : 'no';
      return [{ type: 'voted', transaction: TRANSACTION, vote }];
    }
    if (output.type !== 'end') return [];
    if (work === 'open' || work === 'prepared') this.#setWork(output.decision);
    return [{ type: 'ended', transaction: TRANSACTION, heuristic: null }];
  }

  #setWork(work: Work): void {
    this.state().work = work;
    this.#inner.write({ type: 'resource', work });
  }
}
