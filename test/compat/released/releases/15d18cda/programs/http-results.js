// Two results that differ from 0.3.0: a 403 is not a vote, and the caller's signal also aborts a response body.
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer } from 'node:http';
import { gather, majority } from 'quorate/quorum';
import { TimeLimit } from 'quorate/resilience';
import { done, fails } from '../../../program-support/tools.js';

await fails(
  () => gather(async () => new Response(null, { status: 403 }), majority(['a', 'b', 'c'])),
  'quorum-not-reached',
);

const server = createServer((_, response) => {
  response.write('first');
  setTimeout(() => response.end('last'), 20_000).unref();
}).listen(0, '127.0.0.1');
await once(server, 'listening');
const caller = new AbortController();
const download = (signal) => fetch(`http://127.0.0.1:${server.address().port}`, { signal });
const response = await new TimeLimit({ timeoutMs: 60_000 }).run(download, { signal: caller.signal });
const body = response.text();
caller.abort();
await assert.rejects(body, { name: 'AbortError' });
server.close().closeAllConnections();
done();
