// Upgrades the three members of a replicated state, whose journals are encrypted. Each call must be applied once,
// identically on all members.
import assert from 'node:assert/strict';
import { until } from '../../lib/waiting.mjs';
import { runUpgrade } from '../upgrade.mjs';

/**
 * Asserts that all members drew the same random values. Runs at each step, because a later snapshot would hide a
 * divergence.
 */
async function requireSameDraws(cluster) {
  const draws = (await cluster.askServers('all')).map(({ drawn }) => drawn);
  const length = Math.min(...draws.map((drawn) => drawn.length));
  for (const drawn of draws)
    assert.deepEqual(drawn.slice(0, length), draws[0].slice(0, length), 'all members draw the same');
}

await runUpgrade('state', async (cluster) => {
  cluster.beforeStop = () => requireSameDraws(cluster);
  await cluster.start();
  await cluster.upgradeAll();
  await cluster.waitAndTakeOneBack();

  await cluster.stopClients();
  const answers = (await cluster.askClients('answers')).flatMap(Object.entries).sort((a, b) => a[1] - b[1]);
  const calls = answers.length;
  assert.ok(
    answers.every(([, total], at) => total === at + 1),
    'each call has its own answer',
  );
  const isComplete = ({ total, held, reminded }) => total >= calls && held === 0 && reminded === calls;
  await until('all have each call, expiry and scheduled call', async () =>
    (await cluster.askServers('all')).every(isComplete),
  );
  const [first, ...others] = await cluster.askServers('all');
  assert.deepEqual(
    first.times,
    answers.map(([call]) => [call, 1]),
    'each call is applied once, in the order of the answers',
  );
  for (const other of others) assert.deepEqual(other, first, 'all members have the same');
  await until('both watches see all', async () => Math.min(...(await cluster.askClients('watched'))) === calls);
  return `${calls} calls`;
});
