// Fastify
import Fastify, { type RouteHandler } from 'fastify';
import { fetchListener, GracefulServer, stopOnSignals, type FetchHandler } from 'quorate/http/node';
import { inspect } from 'quorate/inspect';
import { httpHandler } from 'quorate/rpc/http';
import { limiter, metrics, port, rpc } from './parts.ts';

function route(handler: FetchHandler): RouteHandler {
  const listener = fetchListener(handler);
  return (request, reply) => {
    for (const [name, value] of Object.entries(reply.getHeaders())) reply.raw.setHeader(name, value!);
    listener(request.raw, reply.hijack().raw);
  };
}

const app = Fastify();
stopOnSignals(() => app.close()); // runs your onClose hooks, after the last request
const web = new GracefulServer(app.server, { delayMs: 5000, stopOnSignals: true });
const probes = route(inspect({ web }, { metrics }));
for (const path of ['/livez', '/readyz', '/metrics']) app.get(path, probes);
app.register(async (api) => {
  api.addHook('onRequest', async (request, reply) => {
    const { allowed, headers } = await limiter.consume(String(request.headers['x-api-key']));
    reply.headers(headers);
    if (!allowed) await reply.code(429).send();
  });
  api.register(async (calls) => {
    calls.removeAllContentTypeParsers();
    calls.addContentTypeParser('*', async () => {}); // leaves the body unread
    calls.all('/rpc/*', route(httpHandler(rpc, { prefix: '/rpc' })));
  });
});
await app.listen({ host: '0.0.0.0', port });
