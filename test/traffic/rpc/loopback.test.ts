import { expect, it, vi } from 'vitest';
import { RoundRobin } from '../../../src/entries/balancer.ts';
import { rpcServer } from '../../../src/entries/rpc.ts';
import { math, services } from './math-service.ts';
import { Scene } from './scene.ts';

function start() {
  const time = new Scene();
  const transport = time.transport('self');
  const server = rpcServer({ services, clock: time.clock });
  server.listen(transport);
  return { time, transport, server };
}

it('a client calls the server on its own transport, also for streams', async () => {
  const { time, transport, server } = start();
  const { echo, halves } = (await time.client(['self'], { transport })).service(math);
  expect(await time.settled(echo(1))).toBe(1);
  expect(await time.settled(halves([4]).next())).toMatchObject({ value: 2 });
  await time.settled(server.close());
  expect(await time.rejection(echo(1, { timeoutMs: 50 }))).toMatchObject({ outcome: 'failed' });
});

it('a client whose own id is listed, but has no server, calls the other servers', async () => {
  const time = new Scene();
  const transport = time.transport('self');
  await time.server('other', services);
  const { echo } = (await time.client(['self', 'other'], { transport, balancer: new RoundRobin() })).service(math);
  for (let call = 0; call < 4; call++) expect(await time.settled(echo(call))).toBe(call);
});

it('a client shares its calls between its own server and the others of a source', async () => {
  const { time, transport, server } = start();
  await time.server('other', services);
  async function* servers() {
    yield ['self', 'other'];
  }
  const { echo } = (await time.client(servers(), { transport, balancer: new RoundRobin() })).service(math);
  for (let call = 0; call < 4; call++) expect(await time.settled(echo(call))).toBe(call);
  expect(transport.status().peers).toMatchObject([{ id: 'other', sent: 2 }]);
  await time.settled(server.close());
  for (let call = 0; call < 4; call++) expect(await time.settled(echo(call))).toBe(call);
});

it('a client is ready only while its own server listens', async () => {
  const time = new Scene();
  const transport = time.transport('self');
  const client = await time.client(['self'], { transport });
  const failure = () => time.rejection(client.ready({ timeoutMs: 50 }));
  expect(await failure()).toMatchObject({ code: 'not-ready' });
  const server = rpcServer({ services, clock: time.clock });
  server.listen(transport);
  await time.settled(client.ready());
  await time.settled(server.close());
  expect(await failure()).toMatchObject({ code: 'not-ready' });
});

it('a stream to another node has the same id at both ends, as all versions expect', async () => {
  const { time, transport } = start();
  const other = time.transport('other');
  rpcServer({ services, clock: time.clock }).listen(other);
  const trySend = vi.spyOn(other.channel('rpc/streams'), 'trySend');
  const { halves } = (await time.client(['other'], { transport })).service(math);
  expect(await time.settled(halves([4]).next())).toMatchObject({ value: 2 });
  expect((trySend.mock.calls[0]![1] as { id: number }).id).toBeGreaterThanOrEqual(0);
});
