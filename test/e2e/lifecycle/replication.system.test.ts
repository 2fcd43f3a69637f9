import { expect } from 'vitest';
import type { Transport } from 'quorate/core';
import { openTcpTransport } from 'quorate/transport/tcp';
import { nextTurn } from '../../support/next-turn.ts';
import { freePorts } from '../process/free-ports.ts';
import type { World } from './deployment.ts';
import { deployBroadcast, deployRegisters, deployState, type Network } from './replication.ts';
import { describeLifecycle } from './scenarios.ts';

/**
 * A network of real sockets on a virtual clock. The clock advances in small steps so that the sockets are read in
 * between.
 */
async function tcp(world: World): Promise<Network> {
  const { clock } = world;
  const [host, ports] = ['127.0.0.1', await freePorts(3)];
  const portOf = (id: string) => ports['abc'.indexOf(id)]!;
  world.pass = async (ms) => {
    for (let passed = 0; passed < ms; passed += 10) await clock.run(10).then(nextTurn);
  };
  const open = new Set<Transport>();
  const addressOf = ({ id }: { id: string }) => `${host}:${portOf(id)}`;
  const reaches = (from: Transport, to: Transport) =>
    from.status().peers.some((peer) => peer.id === to.id && peer.connected);
  return {
    addressOf,
    /** Connecting takes real time, so wait for it before the virtual clock advances. */
    async connect({ id }) {
      const transport = await openTcpTransport({ id, cluster: 'shop', listen: { host, port: portOf(id) }, log() {} });
      const close = transport.close.bind(transport);
      transport.close = () => (open.delete(transport), close());
      for (const other of open) {
        transport.setAddress(other.id, addressOf(other));
        other.setAddress(id, addressOf(transport));
        await expect.poll(() => reaches(transport, other) && reaches(other, transport), { timeout: 20_000 }).toBe(true);
      }
      open.add(transport);
      return transport;
    },
  };
}

const SKIP_REASON = 'it needs the simulated network of replication.test.ts';
const parts = { CausalBroadcast: deployBroadcast, RegisterNode: deployRegisters, 'a replicated state': deployState };

for (const [name, deploy] of Object.entries(parts)) {
  describeLifecycle(`${name} over TCP`, async (world) => deploy(world, await tcp(world)), {
    'scaling from 3 to 10 to 2, with late discovery': SKIP_REASON,
    'a partition of six hours, with a restart on each side': SKIP_REASON,
    'a month of steady load': SKIP_REASON,
    'a restore from backup': 'the transport has no part in it',
  });
}
