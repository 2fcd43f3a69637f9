import { NOTHING, seedRandom, type Input, type Machine, type NodeId } from '../../../src/entries/core.ts';
import { parseGpid } from '../../../src/entries/id.ts';
import {
  create,
  initialState,
  type Member,
  type MembershipMachine,
  type MembershipMachineOptions,
  type MembershipMessage,
  type MembershipOutput,
  type MembershipState,
} from '../../../src/entries/membership.ts';
import type { Envelope, MachineModel, MachinesState } from '../../../src/entries/testing.ts';

/**
 * A scripted event. `restarts`: a new process with empty state takes the name and joins. `restarts earlier`: the same,
 * with its clock set back. `leaves`: the member leaves and its process later exits, unless it `returns`.
 */
export type ScriptedEvent = 'restarts' | 'restarts earlier' | 'leaves' | 'returns';

/** The bounds of a model. Within them, any message may be lost or reordered, and any timer may fire at any time. */
export interface Bounds {
  /** The running members, which all know each other from the start. */
  readonly living: readonly NodeId[];
  /** Members whose crash is not yet detected. The last living member is still gossiping that they joined. */
  readonly dead?: readonly NodeId[];
  /**
   * How many probes of each member may end in a suspicion; an indirect ping counts as one. Unlisted members only reply,
   * relay and gossip.
   */
  readonly probes: Readonly<Record<NodeId, number>>;
  /** Events that happen to members in this order, each at any time. @defaultValue nothing */
  readonly script?: readonly (readonly [NodeId, ScriptedEvent])[];
  /** Whether members have addresses, which a restarted process reuses. @defaultValue `false` */
  readonly hasAddresses?: boolean;
  /** Whether indirect probes are used. @defaultValue `true` */
  readonly hasHelpers?: boolean;
  /** How many messages may be in flight. @defaultValue any number */
  readonly maxInFlight?: number;
}

/** Returns bounds in which two of three members each suspect a random peer. */
export function twoSuspicions(maxInFlight: number): Bounds {
  return { living: ['a', 'b', 'c'], probes: { a: 1, b: 1 }, hasHelpers: false, maxInFlight };
}

/** The model state. Its history records whether a dead member was ever reported as alive again. */
type State = MachinesState<MembershipMessage, MembershipState, boolean>;

/** How long a group may take to converge on a lossless network. */
const CONVERGENCE_MS = 60_000;

/** The start time of each member's first process. */
const START_US = 100;

function optionsOf(name: NodeId, startTimeUs = START_US): MembershipMachineOptions {
  const gpid = { ip: '10.0.0.1', port: name.charCodeAt(0), startTimeUs, pid: startTimeUs };
  const once = { indirectProbes: 1, gossipFanout: 1, retransmitMultiplier: 1 }; // each update goes to only one peer
  return { name, gpid, seed: 1, ...once, syncIntervalMs: 2000, healIntervalMs: 2000 };
}

/** A machine that represents the successive processes with one member name. */
class RestartableMachine implements Machine<
  MembershipMessage,
  ScriptedEvent,
  MembershipOutput,
  never,
  MembershipState
> {
  readonly #seeds: readonly NodeId[];
  #machine: MembershipMachine;

  constructor(state: MembershipState, seeds: readonly NodeId[]) {
    this.#seeds = seeds;
    this.#machine = create(optionsOf(state.self.name), state);
  }

  get wakeAt(): number {
    return this.#machine.wakeAt;
  }

  step(input: Input<MembershipMessage, ScriptedEvent>, now: number): void {
    if (input.type !== 'command') return this.#machine.step(input, now);
    if (input.command === 'leaves') return this.#machine.step({ type: 'command', command: { type: 'leave' } }, now);
    if (input.command !== 'returns') {
      const { self, random } = this.#machine.state();
      const startUs = parseGpid(self.run).startTimeUs + (input.command === 'restarts' ? 10 : -10);
      const options = { ...optionsOf(self.name, startUs), address: self.address };
      this.#machine = create(options, { ...initialState(options), random });
    }
    this.#machine.step({ type: 'command', command: { type: 'join', seeds: this.#seeds } }, now);
  }

  take(): ReturnType<MembershipMachine['take']> {
    return this.#machine.take();
  }

  state(): MembershipState {
    return this.#machine.state();
  }
}

/** Resumes a machine from an explored state. Explored timers have no deadlines, so this assigns them. */
function resume(name: NodeId, state: MembershipState, index: number): MembershipMachine {
  const timers = Object.entries(state.timers).map(
    ([timer, at]) => [timer, at === Infinity ? at : 100 + index] as const,
  );
  const heal = { heal: 1500 + index };
  const periodic = {
    member: { probe: 500 + index, sync: 1000 + index, ...heal },
    displaced: heal,
    leaving: {},
    left: {},
  }[state.standing];
  const random = seedRandom(index);
  return create(optionsOf(name), { ...state, random, timers: { ...Object.fromEntries(timers), ...periodic } });
}

/** Runs the group on a lossless network. Returns whether all views become accurate and all gossip queues drain. */
function converges(nodes: State['nodes']): boolean {
  const machines = new Map(Object.entries(nodes).map(([id, { state }], index) => [id, resume(id, state, index)]));
  const isAccurate = ({ name, run, state, incarnation }: Member): boolean => {
    const self = machines.get(name)?.self;
    if (self === undefined) return state === 'failed' || (state === 'left' && name in nodes);
    return state === 'alive' && run === self.run && incarnation === self.incarnation;
  };
  const hasConverged = (machine: MembershipMachine): boolean =>
    machine.standing === 'member' &&
    machine.size === machines.size &&
    (machine.waiting.updates === 0 || machine.size === 1) && // a lone member has no peer to gossip to
    [...machine.members()].every(isAccurate);
  for (;;) {
    for (const [name, { standing }] of machines) if (standing === 'left') machines.delete(name);
    const all = [...machines.values()];
    if (all.every(hasConverged)) return true;
    const next = all.reduce((a, b) => (b.wakeAt < a.wakeAt ? b : a));
    if (next.wakeAt > CONVERGENCE_MS || !wake(machines, next)) return false;
  }
}

/** Wakes a machine and delivers all resulting messages. Returns whether the exchange terminates. */
function wake(machines: ReadonlyMap<NodeId, MembershipMachine>, woken: MembershipMachine): boolean {
  const now = woken.wakeAt;
  const envelopes: Envelope<MembershipMessage>[] = [];
  const step = (machine: MembershipMachine | undefined, input: Input<MembershipMessage, never>): void => {
    machine?.step(input, now);
    for (const { to, message } of (machine?.take() ?? NOTHING).messages)
      envelopes.push({ from: machine!.self.name, to, message });
  };
  step(woken, { type: 'wake' });
  for (const { from, to, message } of envelopes) {
    if (envelopes.length > 100) return false;
    step(machines.get(to), { type: 'message', from, message });
  }
  return true;
}

/** Clears counters and fields that only affect timing, since the explorer tries all timer orders anyway. */
function normalize(state: MembershipState, probes: number, hasHelpers: boolean): void {
  const { sequence, probe, relayed } = state.probing;
  const isLast = sequence > probes; // the ping after the last suspicion only carries updates, and never fails
  Object.assign(state, {
    counters: { ...state.counters, accused: 0, refuted: 0 },
    probing: { sequence, slowness: 0, probe: isLast ? null : probe, relayed },
    timers: { ...state.timers, ...((isLast || !hasHelpers) && { help: Infinity }) },
  } satisfies Partial<MembershipState>);
  if (probes > 0 && !isLast) return;
  // Member order only decides the next probe target. All other choices are random draws, so sorting is safe.
  const members = state.members.toSorted((a, b) => (a.update.member.name < b.update.member.name ? -1 : 1));
  Object.assign(state, { members, cursor: 0 } satisfies Partial<MembershipState>);
}

/** Whether a member reports a process as living that it knew to be gone. */
function isResurrection({ dead = [], script = [] }: Bounds, id: NodeId, output: MembershipOutput): boolean {
  if (output.type === 'recovered') return dead.includes(output.member.name);
  if (output.type !== 'joined' && output.type !== 'restarted') return false;
  const eventsOf = (name: NodeId): ScriptedEvent[] => script.filter(([to]) => to === name).map(([, event]) => event);
  const { name, run } = output.member;
  if (parseGpid(run).startTimeUs !== START_US || eventsOf(id).length > 0) return false;
  return output.type === 'restarted' || !eventsOf(name).includes('returns');
}

/** A model of real machines that raise true and false suspicions while members restart and leave. */
export function membershipModel(
  bounds: Bounds,
): MachineModel<MembershipMessage, ScriptedEvent, MembershipOutput, never, MembershipState, boolean> {
  const { living, dead = [], probes, script = [], hasAddresses, hasHelpers = true, maxInFlight = Infinity } = bounds;
  const first = (name: NodeId): MembershipState =>
    initialState({ ...optionsOf(name), address: hasAddresses ? name : null });
  // Every event except a plain restart increments the incarnation.
  const announcements = script.filter(([, event]) => event !== 'restarts').length;
  const others = living.length + dead.length - 1;
  const suspicions = Object.values(probes).reduce((sum, count) => sum + count, 0);
  const views = ({ nodes }: State): Member[] =>
    Object.values(nodes).flatMap(({ state }) => state.members.map(({ update }) => update.member));
  const incarnations = ({ nodes }: State): number =>
    Object.values(nodes).reduce((sum, { state }) => sum + state.self.incarnation, 0);
  return {
    nodes: living,
    initialState(id) {
      const state = first(id);
      const members = [...living, ...dead]
        .filter((name) => name !== id)
        .map((name) => ({ member: first(name).self, accuser: null }))
        .map((update) => ({ update, suspicion: null, goneAt: Infinity }));
      const updates = members
        .filter(({ update }) => id === living.at(-1) && dead.includes(update.member.name))
        .map(({ update }) => ({ key: update.member.name, value: update, bytes: 100, sent: 0 }));
      const timers = { ...state.timers, probe: id in probes ? 1 : Infinity, gossip: updates.length > 0 ? 1 : Infinity };
      return { ...state, members, updates, timers };
    },
    create: (id, state) => new RestartableMachine(state, living.filter((name) => name !== id).slice(0, 1)),
    maxCommands: script.length,
    commands: (id, _, commandCount) => (script[commandCount]?.[0] === id ? [script[commandCount][1]] : []),
    network: { lossy: true, maxInFlight },
    draws: Array.from({ length: others }, (_, i) => (i + 0.5) / others),
    // Periodic syncs are left to `converges`.
    mayFire: (id, timer, state) =>
      timer === 'probe' ? state.probing.sequence <= probes[id]! : timer !== 'sync' && timer !== 'heal',
    normalize: (state) => normalize(state, probes[state.self.name] ?? 0, hasHelpers),
    history: {
      initial: false,
      output: (wasResurrected, id, output) => wasResurrected || isResurrection(bounds, id, output),
    },
    always: {
      // Any message may be lost, so the states with no messages in flight cover all possible member views.
      'no live member stays dead, and no dead one stays alive': ({ messages, nodes }) =>
        messages.length > 0 || converges(nodes),
      'no dead member comes back': ({ history }) => !history,
      'incarnations do not fight': (state) => incarnations(state) <= suspicions + announcements,
    },
    sometimes: {
      'a live member is taken for dead': (state) =>
        views(state).some(({ name, state }) => state === 'failed' && living.includes(name)),
      'each suspicion is refuted': (state) => incarnations(state) >= suspicions,
      ...(script.length > 0 && {
        'all know what became of the member': (state: State) => {
          const { self } = state.nodes[script.at(-1)![0]]!.state;
          const known = views(state).filter(({ name }) => name === self.name);
          return (
            state.commands === script.length &&
            known.every(({ run, incarnation }) => run === self.run && incarnation === self.incarnation)
          );
        },
      }),
    },
  };
}
