import { seedRandom, streamOf, type RandomState } from '../../core/random.ts';
import type { Identities } from '../../host/consensus/admission.ts';
import { accept, promise, type Acceptor } from './acceptor.ts';
import type { Acceptances } from './learner.ts';
import type { PaxosMessage, PaxosRecord } from './messages.ts';
import type { PaxosOptions } from './options.ts';
import type { Attempt } from './proposer.ts';

/**
 * The state of a {@link PaxosMachine}: plain data. It inherits the other members' journal identities (`acquaintances`),
 * and their confirmations of this node's identity (`introductions`). @group Machine
 */
export interface PaxosState extends Identities {
  acceptor: Acceptor;
  /** The proposer's last attempt. */
  attempt: Attempt | null;
  /** The number of attempts since the node started. The backoff grows with this number. */
  attempts: number;
  /** The value that the host asked this node to propose; `null` for none. */
  wanted: Uint8Array | null;
  /** Which acceptors are known to have accepted this node's proposals, and in which ballots. */
  acceptances: Acceptances;
  /** The chosen value; `null` until this node has learned it. */
  chosen: Uint8Array | null;
  /** The number of writes since the node started. */
  writeCount: number;
  /** How many of the `writeCount` writes are durable. */
  storedCount: number;
  /** Messages of this node to itself, each with the write that it waits for. */
  toSelf: { readonly message: PaxosMessage; readonly after: number }[];
  /**
   * When to try a new ballot (`attempt`), and when to ask the others for the chosen value again (`inquiry`); `Infinity`
   * for a timer that is not set.
   */
  timers: { attempt: number; inquiry: number };
  /** The state of the random number generator for the backoff. */
  random: RandomState;
}

/**
 * The state of a node with an empty journal. The node takes part only after an `identity` record is replayed.
 *
 * @group Machine
 */
export function initialPaxosState({ id, seed = 0 }: Pick<PaxosOptions, 'id' | 'seed'>): PaxosState {
  return {
    acceptor: { promised: null, accepted: null },
    attempt: null,
    attempts: 0,
    wanted: null,
    acceptances: {},
    chosen: null,
    identity: null,
    admitted: false,
    introductions: {},
    acquaintances: {},
    writeCount: 0,
    storedCount: 0,
    toSelf: [],
    timers: { attempt: Infinity, inquiry: -Infinity },
    random: seedRandom(seed, streamOf(id)), // differs per node, or two proposers could duel forever
  };
}

/** Replays one journal record into the state, in place. @group Machine */
export function replayPaxos(state: PaxosState, record: PaxosRecord): void {
  switch (record.type) {
    case 'promised':
      state.acceptor = promise(state.acceptor, record.ballot) ?? state.acceptor;
      break;
    case 'accepted':
      state.acceptor = accept(state.acceptor, { ballot: record.ballot, value: record.value }) ?? state.acceptor;
      break;
    case 'chosen':
      state.chosen = record.value;
      break;
    case 'identity':
      state.identity = record.identity;
      state.admitted = record.admitted;
      break;
    case 'introduced':
      state.acquaintances[record.member] = record.identity;
  }
}
