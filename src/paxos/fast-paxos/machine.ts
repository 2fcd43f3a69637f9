import { fastPaxos } from '../../quorum/pairs.ts';
import { parseBallot } from '../ballot.ts';
import { PaxosMachine } from '../single-decree/machine.ts';
import type { PaxosMessage } from '../single-decree/messages.ts';
import { resolveOptions, type PaxosOptions } from '../single-decree/options.ts';
import { parseWith } from '../single-decree/parse.ts';
import type { PaxosState } from '../single-decree/state.ts';
import { acceptFast, fastValueToKeep } from './rules.ts';

/** Options of {@link createFastPaxos}. **Beta.** @group Machine */
export interface FastPaxosOptions extends Omit<PaxosOptions, 'quorums'> {
  /**
   * The size of a classic quorum. A larger classic quorum allows a smaller fast quorum. Must be the same on all nodes.
   *
   * @defaultValue a majority. With five members, a classic quorum is then three and a fast quorum is four
   */
  readonly classicQuorum?: number;
}

/**
 * **Beta**: no node runs this machine, so only simulations have tested it.
 *
 * Creates a Fast Paxos machine for one value (Lamport 2006). Proposers send their values directly to the acceptors in
 * round 0. A value that a fast quorum accepts in that round is chosen after two message delays instead of four. If
 * proposers collide, or no fast quorum answers, they fall back to plain Paxos, which keeps any value that may have been
 * chosen in round 0.
 *
 * Use it only if proposers seldom collide and a fast quorum (four of five) answers about as quickly as a majority. All
 * members must run it: it cannot be mixed with {@link createPaxos}.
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

/** Like {@link parsePaxosMessage}, for the messages of {@link createFastPaxos}. **Beta.** @group Machine */
export function parseFastPaxosMessage(value: unknown): PaxosMessage | undefined {
  return parseWith(value, (ballot) => (ballot === null ? null : parseBallot(ballot)));
}
