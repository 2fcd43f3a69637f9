import { seedRandom, streamOf, type RandomState } from '../../../base/core/random.js';
import type { Identities } from '../../consensus/admission.js';
import { accept, promise, type Acceptor } from './acceptor.js';
import type { Acceptances } from './learner.js';
import type { PaxosMessage, PaxosRecord } from './messages.js';
import type { PaxosOptions } from './options.js';
import type { Attempt } from './proposer.js';

/** The state of a {@link PaxosMachine}: plain data. @group Machine */
export interface PaxosState extends Identities {
  acceptor: Acceptor;
  /** The proposer's last attempt. */
  attempt: Attempt | null;
  /** How many attempts there were in this run: the more, the longer the next one waits. */
  attempts: number;
  /** The value that this node was asked to have chosen; `null` when it was not asked. */
  wanted: Uint8Array | null;
  /** What the learner knows of the proposals of this node. */
  acceptances: Acceptances;
  /** What is chosen, as far as this node knows. */
  chosen: Uint8Array | null;
  /** How many writes there were in this run, and how many of them are durable. */
  writeCount: number;
  storedCount: number;
  /** Messages of this node to itself, each with the write that it waits for. */
  toSelf: { readonly message: PaxosMessage; readonly after: number }[];
  /** All deadlines by name; `Infinity` for one that is not armed. */
  timers: { attempt: number; inquiry: number };
  /** Draws the back-off. */
  random: RandomState;
}

/**
 * The state of a node whose journal is blank. It takes part once its journal has an identity: replay that record.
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
    random: seedRandom(seed, streamOf(id)), // else two that outbid each other would go on for ever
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
