import { describe, expect, it } from 'vitest';
import { serve } from './response-watcher-fixtures.ts';

const MEBIBYTE = 1 << 20;

describe('a balancedFetch response', () => {
  it('streams with backpressure to a slow reader', async () => {
    let sentBytes = 0;
    const { api, inFlight } = await serve((_, response) => {
      const send = (): void => {
        while (sentBytes < 64 * MEBIBYTE && response.write(Buffer.alloc(MEBIBYTE))) sentBytes += MEBIBYTE;
        if (sentBytes >= 64 * MEBIBYTE) response.end();
      };
      response.on('drain', () => {
        sentBytes += MEBIBYTE;
        send();
      });
      send();
    });
    const response = await api.fetch('/');
    const reader = response.body!.getReader();
    const first = await reader.read();
    expect(first.value!.length).toBeGreaterThan(0);
    expect(sentBytes).toBeLessThan(32 * MEBIBYTE);
    expect(inFlight()).toBe(1);
    let read = first.value!.length;
    for (let next = await reader.read(); !next.done; next = await reader.read()) read += next.value.length;
    expect(read).toBe(sentBytes);
    expect(inFlight()).toBe(0);
  });
});
