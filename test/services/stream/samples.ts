import type { NewRecord, StreamInfo } from '../../../src/services/stream/engine.ts';

export function infoOf(partitions = 3): StreamInfo {
  return { name: 'orders', id: 's1', partitions, hash: 'murmur2', versioned: false, maxBytes: null, maxAgeMs: null };
}

export function recordOf(id: string, data = '1'): NewRecord {
  return { id, key: null, data, headers: {} };
}
