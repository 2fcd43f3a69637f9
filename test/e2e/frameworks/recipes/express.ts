// Express
import express from 'express';
import { fetchListener, GracefulServer } from 'quorate/http/node';
import { inspect } from 'quorate/inspect';
import { httpHandler } from 'quorate/rpc/http';
import { limiter, metrics, port, rpc } from './parts.ts';

const app = express();
const web = new GracefulServer(app.listen(port), { delayMs: 5000, stopOnSignals: true });
app.get(['/livez', '/readyz', '/metrics'], fetchListener(inspect({ web }, { metrics })));
app.use(async (request, response, next) => {
  const { allowed, headers } = await limiter.consume(request.get('x-api-key'));
  response.set(headers);
  return allowed ? next() : response.sendStatus(429);
});
app.use('/rpc', fetchListener(httpHandler(rpc)));
app.use(express.json()); // and your own routes
