import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { build } from 'tsup';
import { expect, it } from 'vitest';
import { WebSocket } from 'ws';
import type * as portable from '../../src/entries/transport/websocket.ts';
import { StreamBench } from './stream-bench.ts';
import { watch } from './transport-suite.ts';
import { ws } from './websocket-kinds.ts';

it('quorate/transport/websocket bundles for browsers, and the bundle reaches a node', async () => {
  const folder = mkdtempSync(join(tmpdir(), 'quorate-browser-'));
  const bench = new StreamBench(ws());
  try {
    // The build fails if the bundle imports a Node.js module.
    await build({
      entry: { page: 'src/entries/transport/websocket.ts' },
      outDir: folder,
      config: false,
      format: 'esm',
      platform: 'browser',
      target: 'es2022',
      noExternal: [/.*/],
      outExtension: () => ({ js: '.mjs' }),
      silent: true,
    });
    const { openWebSocketTransport } = (await import(pathToFileURL(join(folder, 'page.mjs')).href)) as typeof portable;
    const a = await bench.node('a');
    const atA = watch(a.channel('c'));
    const page = await openWebSocketTransport({ id: 'p', cluster: 'test', addresses: { a: a.address! }, WebSocket });
    bench.open.push(page);
    await page.connected('a');
    page.channel('c').send('a', 'hello');
    await atA.count(1);
    expect(atA.messages).toEqual([{ from: 'p', message: 'hello' }]);
  } finally {
    await bench.reset();
    rmSync(folder, { recursive: true, force: true });
  }
});
