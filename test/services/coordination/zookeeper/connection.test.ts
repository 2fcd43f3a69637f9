import { EventEmitter } from 'node:events';
import { describe, expect, it, vi } from 'vitest';
import { TimeoutError } from '../../../../src/core/errors.ts';
import { VirtualClock } from '../../../../src/entries/testing.ts';
import { Connection } from '../../../../src/services/coordination/zookeeper/connection.ts';

const { signal } = new AbortController();
const State = { SYNC_CONNECTED: {}, EXPIRED: {}, AUTH_FAILED: {} };

/** Creates a `Connection` on a mock driver. */
function open(state = State.SYNC_CONNECTED, id = 1) {
  const destroy = vi.fn();
  const read = vi.fn<(data: Buffer) => void>();
  const report = vi.fn();
  const manager = {
    socket: { destroy, destroyed: false },
    watcherManager: {},
    onSocketData: read,
    pendingBuffer: Buffer.of(0),
    pendingQueue: [{ callback: vi.fn() }, { callback: vi.fn() }],
  };
  const client = Object.assign(new EventEmitter(), {
    connectionManager: manager,
    connect: () => {},
    close: vi.fn(),
    getState: () => state,
    getSessionId: () => Buffer.of(0, id),
  });
  const library = { State, createClient: () => client } as never;
  const connection = new Connection({
    library,
    servers: 'mock',
    user: null,
    tls: null,
    ttlMs: 1000,
    isOwner: false,
    report,
  });
  return { connection, client, manager, destroy, read, report };
}

describe('a ZooKeeper connection', () => {
  it.each([
    ['drops its socket when a call times out without any response', new TimeoutError('it', 1), false, 1],
    ['keeps its socket after a timeout if the server has responded', new TimeoutError('it', 1), true, 0],
    ['keeps its socket when the caller aborts', new Error('given up'), false, 0],
  ])('%s', async (_, reason, answers, times) => {
    const { connection, destroy } = open();
    const call = new AbortController();
    const sent = Promise.withResolvers<void>();
    void connection.request<[]>(call.signal, (_client, done) => {
      if (answers) done(null);
      sent.resolve();
    });
    await sent.promise;
    call.abort(reason);
    expect(destroy).toHaveBeenCalledTimes(times);
  });

  it('sends nothing on a destroyed socket', async () => {
    const { connection, manager } = open();
    const call = new AbortController();
    manager.socket.destroyed = true;
    const asking = connection.request<[]>(call.signal, (_, done) => done(null));
    call.abort(new Error('late'));
    await expect(asking).rejects.toThrow('late');
  });

  it('closes permanently when authentication fails', async () => {
    const { connection, client, destroy } = open({});
    const waiting = connection.untilConnected(signal);
    client.emit('state', State.AUTH_FAILED);
    expect(client.close).toHaveBeenCalledBefore(destroy);
    await expect(waiting).rejects.toMatchObject({ code: 'unauthorized' });
  });

  it('ends on `abandon` only if it has a session but is disconnected', () => {
    const connections = [open(), open({}, 0), open({})].map(({ connection }) => connection);
    for (const connection of connections) connection.abandon();
    expect(connections.map(({ ended: over }) => over.aborted)).toEqual([false, false, true]);
  });

  it('keeps its socket until the server has ended the session', async () => {
    const { connection, client, destroy } = open();
    const closing = connection.close(signal);
    await new VirtualClock().run(1);
    expect(destroy).not.toHaveBeenCalled();
    client.emit('state', {});
    await closing;
    expect(destroy).toHaveBeenCalledOnce();
  });

  it('does not parse a continuation chunk as a length prefix', () => {
    const { manager, read } = open();
    manager.onSocketData(Buffer.from('HTTP'));
    expect(read).toHaveBeenCalledOnce();
  });

  it('fails only the oldest request on an unknown error code, and keeps reading', () => {
    const { manager, read } = open();
    read.mockImplementationOnce(() => {
      throw new Error('Unknown code: -125');
    });
    manager.onSocketData(Buffer.of(0));
    expect(manager.pendingQueue.map(({ callback }) => callback.mock.calls)).toMatchObject([[[{ code: -125 }]], []]);
    expect(read).toHaveBeenCalledTimes(2);
  });

  it('reports an unreadable response, and drops the socket', () => {
    const { manager, read, report, destroy } = open();
    read.mockImplementationOnce(() => {
      throw new Error('out of order');
    });
    manager.onSocketData(Buffer.of(0));
    expect(destroy).toHaveBeenCalledBefore(report);
  });
});
