import * as grpcJs from '@grpc/grpc-js';
import { describe, expect, it } from 'vitest';
import { meaningOf } from '../../../../src/entries/core.ts';
import { defineService, method, protobufCodec, type Metadata } from '../../../../src/entries/rpc.ts';
import type { GrpcClientOptions } from '../../../../src/entries/rpc/grpc.ts';
import { Authority } from '../../../transport/certificates.ts';
import { yieldThenHang, clientOf, drain, failureOf } from './client-scene.ts';
import { INITIAL, interop, interopRoot, ofSize, TRAILING, type Message } from './interop.ts';
import { connectNodeServer, grpcJsServer, ourServer, type PeerServer } from './peer-servers.ts';

const [IN, OUT] = [
  [27_182, 8, 1828, 45_904],
  [31_415, 9, 2653, 58_979],
];
const sizeOf = ({ payload }: Message) => payload?.body.length;

function connect(server: PeerServer, options: Partial<GrpcClientOptions> = {}) {
  const { client } = clientOf([server.address], { codecs: [protobufCodec(interopRoot)], ...options });
  return { ...server, client, ...client.service(interop) };
}

describe.each([
  ['grpc-js', () => grpcJsServer()],
  ['connect-node', connectNodeServer],
  ['our server', ourServer],
])('the interop cases against %s', (_, open) => {
  describe.each([undefined, 'gzip'] as const)('with the compression %s', (compression) => {
    const start = async () => connect(await open(), { compression });

    it('makes a unary call with an empty message', async () => {
      expect(await (await start()).emptyCall()).toBeUndefined();
    });

    it('makes a unary call with a large message', async () => {
      const answer = await (await start()).unaryCall({ ...ofSize(271_828), responseSize: 314_159 });
      expect(sizeOf(answer)).toBe(314_159);
    });

    it('sends a stream', async () => {
      expect(await (await start()).streamingInputCall(IN.map(ofSize))).toEqual({ aggregatedPayloadSize: 74_922 });
    });

    it('reads a stream', async () => {
      const request = { responseParameters: OUT.map((size) => ({ size })) };
      const { items, error } = await drain((await start()).streamingOutputCall(request));
      expect([items.map(sizeOf), error]).toEqual([OUT, undefined]);
    });

    it('gets the answer to each item before it sends the next', async () => {
      const [answered, sizes] = [OUT.map(() => Promise.withResolvers<void>()), [] as unknown[]];
      async function* requests() {
        for (const [at, size] of OUT.entries()) {
          yield { ...ofSize(IN[at]), responseParameters: [{ size }] };
          await answered[at]!.promise;
        }
      }
      for await (const answer of (await start()).fullDuplexCall(requests()))
        answered[sizes.push(sizeOf(answer)) - 1]!.resolve();
      expect(sizes).toEqual(OUT);
    });

    it('makes a call with two empty streams', async () => {
      expect(await drain((await start()).fullDuplexCall([]))).toEqual({ items: [] });
    });
  });

  const start = async () => connect(await open());

  it('cancels a call before its first item', async () => {
    const [{ streamingInputCall, streams }, controller] = [await start(), new AbortController()];
    const ended = failureOf(streamingInputCall(yieldThenHang(), { signal: controller.signal }));
    await expect.poll(streams).toBe(1);
    controller.abort();
    expect(await ended).toBe(controller.signal.reason);
    await expect.poll(streams).toBe(0);
  });

  it('cancels a call when its reader stops after the first response', async () => {
    const { fullDuplexCall, streams } = await start();
    for await (const _ of fullDuplexCall(yieldThenHang({ responseParameters: [{ size: 31_415 }] }))) {
      expect(streams()).toBe(1);
      break;
    }
    await expect.poll(streams).toBe(0);
  });

  it('gives up on a silent server at the deadline', async () => {
    const { fullDuplexCall, emptyCall } = await start();
    await emptyCall();
    const { error } = await drain(fullDuplexCall(yieldThenHang(ofSize(27_182)), { timeoutMs: 50 }));
    expect(error).toMatchObject({ code: 'timeout' });
  });

  it.each(['unary', 'duplex'])('gets the headers and trailers of a %s call', async (kind) => {
    const [{ unaryCall, fullDuplexCall }, got] = [await start(), [] as unknown[]];
    const metadata = { [INITIAL]: 'test_initial_metadata_value', [TRAILING]: 'q6urqw==' };
    const onMetadata = (given: Metadata, part: string) => got.push([part, given[INITIAL], given[TRAILING]]);
    if (kind === 'unary') await unaryCall({ responseSize: 1 }, { metadata, onMetadata });
    else await drain(fullDuplexCall([{ responseParameters: [{ size: 1 }] }], { metadata, onMetadata }));
    expect(got).toEqual([
      ['headers', metadata[INITIAL], undefined],
      ['trailers', undefined, metadata[TRAILING]],
    ]);
  });

  it('receives every status code with the outcome `unknown`', async () => {
    const { unaryCall } = await start();
    for (let code = 1; code <= 16; code++) {
      const error = await failureOf(unaryCall({ responseStatus: { code, message: 'no' } }));
      expect(meaningOf(error)).toMatchObject({ grpc: code, outcome: 'unknown' });
    }
  });

  it('preserves whitespace and emoji in a status message, for unary calls and streams', async () => {
    const responseStatus = { code: 2, message: '\t\nwhite space,\r\nthe BMP ☺ and beyond 😈\t\n' };
    const { unaryCall, fullDuplexCall } = await start();
    const expected = { message: responseStatus.message };
    expect(await failureOf(unaryCall({ responseStatus }))).toMatchObject(expected);
    expect((await drain(fullDuplexCall(yieldThenHang({ responseStatus })))).error).toMatchObject(expected);
  });

  it.each(['TestService', 'UnimplementedService'])('gets `unknown-method` for a method that %s lacks', async (name) => {
    const lacking = defineService(`grpc.testing.${name}`, { unimplementedCall: method() });
    const { unimplementedCall } = (await start()).client.service(lacking);
    expect(await failureOf(unimplementedCall())).toMatchObject({ code: 'unknown-method' });
  });
});

describe('a client of a grpc-js server with limits', () => {
  it("completes more concurrent calls than the server's stream limit", async () => {
    const { unaryCall } = connect(await grpcJsServer({ 'grpc.max_concurrent_streams': 2 }));
    const sizes = Array.from({ length: 50 }, (_, at) => at + 1);
    const answers = await Promise.all(sizes.map((responseSize) => unaryCall({ responseSize })));
    expect(answers.map(sizeOf)).toEqual(sizes);
  });

  it('receives the status when the server rejects a message mid-upload, and stays usable', async () => {
    const { unaryCall, emptyCall } = connect(await grpcJsServer({ 'grpc.max_receive_message_length': 1000 }));
    expect(await failureOf(unaryCall(ofSize(3 << 20)))).toMatchObject({ code: 'overloaded' });
    expect(await emptyCall()).toBeUndefined();
  });
});

describe('TLS, against grpc-js', () => {
  async function start(isMutual = false) {
    const authority = await Authority.create('shop');
    const { cert, key, ca } = await authority.issue('stock', { names: [{ type: 'dns', value: 'stock.test' }] });
    const own = [{ cert_chain: Buffer.from(cert), private_key: Buffer.from(key) }];
    const server = await grpcJsServer({}, grpcJs.ServerCredentials.createSsl(Buffer.from(ca), own, isMutual));
    return { server, ca, identity: await authority.issue('orders') };
  }

  /** Returns the client's connection error. The call itself keeps waiting. */
  async function refusalOf({ client, emptyCall }: ReturnType<typeof connect>) {
    void failureOf(emptyCall());
    await expect.poll(() => client.status().servers[0]!.state).toBe('failing');
    return client.status().servers[0]!.error;
  }

  it('verifies the certificate against `authority` when dialling an IP address', async () => {
    const { server, ca } = await start();
    expect(await connect(server, { tls: { ca }, authority: 'stock.test:443' }).emptyCall()).toBeUndefined();
  });

  it.each([undefined, 'other.test', '[::1]'])(
    'refuses a certificate that is not for the authority %s',
    async (authority) => {
      const { server, ca } = await start();
      const error = await refusalOf(connect(server, { tls: { ca }, authority }));
      expect(error).toMatchObject({ code: 'dial-failed', cause: { code: 'ERR_TLS_CERT_ALTNAME_INVALID' } });
    },
  );

  it("trusts only the system's CAs when `tls` is empty", async () => {
    const error = await refusalOf(connect((await start()).server, { tls: {}, authority: 'stock.test' }));
    expect(error).toMatchObject({ outcome: 'failed', message: expect.stringContaining('certificate') });
  });

  it('reports `failed` without a client certificate, and connects once setTls() provides one', async () => {
    const { server, ca, identity } = await start(true);
    const connected = connect(server, { tls: { ca }, authority: 'stock.test' });
    expect(await refusalOf(connected)).toMatchObject({ code: 'dial-failed', outcome: 'failed' });
    connected.client.setTls(identity);
    expect(await connected.emptyCall()).toBeUndefined();
  });

  it('mentions the `tls` option in the error when only one side uses TLS', async () => {
    const errors = [
      await refusalOf(connect((await start()).server)),
      await refusalOf(connect(await grpcJsServer(), { tls: {} })),
    ];
    for (const error of errors) expect(error?.message).toContain('agree on tls');
  });
});
