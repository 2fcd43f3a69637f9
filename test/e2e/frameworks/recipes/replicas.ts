// Replicas with one limit in PostgreSQL
import Fastify from 'fastify';
import pg from 'pg';
import { GracefulServer, stopOnSignals } from 'quorate/http/node';
import { SqlRateLimiter } from 'quorate/resilience';
import { postgresDatabase } from 'quorate/sql';

const pool = new pg.Pool({ connectionString: process.env['DATABASE_URL'] });
const limiter = new SqlRateLimiter({ database: postgresDatabase(pool), limit: 30, windowMs: 60_000, members: 3 });
const app = Fastify();
app.addHook('onRequest', async (request, reply) => {
  const { allowed, headers } = await limiter.consume(String(request.headers['x-api-key']));
  reply.headers(headers);
  if (!allowed) await reply.code(429).send({ error: 'too many requests' });
});
app.get('/', async () => ({ replica: process.pid }));
stopOnSignals(() => pool.end());
new GracefulServer(app.server, { stopOnSignals: true });
await app.listen({ host: '0.0.0.0', port: Number(process.env['PORT']) });
