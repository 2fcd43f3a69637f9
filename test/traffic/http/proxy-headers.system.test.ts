import { describe, expect, it } from 'vitest';
import { ProxyFixture, serveRaw } from './proxy-fixture.ts';
import { OK } from './proxy-headers-fixtures.ts';

describe('a proxied response', () => {
  it('keeps all of its 2,100 headers', async () => {
    const bench = await ProxyFixture.start([
      await serveRaw(`${OK}${'a: 1\r\n'.repeat(2100)}Content-Length: 0\r\n\r\n`),
    ]);
    expect((await bench.raw('GET / HTTP/1.0\r\n\r\n')).match(/^a: 1/gm)).toHaveLength(2100);
  });
});
