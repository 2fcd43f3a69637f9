import { describe, expect, it } from 'vitest';
import {
  createMultiPaxos,
  initialPaxosState,
  initialRegisterState,
  parseMultiPaxosMessage,
  createPaxos,
  PaxosMachine,
  replayRegister,
  type MultiPaxosState,
  type PaxosState,
  type RegisterRecord,
} from '../../src/entries/paxos/core.ts';
import type { Ballot } from '../../src/paxos/ballot.ts';
import { newTurn, write } from '../../src/paxos/register/context.ts';
import { NOTHING_ACCEPTED } from '../../src/paxos/register/messages.ts';
import { resolveRegisterOptions } from '../../src/paxos/register/options.ts';
import type { Acceptor } from '../../src/paxos/single-decree/acceptor.ts';
import { resolveOptions } from '../../src/paxos/single-decree/options.ts';
import { brokenInvariant } from '../host/broken-invariant.ts';
import { namingSeed } from '../host/seeds.ts';
import { anyMembership, multiPaxosMessage } from '../stress/fuzz/multi-paxos-messages.ts';
import { Random } from '../stress/fuzz/random.ts';
import { seedsFor } from '../support/budget.ts';
import { leaderOf, Member } from './multi-paxos/script.ts';

const OPTIONS = { id: 'a', members: ['a', 'b', 'c'] };
const [X, Y] = [Uint8Array.of(1), Uint8Array.of(2)];
const ballot = (round: number): Ballot => ({ round, proposer: 'b' });

describe('the invariants of Multi-Paxos', () => {
  function accept(member: Member, indexes: readonly number[], chosenIndex: number): Member {
    const entries = indexes.map((index) => ({ type: 'noop', index, ballot: ballot(2), data: null }) as const);
    return member.receive('b', { type: 'accept', ballot: ballot(2), entries, chosenIndex, round: 0 });
  }

  it.each<[string, Partial<MultiPaxosState>]>([
    ['the promised ballot never falls', { promised: ballot(1) }],
    ['the chosen index never falls', { chosenIndex: 1 }],
    ['chosen entries are in the log', { chosenIndex: 4, applying: 4 }],
    ['applied entries are chosen', { applying: 3 }],
  ])('reports the broken invariant "%s" if a step changes the state to %j', (name, change) => {
    const machine = createMultiPaxos({ id: 'a' }, accept(new Member(), [1, 2, 3], 2).state);
    machine.step({ type: 'wake' }, 0);
    Object.assign(machine.state(), change);
    machine.step({ type: 'wake' }, 0);
    expect(() => machine.take()).toThrow(brokenInvariant(name));
  });

  it('reports a violation if an index is chosen without a vote for it', () => {
    const member = accept(new Member(), [2, 3], 0);
    member.state.acceptedIndex = 3;
    expect(() => accept(member, [], 1)).toThrow(brokenInvariant('the chosen entries have no gap'));
  });

  it('reports a violation if a new vote is cast at an already chosen index', () => {
    const leader = leaderOf();
    leader.state.chosenIndex = 1;
    const propose = (): Member => leader.command({ type: 'propose', id: 1, payloads: [X] });
    expect(propose).toThrow(brokenInvariant('chosen entries never change'));
  });

  function runForged(seed: number): void {
    const random = new Random(seed, 0);
    const member = leaderOf();
    const { state } = member;
    const nearChosen = (): number => Math.max(0, state.chosenIndex - 2 + random.below(6));
    for (let step = 0, now = 5000; step < 300; step++) {
      const from = random.pick(['b', 'c']);
      const higher = { round: (state.promised?.round ?? 0) + 1, proposer: from };
      const forged = { ...multiPaxosMessage(random, nearChosen), ballot: random.oneIn(8) ? higher : state.ballot };
      const message = parseMultiPaxosMessage(forged);
      if (message !== undefined) member.receive(from, message);
      if (random.oneIn(3)) member.command({ type: 'propose', id: step, payloads: [X] }).flush();
      if (random.oneIn(10)) member.at((now += random.below(3000)));
      if (!state.installing || !random.oneIn(4)) continue;
      const index = Math.max(state.log.snapshotIndex + 1, nearChosen());
      member.command({ type: 'installed', index, membership: anyMembership(random) });
    }
  }

  it('no invariant is violated by forged messages', () => {
    expect(() => seedsFor(10, 300).map(namingSeed(runForged))).not.toThrow();
  });
});

describe('the invariants of single-decree Paxos', () => {
  const acceptor = { promised: ballot(2), accepted: { ballot: ballot(2), value: X } };
  const voted = (): PaxosState => ({ ...initialPaxosState(OPTIONS), admitted: true, acceptor });
  const acceptY = (machine: PaxosMachine, round: number): void =>
    machine.step({ type: 'message', from: 'b', message: { type: 'accept', ballot: ballot(round), value: Y } }, 0);

  it.each<[string, Partial<Acceptor>]>([
    ['the promised ballot never falls', { promised: ballot(1) }],
    ['a vote is never forgotten', { accepted: null }],
    ['no vote below the promised ballot', { accepted: { ballot: ballot(1), value: X } }],
    ['one vote per ballot', { accepted: { ballot: ballot(2), value: Y } }],
  ])('reports the broken invariant "%s" if a faulty accept rule violates it', (name, change) => {
    const options = resolveOptions(OPTIONS);
    const machine = new PaxosMachine(options, voted(), {
      accept: () => ({ ...acceptor, ...change }),
      valueToKeep: () => null,
      acceptors: () => options.quorums.phase2,
      hasFastRound: false,
    });
    expect(() => acceptY(machine, 3)).toThrow(brokenInvariant(name));
  });

  it('reports a chosen value that changes during a step', () => {
    let reads = 0;
    const state = Object.defineProperty(voted(), 'chosen', { get: () => Uint8Array.of(reads++) });
    expect(() => acceptY(createPaxos(OPTIONS, state), 3)).toThrow(brokenInvariant('the chosen value never changes'));
  });

  it('drops a second value in the same ballot', () => {
    const machine = createPaxos(OPTIONS, voted());
    acceptY(machine, 2);
    expect(machine.take().messages).toEqual([]);
    expect(machine.state().acceptor).toEqual(acceptor);
  });
});

describe('the invariants of a register', () => {
  const key = 'k';
  const vote = (round: number): RegisterRecord => {
    return { ...NOTHING_ACCEPTED, type: 'accepted', key, accepted: ballot(round), value: 1, next: null };
  };

  function writeAfterVote(record: RegisterRecord, admitted = true): void {
    const options = { ...OPTIONS, changes: {} };
    const state = { ...initialRegisterState(options), admitted, floor: ballot(2) };
    replayRegister(state, vote(3));
    write({ options: resolveRegisterOptions(options), state, turn: newTurn(), now: 0, keyOrder: null }, record);
  }

  it.each<[string, RegisterRecord]>([
    ['the promised ballot never falls', { type: 'promised', key, ballot: ballot(2) }],
    ['the promised ballot never falls', { type: 'promised', key: 'absent', ballot: ballot(1) }],
    ['the promised ballot never falls', { type: 'collected', key, accepted: ballot(3), floor: ballot(2) }],
    ['only empty registers are collected', { type: 'collected', key, accepted: ballot(3), floor: ballot(3) }],
    ['no vote below the promised ballot', vote(2)],
    ['one vote per ballot', vote(3)],
  ])('reports the broken invariant "%s" for the record %j', (name, record) => {
    expect(() => writeAfterVote(record)).toThrow(brokenInvariant(name));
  });

  it('lets a recovering node copy an older vote', () => {
    expect(() => writeAfterVote(vote(2), false)).not.toThrow();
  });
});
