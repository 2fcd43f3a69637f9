// Upgrades the three processes of an app one at a time and rolls them back, on every engine. Every second stop is a
// kill. Before it stops, a process leaves work unfinished, which is completed once all three have been replaced.
//   node restarts.mjs OLD NEW [ENGINE ...]
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { temporaryFolder } from '../../lib/environment.mjs';
import { freeAddresses } from '../../lib/ports.mjs';
import { until } from '../../lib/waiting.mjs';
import { startServer } from '../../lib/servers.mjs';
import { IDS, runUpgrade } from '../upgrade.mjs';

const ENGINES =
  process.argv.length > 4 ? process.argv.slice(4) : ['embedded', 'sqlite', 'postgres', 'mariadb', 'redis'];
const RESTARTS = ['new', 'old'].flatMap((version) => IDS.map((id) => ({ id, version })));

async function urlOf(engine) {
  if (engine === 'sqlite') return `sqlite:${join(temporaryFolder(), 'app.db')}`;
  if (engine !== 'embedded') return (await startServer(engine)).url;
  const members = await freeAddresses(...IDS);
  return `quorate://${IDS.map((id) => `${id}=${members[id]}`).join(',')}`;
}

/**
 * Checks the file in which all processes record the items they handled. A kill may repeat an item, but not reorder it.
 */
async function verifyTrace(trace, added) {
  const valuesOf = (kind) =>
    Array.from(readFileSync(trace, 'utf8').matchAll(new RegExp(`^${kind} (\\d+)$`, 'gm')), ([, value]) =>
      Number(value),
    );
  for (const kind of ['job', 'record']) {
    await until(`the last ${kind} is handled`, () => valuesOf(kind).includes(added.at(-1)));
    assert.deepEqual([...new Set(valuesOf(kind))], added, `each ${kind} is handled in order`);
  }
  for (const kind of ['job-token', 'lock-token']) {
    const tokens = valuesOf(kind);
    assert.ok(
      tokens.every((token, at) => at === 0 || token > tokens[at - 1]),
      `each ${kind} is higher: ${tokens}`,
    );
  }
}

async function restartAll(cluster, engine) {
  const trace = join(temporaryFolder(), 'trace');
  const settings = { url: await urlOf(engine), trace };
  const processes = {};
  const start = async (id, version) => (processes[id] = await cluster.run('restarts-app', id, version, settings));
  await Promise.all(IDS.map((id) => start(id, 'old')));
  const added = [];
  const unfinished = [];
  for (const [round, { id, version }] of RESTARTS.entries()) {
    process.stdout.write(`${engine}: ${id} gets the ${version} version\n`);
    added.push(...(await processes[id].ask('begin', round)));
    if (round % 2 === 1) await processes[id].stop('SIGKILL');
    else assert.equal(await processes[id].stop(), 0, `${id} did not shut down: ${processes[id].said}`);
    await start(id, version);
    unfinished.push(round);
    if (unfinished.length === IDS.length) await processes[id].ask('finish', unfinished.shift());
  }
  for (const round of unfinished) await processes.a.ask('finish', round);
  await verifyTrace(trace, added);
  await Promise.all(IDS.map((id) => processes[id].stop('SIGKILL')));
}

await runUpgrade('restarts', async (cluster) => {
  for (const engine of ENGINES) await restartAll(cluster, engine);
  return `${RESTARTS.length} restarts on each of ${ENGINES.join(', ')}`;
});
