import { SqlRateLimiter } from 'quorate/resilience';
import { Database } from 'quorate/sql';
import { VirtualClock } from 'quorate/testing';

export function hangingLimiter() {
  const [clock, pool] = [new VirtualClock(), { taken: 0 }];
  const database = new Database({ dialect: 'postgres', connect: () => new Promise(() => pool.taken++) });
  return { clock, pool, limiter: new SqlRateLimiter({ database, limit: 1, windowMs: 1000, clock, onError() {} }) };
}
