import { execFile } from 'node:child_process';
import { describe, expect, it } from 'vitest';
import { findProgram, isInstalled } from '../../../support/servers/installed.ts';
import { shop } from '../protobuf/shop.ts';
import { guard, SERVICES } from './reflection-scene.ts';
import { serve } from './scene.ts';

describe.runIf(isInstalled('grpcurl'))('grpcurl without a .proto file', () => {
  async function grpcurl(data: string, ...words: string[]): Promise<string> {
    const { grpc } = await serve({ services: [shop], middleware: [guard] });
    const flags = ['-plaintext', '-H', 'authorization: yes', ...(data === '' ? [] : ['-d', data])];
    return new Promise((resolve, reject) =>
      execFile(findProgram('grpcurl')!, [...flags, grpc.address, ...words], { env: {} }, (error, output) =>
        error === null ? resolve(output) : reject(new Error(error.message)),
      ),
    );
  }

  const valuesOf = (output: string): unknown => JSON.parse(`[${output.replaceAll('}\n{', '},{')}]`);

  it('lists the services', async () => {
    expect((await grpcurl('', 'list')).trim().split('\n')).toEqual(SERVICES);
  });

  it.each([
    [[], 'rpc ServerReflectionInfo ( stream .grpc.reflection.v1alpha.ServerReflectionRequest )'],
    [['shop.Stock.Watch'], 'returns ( stream .shop.Item )'],
    [['shop.Everything'], 'map<sint32, .shop.Color> by_sint32'],
    [['old.Record'], 'repeated group LineItem = 8'],
    [['grpc.health.v1.HealthListResponse'], 'map<string, .grpc.health.v1.HealthCheckResponse> statuses = 1'],
  ])('describes %j', async (symbol, line) => {
    expect(await grpcurl('', 'describe', ...symbol)).toContain(line);
  });

  const item = { itemName: 'a', count: '9007199254740993' };
  const everything = {
    byUint64: { '18446744073709551615': 'a' },
    maybeCount: '0',
    record: { recordId: 1, lineitem: [{ unitPrice: -1 }] },
    entry: { told: 0, needed: '', next: { needed: 'a' } },
    knownTimestamp: '2030-01-31T12:00:00Z',
    knownStruct: { a: [1, null] },
  };

  it.each([
    ['shop.Stock/Reserve', [item], [{ ...item, count: '9007199254740994' }]],
    ['shop.Stock/Watch', [item], [item, item]],
    ['shop.Stock/Load', [item, { count: 2 }], [{ count: '9007199254740995' }]],
    ['shop.Stock/Pass', [item, {}], [item, {}]],
    ['shop.Stock/Reset', [], [{}]],
    ['shop.Stock/EchoAll', [everything], [everything]],
    ['grpc.health.v1.Health/Check', [{ service: 'shop.Stock' }], [{ status: 'SERVING' }]],
  ])('calls %s', async (name, sent, expected) => {
    expect(valuesOf(await grpcurl(sent.map((value) => JSON.stringify(value)).join(' '), name))).toEqual(expected);
  });
});
