// A fetch and a reverse proxy for several servers: turns, retries, draining, cookies, forwarding headers, errors.
import assert from 'node:assert/strict';
import { balancedFetch } from 'quorate/http';
import { reverseProxy } from 'quorate/http/node';
import { serve } from '../../../program-support/ports.js';
import { done, fails } from '../../../program-support/tools.js';

const busy = new Set();
const open = (name) =>
  serve((request, response) => {
    response.statusCode = busy.has(name) ? 503 : 200;
    response.end(JSON.stringify({ name, path: request.url, forwardedFor: request.headers['x-forwarded-for'] }));
  });
const [a, b] = [await open('a'), await open('b')];
const api = balancedFetch({ servers: [a.url, { url: b.url, weight: 1 }], origin: 'http://api' });
const names = async (ask, times = 4) => {
  const found = new Set();
  for (let i = 0; i < times; i++) found.add((await (await ask()).json()).name);
  return [...found].sort();
};
assert.deepEqual(await names(() => api.fetch('/users/1')), ['a', 'b']);
assert.equal((await (await api.fetch('http://api/users/1?full')).json()).path, '/users/1?full');
await api.drain(a.url);
assert.deepEqual(await names(() => api.fetch('/')), ['b']);
api.resume(a.url);
busy.add('b');
assert.deepEqual(await names(() => api.fetch('/'), 2), ['a'], 'a GET is sent to another server');
api.setServers([b.url]);
const posted = await api.fetch('/', { method: 'POST', body: 'x' });
assert.deepEqual([posted.status, (await posted.json()).name], [503, 'b']);
busy.clear();

const proxy = reverseProxy({
  servers: [a.url, b.url],
  sticky: { cookie: 'SRV', secret: 'at least sixteen bytes long' },
  onError() {},
});
const front = await serve(proxy);
const first = await fetch(`${front.url}/cart`);
const { name, path, forwardedFor } = await first.json();
assert.deepEqual([path, forwardedFor], ['/cart', '127.0.0.1']);
const [cookie] = first.headers.get('set-cookie').split(';');
assert.match(cookie, /^SRV=/);
assert.deepEqual(await names(() => fetch(front.url, { headers: { cookie } })), [name]);

await Promise.all([a.stop(), b.stop()]);
assert.ok((await fails(() => api.fetch('/'), 'no-answer')).attempts.length > 0);
const broken = await fetch(front.url);
assert.deepEqual([broken.status, (await broken.text()).length > 0], [502, true]);
await Promise.all([api.close(), proxy.close(), front.stop()]);
await fails(() => api.fetch('/'), 'closed');
done();
