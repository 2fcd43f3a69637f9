import { describe, expect, it } from 'vitest';
import { replaySnapshot } from '../../src/entries/raft.ts';
import { Server, type ServerOptions } from './script.ts';

const FIRST = 100;

/** A server with a first command set for a new log. */
function withFirstCommand(options: ServerOptions = {}): Server {
  const server = new Server('a', options);
  server.command({ type: 'firstCommand', data: Uint8Array.of(FIRST) });
  return server;
}

/** The payloads in a log, in order. */
const payloads = (server: Server): number[] =>
  [...server.journal.values()]
    .sort((a, b) => a.index - b.index)
    .flatMap((entry) => {
      return entry.type === 'command' ? [...entry.data] : [];
    });

describe('the first command of a log', () => {
  it('precedes a command proposed in the same batch as the election', () => {
    const server = withFirstCommand({ preVote: false });
    server.passToWake();
    server.step(
      { type: 'message', from: 'b', message: { type: 'requestVoteReply', term: 1, voteGranted: true } },
      { type: 'command', command: { type: 'propose', id: 1, payloads: [Uint8Array.of(1)] } },
    );
    expect(payloads(server)).toEqual([FIRST, 1]);
  });

  it('is not added to a log that has commands, even if none is in memory', () => {
    const server = withFirstCommand({ log: [1, 1], logMemoryBytes: 0 });
    server.elect();
    expect(payloads(server)).toEqual([1, 1]);
  });

  it('is not added after a snapshot', () => {
    const server = withFirstCommand();
    replaySnapshot(server.state, { index: 5, term: 1, configuration: server.configuration });
    server.elect();
    expect(payloads(server)).toEqual([]);
  });

  it('is added if all earlier commands have been overwritten', () => {
    const server = withFirstCommand({ log: [1] });
    server.append('b', { term: 2, prevLogIndex: 0, entries: [{ type: 'noop', index: 1, term: 2, data: null }] });
    server.stored();
    server.elect();
    expect(payloads(server)).toEqual([FIRST]);
  });
});
