import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, expect, it } from 'vitest';
import { openApp } from '../../../../src/entries/app.ts';
import { freePorts } from '../../../e2e/process/free-ports.ts';
import { authority } from '../../../transport/tls-setup.ts';

const directory = mkdtempSync(join(tmpdir(), 'quorate-app-'));
afterAll(() => rmSync(directory, { recursive: true, force: true }));

it('a member serves clients that share a TLS certificate with each other or with the member', async () => {
  const [port] = await freePorts(1);
  const url = `quorate://a=127.0.0.1:${port}`;
  const own = await authority.issue('a');
  const shared = await authority.issue('web');
  await using member = await openApp(url, { id: 'a', directory, tls: own });
  const clients = await Promise.all([shared, shared, own].map((tls) => openApp(url, { tls })));
  await Promise.all(clients.map((client, at) => client.store.put(`key${at}`, '')));
  await Promise.all(clients.map((client) => client.close()));
  expect((await member.store.list('key')).entries).toHaveLength(3);
});
