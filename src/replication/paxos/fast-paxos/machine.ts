import { fastPaxos } from '../../../base/quorum/pairs.js';
import { parseBallot } from '../ballot.js';
import { PaxosMachine } from '../single-decree/machine.js';
import type { PaxosMessage } from '../single-decree/messages.js';
import { resolveOptions, type PaxosOptions } from '../single-decree/options.js';
import { parseWith } from '../single-decree/parse.js';
import type { PaxosState } from '../single-decree/state.js';
import { acceptFast, fastValueToKeep } from './rules.js';

/** Options of {@link createFastPaxos}. **Experimental.** @group Machine */
export interface FastPaxosOptions extends Omit<PaxosOptions, 'quorums'> {
  /**
   * How many members a classic quorum has; the larger it is, the smaller a fast one may be. The same on each node.
   * @defaultValue a majority: of five members three, and then four for a fast quorum
   */
  readonly classicQuorum?: number;
}

/**
 * **Experimental**: no node runs it, and it may change in any version.
 *
 * A machine of Fast Paxos for one value (Lamport 2006). Proposers send their values to the acceptors at once, as if a
 * coordinator had allowed any value in a round 0; a value that a fast quorum accepts there is chosen after two message
 * delays and not four. When proposers collide, or a fast quorum does not answer, they go on as coordinators of ballots of
 * plain Paxos, which keep what may have been chosen in round 0.
 *
 * Worth it only where proposers seldom meet and a fast quorum (four of five) answers about as quickly as a majority. All
 * members must run it: it does not mix with {@link createPaxos}.
 *
 * @param state - from {@link initialPaxosState}, brought up to date by {@link replayPaxos}
 * @throws InvalidOptionError naming the option, the value and what is allowed
 * @group Machine
 */
export function createFastPaxos(options: FastPaxosOptions, state: PaxosState): PaxosMachine {
  const { members } = options;
  const { classic, fast } = fastPaxos(members, options.classicQuorum);
  const resolved = { ...resolveOptions(options), quorums: { phase1: classic, phase2: classic } };
  return new PaxosMachine(resolved, state, {
    accept: acceptFast,
    valueToKeep: (promises) => fastValueToKeep(promises, members, fast),
    acceptors: (ballot) => (ballot === null ? fast : classic),
    hasFastRound: true,
  });
}

/** As {@link parsePaxosMessage}, for the messages of {@link createFastPaxos}. **Experimental.** @group Machine */
export function parseFastPaxosMessage(value: unknown): PaxosMessage | undefined {
  return parseWith(value, (ballot) => (ballot === null ? null : parseBallot(ballot)));
}
