import { vi } from 'vitest';
import { connectStore, openStore } from 'quorate/coordination/node';
import { temporaryDirectory } from '../../storage/temporary-journal.ts';
import { freePorts } from '../process/free-ports.ts';
import { deploy, type StoreBackend } from './coordination.ts';
import { describeLifecycle } from './scenarios.ts';

async function overTcp(): Promise<StoreBackend> {
  const members = { store: `127.0.0.1:${(await freePorts(1))[0]}` };
  const member = await openStore({ id: 'store', members, directory: await temporaryDirectory() });
  return {
    connect: () => connectStore({ members }),
    settle: (promise) => promise,
    eventually: (check) => vi.waitFor(check, 30_000),
    [Symbol.asyncDispose]: () => member.close(),
  };
}

describeLifecycle(
  'a registry, settings, an election and shards over TCP',
  async (world) => deploy(world, await overTcp()),
  {
    'a partition of six hours, with a restart on each side': 'the store runs on the real clock',
    'a month of steady load': 'the store runs on the real clock',
    'a restore from backup': 'outgrowing.long.test.ts restores members',
  },
);
