import { once } from 'node:events';
import { readFile } from 'node:fs/promises';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { fileURLToPath } from 'node:url';
import { build } from 'esbuild';

/** A web server for the files of the page. It takes no part in bookings: pages call the members. */
export interface Site extends AsyncDisposable {
  readonly origin: string;
}

/**
 * Bundles the page, and serves it on a free port of this machine.
 *
 * @param webSockets - the addresses of the members, by id
 */
export async function openSite(webSockets: Readonly<Record<string, string>>): Promise<Site> {
  const { outputFiles } = await build({
    entryPoints: [fileURLToPath(new URL('./page/page.ts', import.meta.url))],
    define: { MEMBERS: JSON.stringify(webSockets) },
    bundle: true,
    format: 'esm',
    target: 'es2022',
    write: false,
  });
  const read = (name: string): Promise<string> => readFile(new URL(`page/${name}`, import.meta.url), 'utf8');
  const files = new Map([
    ['/', { type: 'text/html', text: await read('index.html') }],
    ['/page.css', { type: 'text/css', text: await read('page.css') }],
    ['/page.js', { type: 'text/javascript', text: outputFiles[0]!.text }],
  ]);
  const server = createServer(({ url = '/' }, response) => {
    const file = files.get(url.split('?', 1)[0]!);
    if (file === undefined) response.writeHead(404).end();
    else response.writeHead(200, { 'content-type': `${file.type}; charset=utf-8` }).end(file.text);
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  return {
    origin: `http://127.0.0.1:${(server.address() as AddressInfo).port}`,
    async [Symbol.asyncDispose]() {
      server.close().closeAllConnections();
      await once(server, 'close');
    },
  };
}
