#!/usr/bin/env node
// Fills the saga and job quotas of an app with members of both versions, rolls back, and upgrades again.
//   node mixed-quota.mjs OLD NEW
import assert from 'node:assert/strict';
import { freeAddresses } from './lib/ports.mjs';
import { IDS, runUpgrade } from './lib/upgrade.mjs';

await runUpgrade('quota', async (cluster) => {
  const members = await freeAddresses(...IDS);
  await cluster.startServers({ members, url: `quorate://${IDS.map((id) => `${id}=${members[id]}`).join(',')}` });
  const results = new Map();
  let serial = 0;

  /** Submits `count` sagas and jobs through a leader of `version`, and resolves with the number rejected. */
  async function load(version, count) {
    const leader = await cluster.lead(version);
    if (version === 'new') await leader.ask('poll');
    let refused = 0;
    for (let left = count; left > 0; left--) {
      const id = `o${serial++}`;
      const answers = await Promise.all([leader.ask('order', id), leader.ask('remind', id)]);
      if (answers[0] !== null) results.set(id, answers[0]);
      refused += answers.filter((answer) => answer === null).length;
    }
    return refused;
  }

  async function contents(version) {
    const leader = await cluster.lead(version);
    for (const [id, result] of results) assert.equal(await leader.ask('order', id), result, `${id} ran once`);
    return leader.ask('contents', [...results.keys()]);
  }

  assert.ok((await load('old', 15)) > 0, 'the quotas are full');
  await cluster.replace('a', 'new');
  assert.equal(await load('new', 20), 0, 'history gives way');
  const compacted = await contents('new');
  assert.deepEqual(await contents('old'), compacted, 'both versions hold the same data');
  await cluster.replace('a', 'old');
  assert.deepEqual(await cluster.servers.get('a').ask('contents', [...results.keys()]), compacted);
  await cluster.servers.get('a').ask('clear');
  await load('old', 10);
  await cluster.replace('a', 'new');
  assert.equal(await load('new', 10), 0, 'history gives way after a rollback');
  assert.deepEqual(await contents('new'), await contents('old'));
  return `${results.size} sagas kept their results`;
});
