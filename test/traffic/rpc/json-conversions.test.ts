import { describe, expect, it } from 'vitest';
import { z } from 'zod';
import { resetWarnings } from '../../../src/base/core/report.ts';
import { defineService, implement, jsonCodec, method, rpcServer, type } from '../../../src/entries/rpc.ts';
import { catchWarnings } from '../../support/warnings.ts';
import { TRANSPORTS } from './promises/transports.ts';

const restored = z.object({ at: z.coerce.date() });
const orders = defineService('orders', {
  bare: method({ input: type<{ at: unknown }>(), output: type<{ at: unknown }>() }),
  checked: method({ input: restored, output: restored }),
});

describe.each(['TCP', 'fetch'])('JSON over %s', (protocol) => {
  async function warningsOf(name: 'bare' | 'checked', at: unknown): Promise<string[]> {
    resetWarnings();
    const warnings = catchWarnings();
    const answer = () => ({ at: at as Date });
    const server = rpcServer({ services: [implement(orders, { bare: answer, checked: answer })] });
    const { client } = await TRANSPORTS[protocol]!.connect([server], { codecs: [jsonCodec()] });
    for (let call = 0; call < 2; call++) await client.service(orders)[name](answer());
    return warnings.map(({ message }) => message);
  }

  it('warns once on each side, with the path, of a Date in a `type<T>()`', async () => {
    expect(await warningsOf('bare', new Date(0))).toEqual(
      ['input', 'output'].map((side) => expect.stringMatching(`^the ${side} of orders/bare has a Date.*\\(at at\\)`)),
    );
  });

  it('does not warn of plain data, or of a Date that a schema restores', async () => {
    expect([await warningsOf('bare', 'noon'), await warningsOf('checked', new Date(0))]).toEqual([[], []]);
  });
});
