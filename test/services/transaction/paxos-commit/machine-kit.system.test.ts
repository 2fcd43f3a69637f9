import { describe, expect, it } from 'vitest';
import type { Input } from '../../../../src/entries/core.ts';
import { machineCases, type MachineSetup } from '../../../../src/entries/testing.ts';
import type { CommitCommand, CommitOutput } from '../../../../src/services/transaction/commit/protocol.ts';
import type {
  PaxosCommitMessage,
  PaxosCommitRecord,
} from '../../../../src/services/transaction/paxos-commit/messages.ts';
import { paxosCommit } from '../../../../src/services/transaction/paxos-commit/protocol.ts';
import type { PaxosCommitState } from '../../../../src/services/transaction/paxos-commit/state.ts';
import { budget } from '../../../support/budget.ts';
import { runCases } from '../../../tools/testing/conformance/run-cases.ts';

const NODES = ['a', 'b', 'c'];
const protocol = paxosCommit({
  acceptors: NODES,
  maxTransactions: 4,
  retryMs: 10,
  prepareTimeoutMs: 20,
  leaderTimeoutMs: 20,
});
const outputs: Record<string, number> = {};

/** Generates random inputs: valid, late and invalid. */
class RandomInputs {
  readonly #random: () => number;

  constructor(random: () => number) {
    this.#random = random;
  }

  next(): Input<PaxosCommitMessage, CommitCommand> {
    const chance = this.#random();
    if (chance < 0.7) return { type: 'message', from: this.#pick(...NODES), message: this.#message() };
    if (chance < 0.75) return { type: 'peer', id: this.#pick(...NODES), up: chance < 0.72 };
    return { type: 'command', command: this.#command() };
  }

  #pick<Item>(...items: readonly Item[]): Item {
    return items[Math.floor(this.#random() * items.length)]!;
  }

  #command(): CommitCommand {
    const transaction = this.#pick('t1', 't2', 't3', 't4', 't5');
    return this.#pick<CommitCommand>(
      { type: 'commit', transaction, attempt: 0, participants: this.#participants() },
      { type: 'voted', transaction, vote: this.#pick('yes', 'no', 'read-only') },
      { type: 'ended', transaction, heuristic: this.#pick(null, null, 'mixed') },
      { type: 'found', transaction },
    );
  }

  #participants(): readonly string[] {
    return this.#pick(['a', 'b'], ['a', 'b'], ['a', 'b'], ['b']);
  }

  #message(): PaxosCommitMessage {
    const transaction = this.#pick('t1', 't2', 't3', 't4', 't5');
    const roles = { leader: this.#pick(...NODES), participants: this.#participants() };
    const ballot = { round: this.#pick(1, 2, 3), proposer: this.#pick(...NODES) };
    const votes = roles.participants.map(() => this.#pick('yes', 'yes', 'no', 'read-only'));
    const decision = this.#pick('committed', 'aborted');
    const accepted = { ballot: this.#pick(null, ballot), votes };
    return this.#pick<PaxosCommitMessage>(
      { type: 'prepare', transaction, roles, acceptors: NODES },
      { type: 'vote', transaction, roles, vote: this.#pick('yes', 'yes', 'no', 'read-only') },
      { type: 'begin', transaction, roles, ballot },
      { type: 'promise', transaction, ballot, accepted },
      { type: 'propose', transaction, roles, ballot, votes },
      { type: 'accepted', transaction, ballot: this.#pick(null, ballot), votes },
      { type: 'refused', transaction, ballot, promised: ballot },
      { type: 'end', transaction, roles, decision },
      { type: 'ended', transaction, heuristic: null },
      { type: 'forget', transaction, decision },
    );
  }
}

const setup: MachineSetup<PaxosCommitMessage, CommitCommand, CommitOutput, PaxosCommitRecord, PaxosCommitState> = {
  start: () => protocol.create('a', protocol.initialState('a')),
  resume: (state) => protocol.create('a', state),
  inputs(random) {
    const drawn = new RandomInputs(random);
    return {
      next: () => drawn.next(),
      did(effects) {
        for (const { output } of effects.outputs) outputs[output.type] = (outputs[output.type] ?? 0) + 1;
      },
    };
  },
  parseMessage: protocol.parseMessage,
  runs: budget(1, 30),
};

describe('the Paxos Commit state machine under random messages', () => {
  runCases(machineCases(setup, { earlyWakesIdle: false }));

  it('the random inputs trigger every expected type of output', () => {
    const expected = ['decided', 'end', 'prepare', ...budget([], ['heuristic', 'refused'])];
    expect(Object.keys(outputs)).toEqual(expect.arrayContaining(expected));
  });
});
