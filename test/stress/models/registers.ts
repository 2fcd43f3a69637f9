import type { NodeId } from '../../../src/entries/core.ts';
import { always, sometimes, type MachineModel, type NetworkModel } from '../../../src/entries/testing.ts';
import * as paxosModule from '../../../src/entries/paxos/core.ts';
import type * as Paxos from '../../../src/entries/paxos/core.ts';

/** The module under test: the sources, or a copy with a bug planted in it. */
export type ExploredRegisters = Pick<typeof Paxos, 'RegisterMachine' | 'initialRegisterState' | 'replayRegister'>;

/** Options for {@link registers}. */
export interface RegistersModelOptions {
  /** How many changes there are: the two proposers take turns. @defaultValue 2 */
  readonly changes?: number;
  /** The total number of times that a proposer may retry after a refusal. @defaultValue 1 */
  readonly retries?: number;
  /** @defaultValue 0 */
  readonly crashes?: number;
  /** @defaultValue unordered, nothing lost or repeated, at most four messages in flight */
  readonly network?: NetworkModel;
  /** @defaultValue the sources */
  readonly module?: ExploredRegisters;
}

/** The result of each completed change, by id. */
type Results = Readonly<Record<number, number>>;

/** A model of the production `RegisterMachine`. */
export type RegistersModel = MachineModel<
  Paxos.RegisterMessage,
  Paxos.RegisterCommand,
  Paxos.RegisterOutput,
  Paxos.RegisterRecord,
  Paxos.RegisterState,
  Results
>;

const nodes: readonly NodeId[] = ['n1', 'n2', 'n3'];
const proposers: readonly NodeId[] = ['n1', 'n2'];
const KEY = 'k';

/** Models one register on three nodes. Two nodes alternately increment it, possibly concurrently. */
export function registers(options: RegistersModelOptions = {}): RegistersModel {
  const { changes = 2, retries = 1, crashes = 0, module = paxosModule } = options;
  const optionsOf = (id: NodeId): Paxos.RegisterOptions => {
    return { id, members: nodes, changes: { add: (sum: number | null, by: number) => (sum ?? 0) + by } };
  };
  return {
    nodes,
    initialState: (id) => {
      const state = module.initialRegisterState(optionsOf(id));
      module.replayRegister(state, { type: 'admitted' });
      return state;
    },
    create: (id, state) => new module.RegisterMachine(optionsOf(id), state),
    replay: module.replayRegister,
    network: options.network ?? { maxInFlight: 4 },
    crashes,
    mayFire: (_, timer, state) => timer.startsWith('retry') && (state.rounds[KEY]?.refusals ?? 0) <= retries,
    maxCommands: changes,
    commands: (id, _, commandCount) => {
      if (id !== proposers[commandCount % 2]) return [];
      return [{ type: 'change', id: commandCount + 1, key: KEY, name: 'add', argument: 1, once: null }];
    },
    normalize,
    renumber,
    history: {
      initial: {},
      output: (done, _, output) => (output.type === 'done' ? { ...done, [output.id]: output.value as number } : done),
    },
    properties: [
      always('no change is lost, and none is made twice', ({ history }) => {
        const sums = Object.values(history);
        return new Set(sums).size === sums.length && sums.every((sum) => sum <= changes);
      }),
      sometimes('all changes are done', ({ history }) => Object.keys(history).length === changes),
    ],
  };
}

/** Clears state that no rule reads in this model. */
function normalize(state: Paxos.RegisterState): void {
  state.unstored = []; // its limit is never reached here
  for (const round of Object.values(state.rounds)) round.isOld = false;
}

function renumber(state: Paxos.RegisterState, by: number): void {
  state.writeCount -= by;
  state.stored -= by;
  state.reservedWrite = Math.max(0, state.reservedWrite - by);
  state.ownAnswers = state.ownAnswers.map((answer) => ({ ...answer, after: Math.max(0, answer.after - by) }));
}
