import { describe, expect, it } from 'vitest';
import { Server, type ServerOptions, type StepResult } from './script.ts';

/** The accounted size of an entry with a one-byte payload. */
const ENTRY_BYTES = 65;
const FOUR_ENTRY_LIMIT = { maxUncommittedBytes: 4 * ENTRY_BYTES };

/** A leader with an empty backlog. */
function leader(options: ServerOptions = FOUR_ENTRY_LIMIT): Server {
  const server = new Server('a', options).lead();
  server.command({ type: 'applied', index: 1 });
  expect(server.state.backlogBytes).toBe(0);
  return server;
}

/** Makes all entries up to `index` durable, committed and applied. */
function finish(server: Server, index: number): StepResult {
  server.accept('b', index);
  server.accept('c', index);
  server.stored();
  return server.command({ type: 'applied', index });
}

/** A leader with four entries, 2 to 5, that refused a fifth. */
function overloaded(): Server {
  const server = leader();
  for (let i = 0; i < 4; i++) server.propose(1);
  expect(server.propose(1).outputsOf('refused')).toHaveLength(1);
  return server;
}

/** Finishes the entries one by one, and returns the indexes at which `drained` was emitted. */
function finishOneByOne(server: Server, from: number, to: number): number[] {
  const drained: number[] = [];
  for (let index = from; index <= to; index++) {
    // One batch at a time is applied, so let each be committed on its own.
    if (finish(server, index).outputsOf('drained').length > 0) drained.push(index);
  }
  return drained;
}

describe('a leader that refused a proposal as `overloaded`', () => {
  it('emits `drained` once, when half of the capacity is free', () => {
    expect(finishOneByOne(overloaded(), 2, 5)).toEqual([3]);
  });

  it('accepts proposals again after `drained`', () => {
    const server = overloaded();
    finishOneByOne(server, 2, 3);
    expect(server.propose(1).outputsOf('accepted')).toHaveLength(1);
  });

  it('emits `drained` again after another refusal', () => {
    const server = overloaded();
    finishOneByOne(server, 2, 3);
    for (let i = 0; i < 2; i++) expect(server.propose(1).outputsOf('accepted')).toHaveLength(1);
    expect(server.propose(1).outputsOf('refused')).toHaveLength(1);
    expect(finishOneByOne(server, 4, 7)).toEqual([5]);
  });

  it('does not emit `drained` without an earlier refusal', () => {
    const server = leader();
    for (let i = 0; i < 4; i++) server.propose(1);
    expect(finishOneByOne(server, 2, 5)).toEqual([]);
  });

  it('delays `drained` until the refused proposal fits, to avoid a retry loop', () => {
    const server = leader();
    server.propose(1);
    const payloads = [new Uint8Array(3 * ENTRY_BYTES)];
    const taken = server.command({ type: 'propose', id: 9, payloads });
    expect(taken.outputs.map(({ type }) => type)).toEqual(['refused']);
    expect(finishOneByOne(server, 2, 2)).toEqual([2]);
    expect(server.command({ type: 'propose', id: 9, payloads }).outputsOf('accepted')).toHaveLength(1);
  });

  it('delays `drained` until the backlog is empty if the proposal exceeds the whole capacity', () => {
    const server = leader();
    for (let i = 0; i < 3; i++) server.propose(1);
    const payloads = [new Uint8Array(1000)];
    expect(server.command({ type: 'propose', id: 9, payloads }).outputsOf('refused')).toHaveLength(1);
    expect(finishOneByOne(server, 2, 4)).toEqual([4]);
    expect(server.command({ type: 'propose', id: 9, payloads }).outputsOf('accepted')).toHaveLength(1);
  });

  it('clears `refusedBytes` without emitting `drained` when it steps down', () => {
    const server = overloaded();
    expect(server.append('b', { term: 2 }).outputsOf('drained')).toEqual([]);
    expect(server.state.refusedBytes).toBe(0);
  });

  it('does not carry the refusal into its next term', () => {
    const server = overloaded();
    server.stored();
    server.append('b', { term: 2 });
    server.lead();
    expect(finish(server, server.state.log.lastIndex).outputsOf('drained')).toEqual([]);
    expect(server.propose(1).outputsOf('accepted')).toHaveLength(1);
  });
});

describe("a leader's backlog", () => {
  const applied = (server: Server): StepResult => server.command({ type: 'applied', index: 5 });

  it.each([
    ['committed and durable', (server: Server) => [server.stored(), server.accept('b', 5)]],
    ['durable', (server: Server) => [server.stored()]],
    ['committed and applied', (server: Server) => [server.accept('b', 5), server.accept('c', 5), applied(server)]],
  ])('still includes an entry that is only %s', (_, happens) => {
    const server = overloaded();
    for (const taken of happens(server)) expect(taken.outputsOf('drained')).toEqual([]);
    expect(server.propose(1).outputsOf('refused')).toHaveLength(1);
  });

  it('drains when the local write completes last, after commit and apply', () => {
    const server = overloaded();
    server.accept('b', 5);
    server.accept('c', 5);
    applied(server);
    expect(server.stored().outputsOf('drained')).toHaveLength(1);
    expect(server.state.backlogBytes).toBe(0);
  });

  it('includes configuration entries and the no-op that starts a term', () => {
    const server = new Server('a');
    server.elect();
    expect(server.state.backlogBytes).toBe(64);
    server.stored();
    server.accept('b');
    server.command({ type: 'applied', index: 1 });
    expect(server.state.backlogBytes).toBe(0);
    server.change({ type: 'remove', member: 'c' });
    expect(server.state.backlogBytes).toBe(64);
  });
});
