// A Redis snapshot of an app.
import { startRedis } from './services-redis.js';
import { appIn } from './support/app.js';

export const { make, check } = appIn(startRedis, { hasSagas: false });
