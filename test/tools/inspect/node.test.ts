import { once } from 'node:events';
import fs from 'node:fs/promises';
import { request, type IncomingMessage, type RequestListener, type ServerResponse } from 'node:http';
import { syncBuiltinESMExports } from 'node:module';
import { connect } from 'node:net';
import { expect, it, onTestFinished, vi } from 'vitest';
import { systemClock } from '../../../src/entries/core.ts';
import { inspect, type InspectOptions, type Part } from '../../../src/entries/inspect.ts';
import { inspectionListener, openInspection, type OpenInspectionOptions } from '../../../src/entries/inspect/node.ts';
import { MemoryNetwork } from '../../../src/entries/transport/memory.ts';
import { disksPart } from '../../../src/tools/inspect/node/parts.ts';
import { QueuesFixture } from '../queues.ts';
import { bearer, TOKEN } from './ask.ts';
import { listen } from './serve.ts';

const part: Part = { status: () => ({ count: 1 }) };

async function open(options?: OpenInspectionOptions): Promise<string> {
  const inspection = await openInspection({ part }, options);
  onTestFinished(() => inspection.close());
  return inspection.url;
}

it('the inspection server listens on loopback by default, and adds a `process` part', async () => {
  const url = await open();
  expect(url).toMatch(/^http:\/\/127\.0\.0\.1:\d+\/$/);
  const { parts } = (await (await fetch(`${url}status`)).json()) as { parts: Record<string, Part> };
  expect(parts).toMatchObject({ part: { status: { count: 1 } }, process: { status: { pid: process.pid } } });
});

it('requires a token to listen on a non-loopback address', async () => {
  await expect(openInspection({ part }, { host: '0.0.0.0' })).rejects.toThrow(
    'token is undefined; it must be set, because other machines can reach the inspection at 0.0.0.0',
  );
});

it('refuses `token: false` on a non-loopback address', async () => {
  await expect(openInspection({ part }, { host: '0.0.0.0', token: false })).rejects.toThrow('token is false');
});

it.each<[OpenInspectionOptions, string]>([
  [{}, '"ann"'],
  [{ token: false }, ''],
])('with the options %j, the server shows the input of a dead job as %j', async (options, input) => {
  const scene = new QueuesFixture();
  await scene.addDeadJobs('mail', ['ann']);
  await using inspection = await openInspection({ jobs: scene.jobs }, options);
  const status: unknown = await (await fetch(`${inspection.url}status/jobs`)).json();
  expect(status).toMatchObject({ queues: [{ deadLetters: [{ input }] }] });
});

it('answers a probe while many connections are idle', async () => {
  const url = await open();
  for (let count = 0; count < 150; count++) {
    const socket = connect(Number(new URL(url).port), '127.0.0.1').on('error', () => {});
    onTestFinished(() => void socket.destroy());
    await once(socket, 'connect');
  }
  expect((await fetch(`${url}livez`)).status).toBe(200);
});

it('accepts all options of `inspect`, including `path`', async () => {
  const options: Required<InspectOptions> = {
    onError: () => {},
    log: () => {},
    token: TOKEN,
    payloads: 'none',
    hosts: ['ops.example.com'],
    path: '/cluster',
    metrics: { render: () => ({ contentType: 'text/plain', body: '' }) },
    onCommand: () => {},
    transport: new MemoryNetwork().transport('a'),
    clock: systemClock,
  };
  const url = await open({ ...options, host: '127.0.0.1', port: 0 });
  expect((await fetch(`${url}cluster/metrics`)).status).toBe(200);
});

it('rejects with `address-in-use` and a hint when the port is taken', async () => {
  const port = Number(new URL(await open()).port);
  await expect(openInspection({ part }, { port })).rejects.toMatchObject({
    code: 'address-in-use',
    message: expect.stringContaining('choose another port'),
  });
});

it('the inspection server closes without waiting for open event streams', async () => {
  const inspection = await openInspection({ part });
  const { body } = await fetch(`${inspection.url}events`, { headers: { accept: 'text/event-stream' } });
  const reader = body!.getReader();
  await reader.read();
  await inspection.close();
  await inspection.close();
  await expect(fetch(inspection.url)).rejects.toThrow();
  await reader.cancel().catch(() => {}); // the stream may have ended or been reset
});

it('returns 431 for oversized headers', async () => {
  const url = await open();
  expect((await fetch(url, { headers: { 'x-long': 'x'.repeat(9000) } })).status).toBe(431);
});

it('rejects a foreign Host header even on a loopback connection', async () => {
  const { hostname, port } = new URL(await open());
  const asked = request({ hostname, port, path: '/status', headers: { host: 'evil.example' } }).end();
  const [response] = (await once(asked, 'response')) as [IncomingMessage];
  response.resume();
  expect(response.statusCode).toBe(403);
});

type FrameworkRequest = IncomingMessage & { originalUrl?: string; body?: unknown };

/** Strips the mount path and parses the body before calling the listener, like Express with `express.json()`. */
function mounted(path: string, listener: RequestListener): RequestListener {
  const pass = async (incoming: FrameworkRequest, outgoing: ServerResponse): Promise<void> => {
    incoming.originalUrl = incoming.url!;
    incoming.url = incoming.url!.slice(path.length).replace(/^(?!\/)/, '/');
    let text = '';
    for await (const chunk of incoming) text += String(chunk);
    incoming.body = text === '' ? {} : JSON.parse(text);
    listener(incoming, outgoing);
  };
  return (incoming, outgoing) => void pass(incoming, outgoing);
}

it('works when mounted under a path by a framework that has already parsed the body', async () => {
  const counter = {
    ...part,
    commands: {
      add: { description: 'Adds.', args: { by: { type: 'number', description: 'how much' } }, run: ({ by }) => by },
    },
  } satisfies Part;
  const inspection = inspect({ counter }, { token: TOKEN });
  const url = await listen(mounted('/tools', inspectionListener(inspection)));
  const first = await fetch(`${url}/tools`);
  expect([first.url, first.status]).toEqual([`${url}/tools/`, 200]);
  expect(await first.text()).toContain('<!doctype html>');
  const headers = { ...bearer, 'content-type': 'application/json' };
  const given = { method: 'POST', headers, body: '{"by":3}' };
  expect(await (await fetch(`${url}/tools/commands/counter/add`, given)).json()).toMatchObject({ result: 3 });
});

it('does not redirect when served at the root without a framework', async () => {
  await using inspection = inspect({ part }, { token: false });
  expect((await fetch(await listen(inspectionListener(inspection)), { redirect: 'manual' })).status).toBe(200);
});

it('shows the disk space available to this process for each journal', async () => {
  const statfs = vi.spyOn(fs, 'statfs').mockResolvedValue({ frsize: 10, blocks: 9, bfree: 5, bavail: 3 } as never);
  syncBuiltinESMExports();
  onTestFinished(() => {
    statfs.mockRestore();
    syncBuiltinESMExports();
  });
  const memberIn = (directory: string) => ({ ...part, journal: { directory } });
  const jobs = { ...part, queue() {}, queues() {}, engine: { counts() {} }, member: memberIn('c') };
  const disks = disksPart({ part, a: memberIn('a'), b: Promise.resolve(memberIn('b')), jobs });
  await Promise.resolve();
  expect(await disks.status()).toEqual([...'abc'].map((directory) => ({ directory, bytes: 90, freeBytes: 30 })));
});

/** The invalid `payloads` makes the call fail right after host validation, so no DNS lookup happens. */
const checkHost = (host: string) => openInspection({ part }, { host, payloads: 'some' as never });

it.each(['localhost.example.com', 'localhost-2', '127.example.com', '127.0.0.1.example.com', '127.0.0.256'])(
  'requires a token for %s, which only resembles a loopback address',
  (host) => expect(checkHost(host)).rejects.toMatchObject({ option: 'token' }),
);

it.each(['localhost', 'localhost.', 'localhost.localdomain', 'localhost6', '127.0.0.255', '127.1', '::1'])(
  'requires no token for the loopback host %s',
  (host) => expect(checkHost(host)).rejects.toMatchObject({ option: 'payloads' }),
);

it('counts disk space in fragments if their size differs from the block size', async () => {
  const statfs = vi.spyOn(fs, 'statfs').mockResolvedValue({ bsize: 2560, frsize: 10, blocks: 9, bavail: 3 } as never);
  syncBuiltinESMExports();
  onTestFinished(() => {
    statfs.mockRestore();
    syncBuiltinESMExports();
  });
  const member = { ...part, journal: { directory: 'a' } };
  expect(await disksPart({ member }).status()).toEqual([{ directory: 'a', bytes: 90, freeBytes: 30 }]);
});
