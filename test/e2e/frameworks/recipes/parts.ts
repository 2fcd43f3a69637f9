// parts.ts
import { setInterval } from 'node:timers/promises';
import { stopOnSignals } from 'quorate/http/node';
import { Metrics, rpcMetrics } from 'quorate/metrics';
import { RateLimiter } from 'quorate/resilience';
import { callMetrics, defineService, implement, method, rpcServer, type } from 'quorate/rpc';

export const port = Number(process.env['PORT'] ?? 8080);
export const limiter = new RateLimiter({ limit: 100, windowMs: 60_000 });

const methods = {
  hello: method({ input: type<string>(), output: type<string>() }),
  ticks: method({ output: type<string>(), stream: 'server' }),
};
const greeter = defineService('greeter', methods);
const service = implement(greeter, {
  hello: (name) => `Hello ${name}`,
  ticks: (_, { signal }) => setInterval(1000, 'tick', { signal }),
});
const calls = callMetrics();
export const rpc = rpcServer({ services: [service], middleware: [calls] });
stopOnSignals(() => rpc.close()); // after the HTTP server, which is added later

export const metrics = new Metrics();
metrics.add(rpcMetrics(calls));
