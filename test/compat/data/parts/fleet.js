// The keys of a fleet: a stateless program, the sources of deployed versions, and a host that is still downloading.
import { execFileSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import { once } from 'node:events';
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import { join } from 'node:path';
import { memoryStore } from 'quorate/coordination';
import { Fleet, openAgent } from 'quorate/supervisor';
import { assertStored } from './support/stored-format.js';
import { same, temporary, until } from './support/tools.js';

const LATEST = 11;
const rollout = { settleMs: 0, watchMs: 0, canaryMs: 0 };
const planOn = (...hosts) => ({ programs: { web: { command: ['sleep', '170'], stateless: true, hosts } } });
const statusOf = async (fleet, name) => (await fleet.status()).hosts.find(({ host }) => host === name);

async function serve(listener) {
  const server = createServer(listener).listen(0, '127.0.0.1');
  await once(server, 'listening');
  return `http://127.0.0.1:${server.address().port}`;
}

/** Runs `work` while a host that has only version 1 is in the fleet. */
async function withHost(fleet, host, work) {
  const versions = temporary();
  mkdirSync(join(versions, '1'));
  const agent = await openAgent({ directory: temporary(), versions, version: '1' });
  try {
    fleet.join(agent, host);
    await work(agent);
  } finally {
    await agent.close();
  }
}

export async function make(folder) {
  const files = temporary();
  writeFileSync(join(files, 'server.js'), '');
  const archive = execFileSync('tar', ['-cz', '--numeric-owner', '-C', files, 'server.js']);
  const sha256 = createHash('sha256').update(archive).digest('hex');
  let isStalled = false;
  const origin = await serve((_, response) => isStalled || response.end(archive));
  const store = memoryStore();
  const fleet = new Fleet(store, 'shop', { rollout });
  await fleet.set(planOn('first'));
  await withHost(fleet, 'first', async () => {
    await until('the program runs', async () => (await statusOf(fleet, 'first'))?.programs[0]?.version === '1');
    for (let version = 2; version <= LATEST; version++) {
      await fleet.deploy(`${version}`, { url: `${origin}/${version}.tgz`, sha256 });
      await until(`version ${version} runs`, async () => (await fleet.status()).rollout?.phase === 'done');
    }
    isStalled = true;
    await fleet.set(planOn('first', 'late'));
    await withHost(fleet, 'late', async () => {
      await until('the late host downloads', async () => (await statusOf(fleet, 'late'))?.downloading);
      const { entries } = await store.list('fleets/');
      writeFileSync(
        join(folder, 'keys.json'),
        JSON.stringify(
          entries.map(({ key, text }) => [key, text]),
          null,
          1,
        ),
      );
    });
  });
  assertStored(folder, ['stateless', 'downloading', 'sources', /\/2\.tgz/, /\/11\.tgz/]);
  return { origin, archive: archive.toString('base64') };
}

export async function check(folder, expected) {
  const origin = await serve((_, response) => response.end(Buffer.from(expected.archive, 'base64')));
  const store = memoryStore();
  for (const [key, text] of JSON.parse(readFileSync(join(folder, 'keys.json'), 'utf8')))
    await store.put(key, text.replaceAll(expected.origin, origin));
  const fleet = new Fleet(store, 'shop', { rollout });
  same((await statusOf(fleet, 'late')).downloading, `${LATEST}`, 'the download of the late host');
  await withHost(fleet, 'late', (agent) =>
    until(
      'the host runs the version from the stored source',
      () => agent.status().programs[0]?.version === `${LATEST}`,
    ),
  );
}
