// A Redis snapshot of an app with the stored fields that 1.1.0 added.
import { startUncompressedRedis } from './app-1.0-redis.js';
import { newFieldsIn } from './support/app-1.1/index.js';

export const { make, check } = newFieldsIn(startUncompressedRedis, [
  'cancellations',
  'children',
  'completions',
  'failures',
]);
