import { getEventListeners } from 'node:events';
import { expect, it } from 'vitest';
import { InvalidOptionError } from 'quorate/core';
import { HealthCheckError, tcpCheck } from 'quorate/health/node';
import { freePort, neverAborted, SmallServer } from './small-server.ts';
import { nameWithTwoAddresses } from './two-addresses.ts';

it('tcpCheck passes when a connection is accepted, and closes the connection', async () => {
  const server = await SmallServer.tcp();
  await tcpCheck()(server.node, neverAborted);
  await server.idle();
  expect(server.accepted).toBe(1);
});

it('tcpCheck fails with a HealthCheckError when the connection is refused', async () => {
  const node = `127.0.0.1:${await freePort()}`;
  const error = await rejectionOf(tcpCheck()(node, neverAborted));
  expect(error).toBeInstanceOf(HealthCheckError);
  expect(error).toMatchObject({ code: 'health-check-failed', outcome: 'failed', cause: { code: 'ECONNREFUSED' } });
  expect((error as Error).message).toMatch(`cannot connect to ${node}: `);
});

it('tcpCheck reports the error for each address of a host name', async () => {
  const port = await freePort();
  const error = await rejectionOf(tcpCheck()(`${nameWithTwoAddresses()}:${port}`, neverAborted));
  expect((error as Error).message).toMatch(
    /cannot connect to both.test:\d+: connect E\w+ ::1:\d+.*; connect ECONNREFUSED 127/,
  );
});

it('tcpCheck removes its abort listeners', async () => {
  const server = await SmallServer.tcp();
  const { signal } = new AbortController();
  for (let i = 0; i < 3; i++) await tcpCheck()(server.node, { signal });
  await rejectionOf(tcpCheck()(`127.0.0.1:${await freePort()}`, { signal }));
  // Bounded by the test runner's timeout.
  while (getEventListeners(signal, 'abort').length > 0) await new Promise((resolve) => setImmediate(resolve));
});

it('tcpCheck connects to the host and port returned by `address`', async () => {
  const server = await SmallServer.tcp();
  const [host, port] = server.node.split(':');
  await tcpCheck({ address: (node) => ({ host: node === 'a' ? host! : 'nowhere.invalid', port: Number(port) }) })(
    'a',
    neverAborted,
  );
  expect(server.accepted).toBe(1);
});

it.each(['a', '127.0.0.1', '127.0.0.1:0', '127.0.0.1:65536', '::1:80', 'http://127.0.0.1:80'])(
  'tcpCheck rejects the invalid address %s',
  async (node) => {
    expect(await rejectionOf(tcpCheck()(node, neverAborted))).toBeInstanceOf(InvalidOptionError);
  },
);

it('tcpCheck opens no connection if the signal is already aborted', async () => {
  const server = await SmallServer.tcp();
  const reason = new Error('enough');
  expect(await rejectionOf(tcpCheck()(server.node, { signal: AbortSignal.abort(reason) }))).toBe(reason);
  await tcpCheck()(server.node, neverAborted);
  expect(server.accepted).toBe(1);
});

it('tcpCheck rejects with the abort reason when aborted while connecting', async () => {
  const server = await SmallServer.tcp();
  const controller = new AbortController();
  const reason = new Error('enough');
  const failed = rejectionOf(tcpCheck()(server.node, { signal: controller.signal }));
  controller.abort(reason);
  expect(await failed).toBe(reason);
  await server.idle();
});

async function rejectionOf(check: unknown): Promise<unknown> {
  return await Promise.resolve(check).then(
    () => expect.fail('it passed'),
    (error: unknown) => error,
  );
}
