import { describe, expect, it, vi } from 'vitest';
import { TimeoutError } from '../../../../src/core/errors.ts';
import { Reporter } from '../../../../src/core/report.ts';
import { VirtualClock } from '../../../../src/entries/testing.ts';
import { NatsLink } from '../../../../src/services/coordination/nats/connection.ts';
import { dial } from '../../../../src/services/coordination/nats/dial.ts';
import { createLogin } from '../../../../src/services/coordination/nats/login.ts';

const { signal } = new AbortController();

/** Creates a `NatsLink` on a mock driver. */
function open(info: object = { cluster: 'east' }) {
  const clock = new VirtualClock();
  let next = Promise.withResolvers<object>();
  const connection = {
    info,
    publish: vi.fn(),
    subscribe: vi.fn(),
    reconnect: vi.fn(async () => {}),
    close: vi.fn(),
    protocol: { transport: { discard: vi.fn() } },
    async *status() {
      for (;;) yield await next.promise;
    },
  };
  const options = { clock, hints: 'hints', report: vi.fn(), onReconnect: vi.fn() };
  const link = new NatsLink({ connection } as never, options);
  const emit = async (type: string, fields?: object): Promise<void> => {
    next.resolve({ type, error: Object.assign(new Error('refused'), fields) });
    next = Promise.withResolvers();
    await clock.run(1);
  };
  const write = (action = async () => {}, until = signal) =>
    link.run(until, 'unknown', action).catch((error: unknown) => error);
  return { ...options, connection, link, emit, write };
}

describe('NatsLink', () => {
  it('fails in-flight calls on each disconnect, and queues new calls until it reconnects', async () => {
    const { emit, write, onReconnect } = open();
    const action = vi.fn(async () => {});
    for (let times = 0; times < 3; times++) {
      const cut = write(() => Promise.withResolvers<void>().promise);
      await emit('disconnect');
      expect(await cut).toMatchObject({ code: 'unavailable', outcome: 'unknown' });
      const held = write(action);
      await emit('disconnect');
      expect(action).toHaveBeenCalledTimes(times);
      await emit('reconnect');
      expect(await held).toBeUndefined();
    }
    expect(onReconnect).toHaveBeenCalledTimes(3);
  });

  it('fails calls immediately only while the server is rejecting the connection', async () => {
    const { emit, write } = open();
    for (const type of ['disconnect', 'error']) await emit(type);
    expect(await write()).toMatchObject({ code: 'unavailable', outcome: 'failed' });
    for (const type of ['reconnect', 'error', 'disconnect']) await emit(type);
    const held = write();
    await emit('reconnect');
    expect(await held).toBeUndefined();
  });

  it('sends nothing for a call that is already aborted', async () => {
    expect(await open().write(undefined, AbortSignal.abort('late'))).toBe('late');
  });

  it.each([
    ['reconnects when a call times out and the server has sent nothing', new TimeoutError('it', 1), false, 1],
    ['does not reconnect after a timeout if the server answers other calls', new TimeoutError('it', 1), true, 0],
    ['does not reconnect when the caller aborts', new Error('given up'), false, 0],
  ])('%s', async (_, reason, answers, times) => {
    const { write, connection } = open();
    const call = new AbortController();
    await write();
    void write(() => Promise.withResolvers<void>().promise, call.signal);
    if (answers) await write();
    call.abort(reason);
    expect(connection.reconnect).toHaveBeenCalledTimes(times);
  });

  it.each([
    [{ cluster: 'east' }, 1],
    [{}, 0],
  ])('reconnects after two seconds without a leader, but only in a cluster: %j', async (info, times) => {
    const { write, connection, clock } = open(info);
    const miss = () => write(() => Promise.reject(Object.assign(new Error('no leader'), { code: 10_008 })));
    await miss();
    await write();
    for (const ms of [5000, 1000, 999, 1]) {
      expect(connection.reconnect).not.toHaveBeenCalled();
      clock.advance(ms);
      await miss();
    }
    expect(connection.reconnect).toHaveBeenCalledTimes(times);
  });

  it('stops publishing hints once they are denied, until it reconnects', async () => {
    const { link, emit, connection, report } = open();
    for (const subject of ['other', 'hints']) {
      await emit('error', { operation: 'publish', subject });
      link.publishHint(subject);
    }
    await emit('reconnect');
    link.publishHint('again');
    expect(connection.publish.mock.calls).toEqual([
      ['hints', 'other'],
      ['hints', 'again'],
    ]);
    expect(report).toHaveBeenCalledOnce();
  });

  it('resubscribes only after a denied subscription followed by a reconnect', async () => {
    const { link, emit, connection } = open();
    const counts = [];
    for (const type of ['ping', 'reconnect', 'error', 'reconnect']) {
      await emit(type, { operation: 'subscription', subject: 'hints' });
      link.subscribeToHints(() => {});
      counts.push(connection.subscribe.mock.calls.length);
    }
    expect(counts).toEqual([1, 1, 1, 2]);
  });

  it('discards the socket after closing the connection', async () => {
    const { link, connection } = open();
    await link.close();
    expect(connection.close).toHaveBeenCalledBefore(connection.protocol.transport.discard);
  });
});

describe('the NATS driver', () => {
  async function optionsFor(...servers: string[]) {
    const connect = vi.fn(
      async (_: { tls: { checkServerIdentity(name: string, certificate: object): unknown } }) => {},
    );
    const login = createLogin({} as never, { servers, username: 'ann', password: 'secret', token: 't' });
    await dial({ connect } as never, servers, login, {
      clock: new VirtualClock(),
      callTimeoutMs: 70,
      tls: { ca: 'ours' },
      report: () => {},
      reporter: new Reporter({}),
    });
    return connect.mock.calls[0]![0];
  }

  it('is configured with all servers, credentials, TLS and unlimited reconnects', async () => {
    expect(await optionsFor('a', 'b')).toMatchObject({
      servers: ['a', 'b'],
      user: 'ann',
      pass: 'secret',
      token: 't',
      tls: { ca: 'ours' },
      timeout: 70,
      maxReconnectAttempts: -1,
      ignoreAuthErrorAbort: true,
    });
  });

  it.each([
    ['localhost', 'IP Address:192.0.2.2', true],
    ['localhost', 'IP Address:192.0.2.3', false],
    ['localhost', 'DNS:localhost', false],
    ['other', 'IP Address:192.0.2.2', false],
  ])(
    'checks the server name %s against a certificate for %s (trusted: %s)',
    async (name, subjectaltname, isTrusted) => {
      const { tls } = await optionsFor('a', 'tls://192.0.2.2:4222');
      expect(tls.checkServerIdentity(name, { subject: {}, subjectaltname }) === undefined).toBe(isTrusted);
      expect(tls).toMatchObject({ ca: 'ours' });
    },
  );

  it('receives credentials with LF line endings, and a seed without a trailing newline', () => {
    const read = (bytes: Uint8Array) => () => new TextDecoder().decode(bytes);
    const texts = [{ credentials: 'a\r\nb\r\nc' }, { nkey: Buffer.from('SU\n') }].flatMap((secret) => {
      const { authenticator } = createLogin({ credsAuthenticator: read, nkeyAuthenticator: read } as never, {
        servers: 'a',
        ...secret,
      });
      return [authenticator].flat().map((sign) => sign?.());
    });
    expect(texts).toEqual(['a\nb\nc\n', 'SU']);
  });
});

it('`NatsLink` reconnects after two seconds of "no responders" errors', async () => {
  const { write, connection, clock } = open();
  for (const ms of [0, 2000]) {
    clock.advance(ms);
    await write(() => Promise.reject(Object.assign(new Error('503'), { name: 'NoResponders' })));
  }
  expect(connection.reconnect).toHaveBeenCalledOnce();
});

it('`NatsLink` drops hints while disconnected', async () => {
  const { link, emit, connection } = open();
  await emit('disconnect');
  link.publishHint('1 a');
  expect(connection.publish).not.toHaveBeenCalled();
});

it('an invalid nkey seed is rejected without appearing in the error', () => {
  const nkeyAuthenticator = () => () => {
    throw new Error('SUSECRET is invalid');
  };
  const refused = { option: 'nkey', message: expect.not.stringContaining('SECRET') };
  expect(() => createLogin({ nkeyAuthenticator } as never, { servers: 'a', nkey: 'SUSECRET' })).toThrow(
    expect.objectContaining(refused),
  );
});
