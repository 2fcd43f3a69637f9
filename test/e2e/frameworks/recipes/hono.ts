// Hono
import { createServer } from 'node:http';
import { Hono } from 'hono';
import { fetchListener, GracefulServer } from 'quorate/http/node';
import { inspect } from 'quorate/inspect';
import { httpHandler } from 'quorate/rpc/http';
import { limiter, metrics, port, rpc } from './parts.ts';

const app = new Hono();
const server = createServer(fetchListener(app.fetch)).listen(port);
const web = new GracefulServer(server, { delayMs: 5000, stopOnSignals: true });
const probes = inspect({ web }, { metrics });
app.on('GET', ['/livez', '/readyz', '/metrics'], (c) => probes(c.req.raw));
app.use(async (c, next) => {
  const { allowed, headers } = await limiter.consume(c.req.header('x-api-key'));
  if (allowed) await next();
  else c.res = c.body(null, 429);
  for (const [name, value] of Object.entries(headers)) c.header(name, value);
});
const calls = httpHandler(rpc, { prefix: '/rpc' });
app.all('/rpc/*', (c) => calls(c.req.raw, c));
