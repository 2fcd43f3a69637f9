import { expect, it } from 'vitest';
import { defineService, implement, method, rpcServer, type } from '../../../src/entries/rpc.ts';
import { httpHandler } from '../../../src/entries/rpc/http.ts';
import { VirtualClock } from '../../../src/tools/testing/virtual-clock.ts';

it.each([
  ['content-length', '1000000000', 'too-large'],
  ['timeout-ms', '2000', 'timeout'],
])(
  'a request with the header `%s: %s` is rejected with `%s` even if its body never arrives',
  async (name, value, code) => {
    const clock = new VirtualClock();
    const services = [implement(defineService('s', { save: method({ input: type() }) }), { save() {} })];
    const headers = { 'content-type': 'application/json', [name]: value };
    const init = { method: 'POST', headers, body: new ReadableStream(), duplex: 'half' };
    const response = httpHandler(rpcServer({ services, clock, log() {} }))(
      new Request('http://localhost/s/save', init),
    );
    await clock.run(2100);
    expect(await (await response).json()).toMatchObject({ code, outcome: 'failed' });
  },
);
