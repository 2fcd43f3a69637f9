import { describe, expect, it } from 'vitest';
import type { Input } from '../../../src/entries/core.ts';
import {
  create,
  initialState,
  type Member,
  type MembershipCommand,
  type MembershipMachineOptions,
  type MembershipMessage,
  type MembershipOutput,
  type MembershipState,
} from '../../../src/entries/membership.ts';
import { machineCases, type MachineSetup } from '../../../src/entries/testing.ts';
import { budget } from '../../support/budget.ts';
import { runCases } from '../../tools/testing/conformance/run-cases.ts';

type MembershipInput = Input<MembershipMessage, MembershipCommand>;

const NAMES = ['a', 'b', 'c', 'd', 'e', 'f'];
const outputs: Record<string, number> = {};

function runOf(startTimeUs: number): string {
  return `10.0.0.1:1:${startTimeUs}:1`;
}

/** Returns options with short intervals and small limits, so that a short run reaches them all. */
function tightOptions(seed: number): MembershipMachineOptions {
  return {
    name: 'a',
    address: 'here',
    gpid: { ip: '10.0.0.1', port: 1, startTimeUs: 3, pid: 1 },
    probeIntervalMs: 10,
    probeTimeoutMs: 4,
    gossipIntervalMs: 2,
    syncIntervalMs: 40,
    healIntervalMs: 30,
    forgetAfterMs: 60,
    suspicionMultiplier: 3,
    maxMembers: 5,
    stretchTimeout: seed % 2 === 0,
    seed,
  };
}

/** Returns an update in which a newer process takes this member's name. Random updates rarely produce that. */
function nameConflictInput(self: Member): MembershipInput {
  const member: Member = { ...self, run: runOf(100), address: 'there', state: 'alive' };
  return { type: 'message', from: 'b', message: { type: 'gossip', updates: [{ member, accuser: null }], events: [] } };
}

class RandomInputs {
  readonly #random: () => number;

  constructor(random: () => number) {
    this.#random = random;
  }

  next(state: MembershipState): MembershipInput {
    if (this.#random() < 0.8)
      return { type: 'message', from: this.#pick(...NAMES.slice(1)), message: this.#message(state) };
    const command = this.#pick<MembershipCommand>(
      { type: 'join', seeds: ['a', 'b', 'f'] },
      { type: 'describe', metadata: { zone: 'x' } },
      { type: 'tell', name: 'x', body: new Uint8Array(3), relays: this.#pick(null, 0, 2) },
      { type: 'locate', coordinate: [1, 2] },
      this.#random() < 0.5 ? { type: 'leave' } : { type: 'locate', coordinate: null },
    );
    if (command.type === 'leave' && this.#random() < 0.5) return nameConflictInput(state.self);
    return this.#pick<MembershipInput>(
      { type: 'command', command },
      { type: 'peer', id: 'b', up: true },
      { type: 'wake' },
    );
  }

  #message(state: MembershipState): MembershipMessage {
    const updates = [this.#update(state), this.#update(state)].slice(this.#pick(0, 1, 2));
    const time = this.#pick(1, 2, 3, state.time + 1);
    const event = { name: 'e', body: new Uint8Array(1), origin: 'b', run: runOf(1), time, relays: this.#pick(null, 1) };
    const piggyback = { updates, events: this.#random() < 0.1 ? [event] : [] };
    const sequence = state.probing.sequence + this.#pick(0, 0, -1);
    const members = updates.map(({ member }) => member);
    return this.#pick<MembershipMessage>(
      { type: 'gossip', ...piggyback },
      { type: 'ping', sequence: 1, run: this.#pick(state.self.run, runOf(1)), ...piggyback },
      { type: 'ack', sequence: Math.max(0, sequence), coordinate: null, ...piggyback },
      { type: 'nack', sequence: Math.max(0, sequence) },
      { type: 'pingRequest', sequence: 7, target: this.#pick(...NAMES), run: runOf(1), ...piggyback },
      { type: 'sync', ask: this.#pick(true, false), time, members },
      { type: 'sync', ask: this.#pick(true, false), time, members, digest: new Uint8Array(64).fill(this.#pick(0, 1)) },
      { type: 'answer', to: this.#pick('a', 'b'), by: 'c', time, body: new Uint8Array(2) },
    );
  }

  #update(state: MembershipState) {
    const name = this.#pick(...NAMES);
    const known =
      name === 'a' ? state.self : state.members.find(({ update }) => update.member.name === name)?.update.member;
    const member: Member = {
      name,
      run: this.#random() < 0.8 && known ? known.run : runOf(this.#pick(1, 2, 3, 4)),
      address: this.#pick(null, 'here', 'there'),
      state: this.#pick('alive', 'alive', 'suspect', 'failed', 'left'),
      incarnation: Math.max(0, (known?.incarnation ?? 0) + this.#pick(0, 0, 1, -1)),
      metadata: {},
    };
    return { member, accuser: member.state === 'suspect' ? this.#pick(...NAMES.filter((one) => one !== name)) : null };
  }

  #pick<T>(...choices: readonly T[]): T {
    return choices[Math.floor(this.#random() * choices.length)]!;
  }
}

const setup: MachineSetup<MembershipMessage, MembershipCommand, MembershipOutput, never, MembershipState> = {
  start: (seed) => create(tightOptions(seed), initialState(tightOptions(seed))),
  resume: (state, seed) => create(tightOptions(seed), state),
  inputs(random) {
    const drawn = new RandomInputs(random);
    return {
      next: (state) => drawn.next(state),
      did(effects) {
        for (const { output } of effects.outputs) outputs[output.type] = (outputs[output.type] ?? 0) + 1;
      },
    };
  },
  runs: budget(6, 40),
};

describe('MembershipMachine', () => {
  runCases(machineCases(setup, { earlyWakesIdle: true }));

  it('emits every important output type during the random runs', () => {
    const types = [
      'joined',
      'suspected',
      'recovered',
      'failed',
      'left',
      'restarted',
      'updated',
      'conflict',
      'synced',
      'forgotten',
    ];
    for (const name of [...types, 'departed', 'refused', 'event', 'answer', 'answered'])
      expect({ [name]: outputs[name] ?? 0 }).toEqual({ [name]: expect.toSatisfy((count: number) => count > 1) });
  });
});
