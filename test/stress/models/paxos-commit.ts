import { always, sometimes, type Model } from '../../../src/entries/testing.ts';
import { majorities } from './paxos.ts';

/**
 * A bug that can be planted in {@link paxosCommit}. `ignoreAccepted`: the leader proposes "aborted" though an acceptor
 * reports a value; `oneAcceptor`: the leader decides by what one acceptor has accepted.
 */
export type PaxosCommitBug = 'ignoreAccepted' | 'oneAcceptor';

/** Options for {@link paxosCommit}. */
export interface PaxosCommitOptions {
  readonly managers: number;
  readonly acceptors: number;
  /** The number of ballots, which are numbered from 0. Ballot 0 of each instance belongs to its resource manager. */
  readonly ballots: number;
  /** @defaultValue none */
  readonly bug?: PaxosCommitBug;
}

type ResourceManager = 'working' | 'prepared' | 'committed' | 'aborted';
type Value = 'none' | 'prepared' | 'aborted';

/** An acceptor in one instance. */
interface Acceptor {
  /** The highest ballot that it has taken part in. */
  readonly promised: number;
  /** The ballot of the last value that it accepted; -1 for none. */
  readonly ballot: number;
  readonly value: Value;
}

/** The Paxos instance that chooses one resource manager's vote. Sent messages are never removed. */
interface Instance {
  readonly acceptors: readonly Acceptor[];
  /** A bitmask of the ballots that a leader has begun ("1a"). */
  readonly begun: number;
  /** By ballot and acceptor: the acceptor's state when it promised that ballot ("1b"), or `null` if it has not. */
  readonly promises: readonly (readonly (Acceptor | null)[])[];
  /** For each ballot the value proposed in it ("2a"). */
  readonly proposed: readonly Value[];
  /** By ballot: a bitmask of the acceptors that accepted it ("2b"). */
  readonly accepted: readonly number[];
}

/** A state of {@link paxosCommit}. */
export interface PaxosCommitState {
  readonly managers: readonly ResourceManager[];
  readonly instances: readonly Instance[];
  /** Whether a leader has announced each outcome. */
  readonly committed: boolean;
  readonly aborted: boolean;
}

type AddTransition = Parameters<Model<PaxosCommitState>['next']>[1];
type AddInstanceTransition = (action: string, next: Instance) => void;
/** The transitions of one instance, which are independent of the other instances. */
type Steps = readonly (readonly [action: string, next: Instance])[];

/**
 * Module PaxosCommit of Gray and Lamport, "Consensus on Transaction Commit", 2006: any process may act as leader at any
 * time. Steps are counted as TLC counts them: proposing is one step for each majority of promises, and deciding is one
 * for each way to pick a majority that has accepted in each instance.
 */
export function paxosCommit(options: PaxosCommitOptions): Model<PaxosCommitState> {
  const { managers, acceptors, ballots, bug } = options;
  const quorums = majorities(acceptors);
  const stepsOf = memoize((instance, to) => {
    for (let ballot = 1; ballot < ballots; ballot++) lead(instance, ballot, quorums, bug, to);
    for (let id = 0; id < acceptors; id++) {
      for (let ballot = 0; ballot < ballots; ballot++) accept(instance, id, ballot, to);
    }
  });
  const deciding = bug === 'oneAcceptor' ? Array.from({ length: acceptors }, (_, i) => 1 << i) : quorums;
  const instance: Instance = {
    acceptors: Array.from({ length: acceptors }, () => ({ promised: 0, ballot: -1, value: 'none' })),
    begun: 0,
    promises: Array.from({ length: ballots }, () => Array<null>(acceptors).fill(null)),
    proposed: Array<Value>(ballots).fill('none'),
    accepted: Array<number>(ballots).fill(0),
  };
  return {
    initial: [
      {
        managers: Array<ResourceManager>(managers).fill('working'),
        instances: Array<Instance>(managers).fill(instance),
        committed: false,
        aborted: false,
      },
    ],
    next(state, to) {
      state.instances.forEach((each, i) => {
        stepManager(state, i, to);
        for (const [action, next] of stepsOf(each)) {
          to(`instance ${i + 1}: ${action}`, { ...state, instances: state.instances.with(i, next) });
        }
      });
      decide(state, deciding, to);
    },
    properties: [
      always(
        'all decide alike',
        (state) => !(state.managers.includes('aborted') && state.managers.includes('committed')),
      ),
      sometimes('all commit', (state) => state.managers.every((manager) => manager === 'committed')),
      sometimes('all abort', (state) => state.managers.every((manager) => manager === 'aborted')),
    ],
  };
}

/** Memoizes each instance's transitions: a few distinct instances combine into many states. */
function memoize(next: (instance: Instance, to: AddInstanceTransition) => void): (instance: Instance) => Steps {
  const instances = new Map<string, Instance>();
  const cache = new Map<Instance, Steps>();
  const intern = (instance: Instance): Instance => {
    const key = JSON.stringify(instance);
    if (!instances.has(key)) instances.set(key, instance);
    return instances.get(key)!;
  };
  return (instance) => {
    const steps = cache.get(instance);
    if (steps !== undefined) return steps;
    const found: [string, Instance][] = [];
    next(instance, (action, to) => found.push([action, intern(to)]));
    cache.set(instance, found);
    return found;
  };
}

/** A resource manager's steps: it votes by proposing in ballot 0, and applies the leader's decision. */
function stepManager(state: PaxosCommitState, i: number, to: AddTransition): void {
  const { managers, instances, committed, aborted } = state;
  if (managers[i] === 'working') {
    for (const value of ['prepared', 'aborted'] as const) {
      const proposed = instances[i]!.proposed.with(0, value);
      const voted = instances.with(i, { ...instances[i]!, proposed });
      to(`${i + 1} votes ${value}`, { ...state, managers: managers.with(i, value), instances: voted });
    }
  }
  if (committed) to(`${i + 1} commits`, { ...state, managers: managers.with(i, 'committed') });
  if (aborted) to(`${i + 1} aborts`, { ...state, managers: managers.with(i, 'aborted') });
}

/** Phases 1a and 2a: a leader asks for promises, and proposes what they allow. */
function lead(
  instance: Instance,
  ballot: number,
  quorums: readonly number[],
  bug: PaxosCommitBug | undefined,
  to: AddInstanceTransition,
): void {
  to(`begin ballot ${ballot}`, { ...instance, begun: instance.begun | (1 << ballot) });
  if (instance.proposed[ballot] !== 'none') return;
  for (const quorum of quorums) {
    const promises = instance.promises[ballot]!.filter((_, id) => ((quorum >> id) & 1) !== 0);
    if (promises.includes(null)) continue;
    const highest = promises.reduce((a, b) => (b!.ballot > a!.ballot ? b : a))!;
    const value = highest.value === 'none' || bug === 'ignoreAccepted' ? 'aborted' : highest.value;
    to(`propose ${value} in ballot ${ballot}`, { ...instance, proposed: instance.proposed.with(ballot, value) });
  }
}

/** Phases 1b and 2b. */
function accept(instance: Instance, id: number, ballot: number, to: AddInstanceTransition): void {
  const { acceptors, begun, promises, proposed, accepted } = instance;
  const acceptor = acceptors[id]!;
  if (((begun >> ballot) & 1) !== 0 && ballot > acceptor.promised) {
    to(`acceptor ${id + 1} promises ballot ${ballot}`, {
      ...instance,
      acceptors: acceptors.with(id, { ...acceptor, promised: ballot }),
      promises: promises.with(ballot, promises[ballot]!.with(id, { ...acceptor, promised: ballot })),
    });
  }
  const value = proposed[ballot]!;
  if (value === 'none' || ballot < acceptor.promised) return;
  to(`acceptor ${id + 1} accepts ${value} in ballot ${ballot}`, {
    ...instance,
    acceptors: acceptors.with(id, { promised: ballot, ballot, value }),
    accepted: accepted.with(ballot, accepted[ballot]! | (1 << id)),
  });
}

/**
 * A leader announces the outcome: commit when every instance has chosen "prepared", abort when one has chosen
 * "aborted".
 */
function decide(state: PaxosCommitState, deciding: readonly number[], to: AddTransition): void {
  const ways = (value: Value): readonly number[] =>
    state.instances.map(({ proposed, accepted }) => {
      const here = accepted.filter((_, ballot) => proposed[ballot] === value);
      return here.reduce((sum, bits) => sum + deciding.filter((quorum) => (bits & quorum) === quorum).length, 0);
    });
  const toCommit = ways('prepared').reduce((product, count) => product * count, 1);
  const toAbort = ways('aborted').reduce((sum, count) => sum + count, 0);
  for (let i = 0; i < toCommit; i++) to('a leader decides to commit', { ...state, committed: true });
  for (let i = 0; i < toAbort; i++) to('a leader decides to abort', { ...state, aborted: true });
}
