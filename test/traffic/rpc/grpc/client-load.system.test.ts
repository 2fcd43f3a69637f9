import { execFile } from 'node:child_process';
import { promisify } from 'node:util';
import { describe, expect, it } from 'vitest';
import { implement, protobufCodec } from '../../../../src/entries/rpc.ts';
import { budget, isThorough } from '../../../support/budget.ts';
import { serveRawHttp2, clientOf, drain, echo, failureOf, kinds } from './client-scene.ts';
import { interop, interopRoot } from './interop.ts';
import { grpcJsServer } from './peer-servers.ts';
import { serve } from './scene.ts';

describe.runIf(isThorough)('under load', () => {
  /** Makes calls from 16 loops until `action` is done. */
  async function callDuring(
    call: (number: number) => Promise<unknown>,
    action: (more: () => Promise<void>) => Promise<void>,
  ) {
    let [made, isDone] = [0, false];
    const failures: unknown[] = [];
    const loops = Array.from({ length: 16 }, async () => {
      while (!isDone) await call(made++).catch((error: unknown) => failures.push(error));
    });
    await action((least = made + 100) => expect.poll(() => made).toBeGreaterThan(least)).finally(() => (isDone = true));
    await Promise.all(loops);
    return { made, failures };
  }

  it.each([1, 2])('no call fails or runs twice during a rolling restart of %i servers', async (count) => {
    const seen: unknown[] = [];
    const write = (input: unknown) => seen.push(input);
    const upload = async (items: AsyncIterable<unknown>) => write((await drain(items)).items[1]);
    const services = [implement(kinds, { write, upload, read: write, download: () => [], chat: () => [] })];
    const open = async (port: number) => (await serve({ services }, { listen: { host: '127.0.0.1', port } })).grpc;
    const servers = await Promise.all(Array.from({ length: count }, () => open(0)));
    const client = clientOf(servers.map(({ address }) => address));
    const call = (number: number) => (number % 4 === 0 ? client.upload([0, number]) : client.write(number));
    const { made, failures } = await callDuring(call, async (more) => {
      for (let round = 0; round < 4; round++) {
        const at = round % count;
        await more();
        await servers[at]!.close();
        servers[at] = await open(servers[at]!.port);
      }
      await more();
    });
    expect([failures, seen.length, new Set(seen).size]).toEqual([[], made, made]);
  });

  it('cancelling more calls at once than the reset limit of the client fails no other call', async () => {
    const [answer, controller] = [Promise.withResolvers<number>(), new AbortController()];
    const write = () => answer.promise;
    const { grpc } = await serve({
      services: [implement(kinds, { write, read: write, upload: write, download: () => [], chat: () => [] })],
    });
    const client = clientOf([grpc.address]);
    const other = failureOf(client.write(0));
    for (let count = 0; count < 1200; count++) void failureOf(client.write(1, { signal: controller.signal }));
    await expect.poll(() => grpc.status().calls).toBe(1201);
    controller.abort();
    await expect.poll(() => grpc.status().calls).toBeLessThan(2);
    answer.resolve(7);
    expect([await other, await client.write(2)]).toEqual([{ output: 7 }, 7]);
  });

  it('no call fails while a grpc-js server closes connections at their maximum age', async () => {
    const { address } = await grpcJsServer({ 'grpc.max_connection_age_ms': 50 });
    const { unaryCall } = clientOf([address], { codecs: [protobufCodec(interopRoot)] }).client.service(interop);
    const { failures } = await callDuring(
      () => unaryCall({ responseSize: 1 }),
      async (more) => {
        for (let round = 0; round < budget(4, 10); round++) await more();
      },
    );
    expect(failures).toEqual([]);
  });
});

it.each(['', 'await client.close();'])(
  'keeps the process alive only until its calls finish (last statement: "%s")',
  async (last) => {
    const { address } = await serveRawHttp2(echo);
    const program = `
      import { defineService, jsonCodec, method, type } from './src/entries/rpc.ts';
      import { grpcClient } from './src/entries/rpc/grpc.ts';
      const client = grpcClient({ servers: ['${address}'], codecs: [jsonCodec()], timeoutMs: 6e5, connectTimeoutMs: 6e5 });
      const { write } = client.service(defineService('kinds', { write: method({ input: type(), output: type() }) }));
      const outputs = [await write(1), await write(2)];
      ${last}
      console.log(outputs.join());`;
    const { stdout } = await promisify(execFile)(process.execPath, [
      '--conditions=quorate-source',
      '--input-type=module',
      '-e',
      program,
    ]);
    expect(stdout).toBe('1,2\n');
  },
);

it('a batch of 9,000 calls does not cost its connection', async () => {
  const write = () => {};
  const services = [implement(kinds, { write, read: write, upload: write, download: () => [], chat: () => [] })];
  const client = clientOf([(await serve({ services })).grpc.address]);
  const calls = Array.from({ length: 9000 }, (_, n) => client.write(n, { timeoutMs: 60_000 }));
  expect(await Promise.all(calls)).toHaveLength(9000);
});
