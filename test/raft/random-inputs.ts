import { expect } from 'vitest';
import { NOTHING, type Effects, type Input, type Machine } from '../../src/entries/core.ts';
import type { RaftCommand, RaftMessage, RaftOptions, RaftRecord, RaftState } from '../../src/entries/raft.ts';
import type { LeaderLogOutput } from '../../src/raft/leader-log/commands.ts';
import type { LeaderLogMessage } from '../../src/raft/leader-log/messages.ts';
import type { LeaderLogState } from '../../src/raft/leader-log/state.ts';
import { configurationOf, entry } from './script.ts';

type AnyInput<Own> = Input<Own | LeaderLogMessage, RaftCommand>;
type AnyMachine<Own, State> = Machine<Own | LeaderLogMessage, RaftCommand, LeaderLogOutput, RaftRecord, State>;
type StepEffects = Effects<unknown, LeaderLogOutput, RaftRecord>;

/** The checks to run at each step. */
interface Checks<Own, State> {
  /** Creates a machine from a copy of the state. It must behave identically to the original. */
  readonly copy: (state: State) => AnyMachine<Own, State>;
  readonly look: (state: State) => void;
}

/** Generates plausible next election messages for a protocol. `below(n)` returns a random integer less than n. */
export type ElectionMessages<Own, State> = (state: State, term: number, below: (count: number) => number) => Own[];

/** Small limits, so that a short run reaches all of them. */
export const SMALL_LIMITS: RaftOptions = {
  id: 'a',
  electionTimeoutMs: 100,
  heartbeatIntervalMs: 10,
  maxAppendBytes: 130,
  maxApplyBytes: 130,
  maxInflightAppends: 3,
  maxPendingReads: 3,
  maxUncommittedBytes: 500,
  logMemoryBytes: 300,
  snapshotChunkBytes: 2,
};

/** Generates Raft's election messages. */
export function raftElectionMessages(
  { currentTerm, log }: RaftState,
  term: number,
  below: (count: number) => number,
): RaftMessage[] {
  const last = { lastLogIndex: log.lastIndex, lastLogTerm: below(term + 1) };
  return [
    { type: 'preVote', term: term + 1, ...last },
    { type: 'requestVote', term, ...last, transfer: false },
    { type: 'preVoteReply', term, campaignTerm: currentTerm + 1, granted: true },
    { type: 'preVoteReply', term, campaignTerm: currentTerm + 1, granted: true },
    { type: 'requestVoteReply', term, voteGranted: true },
    { type: 'requestVoteReply', term, voteGranted: true },
  ];
}

/** The outputs that a host answers. */
const HOST_REQUESTS: ReadonlySet<string> = new Set([
  'apply',
  'readLog',
  'checkpoint',
  'readSnapshot',
  'receiveSnapshot',
]);

/**
 * Generates inputs that a network and a host might give this machine, timely or late, with arbitrary numbers. The
 * inputs do not follow the protocol, so no cluster invariant is checked.
 */
export class RandomInputs<Own, State extends LeaderLogState> {
  readonly #random: () => number;
  readonly #state: () => State;
  readonly #elections: ElectionMessages<Own, State>;
  #written = 0;
  /** The machine's requests that the host has not answered yet. */
  readonly #pendingRequests: LeaderLogOutput[] = [];

  /** @param state - the machine's state now */
  constructor(random: () => number, state: () => State, elections: ElectionMessages<Own, State>) {
    this.#elections = elections;
    this.#random = random;
    this.#state = state;
  }

  /** Feeds 250 inputs to the machine and returns its effects. */
  drive(machine: AnyMachine<Own, State>, checks?: Checks<Own, State>): StepEffects[][] {
    const done: StepEffects[][] = [];
    let now = 0;
    for (let step = 0; step < 250; step++) {
      now += this.#nextDelay();
      const input = this.next();
      const copy = checks?.copy(structuredClone(machine.state()));
      machine.step(input, now);
      const effects = takeAll(machine);
      if (copy !== undefined) {
        copy.step(structuredClone(input), now);
        expect(takeAll(copy)).toEqual(effects);
        expect(copy.state()).toEqual(machine.state());
        expect(copy.wakeAt).toBe(machine.wakeAt);
        checks!.look(machine.state());
      }
      this.record(effects);
      done.push(effects);
    }
    return done;
  }

  /** Records the writes and host requests in the latest effects. */
  record(effects: readonly StepEffects[]): void {
    for (const { writes, outputs } of effects) {
      this.#written += writes.length;
      for (const { output } of outputs) if (HOST_REQUESTS.has(output.type)) this.#pendingRequests.push(output);
    }
  }

  #below(count: number): number {
    return Math.floor(this.#random() * count);
  }

  #pick<T>(...choices: readonly T[]): T {
    return choices[this.#below(choices.length)]!;
  }

  /** A random delay, occasionally long. */
  #nextDelay(): number {
    return this.#random() < 0.1 ? this.#below(150) : this.#below(5);
  }

  next(): AnyInput<Own> {
    if (this.#random() < 0.3) return this.#message();
    if (this.#random() < 0.2) return { type: 'stored', upTo: this.#below(this.#written + 1) };
    if (this.#random() < 0.5 && this.#pendingRequests.length > 0) return { type: 'command', command: this.#answer() };
    return this.#pick<AnyInput<Own>>(
      { type: 'wake' },
      { type: 'stored', upTo: this.#written },
      { type: 'peer', id: this.#pick('b', 'c', 'x'), up: this.#random() < 0.5 },
      { type: 'command', command: { type: 'read', id: this.#below(100) } },
      { type: 'command', command: { type: 'propose', id: this.#below(100), payloads: [Uint8Array.of(1)] } },
      { type: 'command', command: { type: 'snapshot', index: this.#state().lastApplied } },
    );
  }

  #message(): AnyInput<Own> {
    const { currentTerm, log, round, peers } = this.#state();
    const term = Math.max(1, currentTerm + (this.#random() < 0.05 ? this.#pick(-1, 1) : 0));
    const index = this.#below(log.lastIndex + 2);
    const prevLogTerm = index === 0 ? 0 : (log.terms.findLast((start) => start.index <= index)?.term ?? 0);
    const own = this.#elections(this.#state(), term, (count) => this.#below(count));
    const entries = Array.from({ length: this.#below(3) }, (_, i) => entry(index + 1 + i, term));
    const answer = { type: 'appendEntriesReply', term, round: this.#below(round + 1) } as const;
    const sending = peers[0]?.snapshot?.index ?? 1;
    const message = this.#pick<Own | LeaderLogMessage>(
      ...own,
      { ...answer, success: true, matchIndex: index },
      { ...answer, success: true, matchIndex: log.lastIndex },
      {
        ...answer,
        success: false,
        prevLogIndex: index,
        conflictTerm: prevLogTerm,
        conflictIndex: this.#below(index + 1),
      },
      {
        type: 'appendEntries',
        term,
        prevLogIndex: index,
        prevLogTerm,
        entries,
        leaderCommit: index,
        round: this.#below(3),
      },
      { type: 'installSnapshotReply', term, lastIncludedIndex: sending, offset: 2, installed: this.#random() < 0.3 },
      this.#snapshotChunk(term),
    );
    return { type: 'message', from: this.#pick('b', 'b', 'c', 'x'), message };
  }

  #snapshotChunk(term: number): LeaderLogMessage {
    const { install, commitIndex } = this.#state();
    return {
      type: 'installSnapshot',
      term,
      lastIncludedIndex: install?.index ?? commitIndex + 1 + this.#below(3),
      lastIncludedTerm: term,
      configuration: configurationOf(['a', 'b', 'c']),
      offset: install?.offset ?? 0,
      data: Uint8Array.of(1),
      done: this.#random() < 0.5,
    };
  }

  #answer(): RaftCommand {
    const output = this.#pendingRequests.splice(this.#below(this.#pendingRequests.length), 1)[0]!;
    const { log, applying } = this.#state();
    switch (output.type) {
      case 'apply':
        return { type: 'applied', index: output.entries.at(-1)!.index };
      case 'readLog': {
        const term = log.terms.findLast((start) => start.index <= output.from)?.term ?? 1;
        return { type: 'logRead', reader: output.reader, entries: [entry(output.from, term)] };
      }
      case 'checkpoint':
        return { type: 'compacted', index: output.index, firstIndex: Math.max(log.firstIndex, output.index - 1) };
      case 'readSnapshot': {
        const data = this.#pick(null, Uint8Array.of(1, 2));
        return { type: 'snapshotRead', to: output.to, index: output.index, offset: output.offset, data, done: false };
      }
      case 'receiveSnapshot':
        if (output.done) return { type: this.#pick('installed', 'installFailed'), index: output.index };
        return { type: 'snapshotReceived', index: output.index, offset: output.offset + output.data.length };
      default:
        return { type: 'applied', index: applying };
    }
  }
}

/** Drains the machine's effects, checking that only NOTHING is empty. */
function takeAll(machine: { take(): StepEffects }): StepEffects[] {
  const all: StepEffects[] = [];
  for (let effects = machine.take(); effects !== NOTHING; effects = machine.take()) {
    expect(effects.writes.length + effects.messages.length + effects.outputs.length).toBeGreaterThan(0);
    all.push(effects);
  }
  return all;
}
