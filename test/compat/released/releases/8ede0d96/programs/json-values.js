// Values that JSON or MessagePack change, as inputs, outputs and items of streams.
import assert from 'node:assert/strict';
import { defineService, implement, method, rpcServer, type } from 'quorate/rpc';
import { httpClient, httpHandler } from 'quorate/rpc/http';
import { done } from '../../../program-support/tools.js';

const report = { ratios: [NaN, -Infinity, undefined], since: new Date(NaN), failure: new Error('lost') };
const arrived = { ratios: [null, null, null], since: null, failure: {} };
const reports = defineService('reports', {
  echo: method({ input: type(), output: type() }),
  last: method({ output: type() }),
  all: method({ output: type(), stream: 'server' }),
});
const handlers = {
  echo: (input) => input,
  last: () => report,
  async *all() {
    yield report;
  },
};
const handle = httpHandler(rpcServer({ services: [implement(reports, handlers)] }));
const fetch = (path, init) => handle(new Request(`http://localhost${path}`, init));

const json = httpClient({ fetch }).service(reports);
assert.deepEqual(await json.echo(report), arrived);
assert.deepEqual(await json.last(), arrived);
const items = [];
for await (const item of json.all()) items.push(item);
assert.deepEqual(items, [arrived]);

const packed = httpClient({ fetch, type: 'application/msgpack' }).service(reports);
assert.equal(await packed.echo('😀'.repeat(40).slice(0, 61)), `${'😀'.repeat(30)}\ufffd`);
done();
