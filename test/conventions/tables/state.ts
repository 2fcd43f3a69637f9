import { join } from 'node:path';
import { expect } from 'vitest';
import { deferred } from '../../../src/base/waiting/index.js';
import { MultiPaxosNode } from '../../../src/entries/paxos.js';
import { defineState, openClient, openReplica, openReplicaOn, type ClusterCalls } from '../../../src/entries/state.js';
import { connect, openMember, openMemberOn, stopOnSignals } from '../../../src/entries/state/node.js';
import { MemoryNetwork } from '../../../src/entries/transport/memory.js';
import { freePorts } from '../../e2e/process/free-ports.js';
import { partsOf } from '../../replication/log/house-scenes.js';
import type { Scene, Tables, Wait } from '../table.js';

const state = defineState({}, {});
const SAME = 'the row of openReplica tries the same code';
const OPERATOR = 'the row of openClient tries the same code';
const operator = { clusterStatus: OPERATOR, changeMembers: OPERATOR, transferLeadership: OPERATOR };
const same = { ask: SAME, ready: SAME, ...operator };
const onRequest = (): never => JSON.parse('a mistake') as never;

/** Opens a replica whose cluster has no majority, and a client connected to it. */
async function pair({ keep, clock }: Scene, more: object) {
  const network = new MemoryNetwork();
  const replica = keep(
    await openReplica({ ...partsOf('a', ['a', 'b'], network), state, clock, electionTimeoutMs: 60_000, ...more }),
  );
  const client = keep(openClient({ transport: network.transport('client'), members: ['a'], state, clock }));
  await replica.node.read().catch(() => {}); // waits until the replica's first announcement has been rejected too
  return { replica, client };
}

const asking = (who: 'replica' | 'client'): Wait => ({
  timesOut: 'timeout',
  async prepare(scene) {
    const { promise, resolve: answer } = deferred();
    const asked = (await pair(scene, { onRequest: () => promise }))[who];
    return { call: (options) => asked.ask('anything', options), answer };
  },
});

/** An admin call that blocks because there is no leader. */
const leaderless = (call: (client: ClusterCalls, options: { signal?: AbortSignal }) => Promise<unknown>): Wait => ({
  async prepare(scene) {
    const { client } = await pair(scene, {});
    return { call: (options) => call(client, options) };
  },
});

function memberOf({ folder }: Scene, more: object) {
  const listen = { host: '127.0.0.1', port: 0 };
  // A member never dials its own address.
  return { id: 'a', members: { a: '127.0.0.1:1' }, listen, directory: join(folder(), 'a'), state, ...more };
}

/** Connects a client to a member over TCP, and sends a request unless the client names another cluster. */
async function ask(scene: Scene, ofMember: object, ofClient: object): Promise<void> {
  const member = scene.keep(await openMember(memberOf(scene, ofMember)));
  const client = scene.keep(await connect({ members: { a: member.transport.address! }, state, ...ofClient }));
  const answer = () => client.ask('anything').catch(({ code }: { code: string }) => code);
  if (!('cluster' in ofClient)) await expect.poll(answer).toBe('internal');
}

export default {
  'quorate/state': {
    plain: `counter expiresAt map orderedMap queue schedule`,
    rows: {
      defineState: {
        make: 'it refuses every unknown option, since a misspelt migration would leave the data as it is',
      },
      openClient: {
        make: (more) => openClient({ transport: new MemoryNetwork().transport('c'), members: ['a'], state, ...more }),
        fails: 'in the background it only asks for the members, and those may be away',
        waits: {
          ask: asking('client'),
          clusterStatus: leaderless((client, options) => client.clusterStatus(options)),
          changeMembers: leaderless((client, options) =>
            client.changeMembers({ type: 'remove', member: 'b' }, options),
          ),
          transferLeadership: leaderless((client, options) => client.transferLeadership('b', options)),
        },
      },
      openReplica: {
        make: (more) => openReplica({ ...partsOf('a'), state, ...more }),
        fails: async (options, scene) => (await pair(scene, { ...options, onRequest })).client.ask(1).catch(() => {}),
        waits: {
          ...operator,
          ask: asking('replica'),
          ready: {
            timesOut: 'not-ready',
            async prepare(scene) {
              const { replica } = await pair(scene, {});
              return { call: (options) => replica.ready(options) };
            },
          },
        },
      },
      openReplicaOn: {
        make(more) {
          const { members, ...parts } = partsOf('a');
          return openReplicaOn({ ...parts, state, ...more }, (given) => MultiPaxosNode.open({ ...given, members }));
        },
        fails: SAME,
        waits: same,
      },
    },
  },
  'quorate/state/node': {
    plain: ``,
    rows: {
      connect: {
        async make(more, scene) {
          const { transport } = scene.keep(await openMember(memberOf(scene, {})));
          return connect({ members: { a: transport.address! }, state, ...more });
        },
        protects: ['secret', 'tls'],
        fails: (options, scene) => ask(scene, { onError() {} }, { ...options, cluster: 'another' }),
        waits: {
          ...operator,
          ask: OPERATOR,
          backUp: {
            async prepare({ keep, folder, clock }) {
              const client = keep(
                await connect({ members: { a: `127.0.0.1:${(await freePorts(1))[0]!}` }, state, clock }),
              );
              return { call: (options) => client.backUp(join(folder(), 'backup'), options) };
            },
          },
        },
      },
      openMember: {
        make: (more, scene) => openMember(memberOf(scene, more)),
        protects: ['secret', 'tls', 'encryption'],
        fails: (options, scene) => ask(scene, { ...options, onRequest }, {}),
        waits: same,
      },
      openMemberOn: {
        make: (more, scene) => openMemberOn(memberOf(scene, more), (parts) => MultiPaxosNode.open(parts)),
        protects: ['secret', 'tls', 'encryption'],
        fails: 'the row of openMember tries the same code',
        waits: same,
      },
      stopOnSignals: {
        make: (more) => stopOnSignals(() => {}, more)(),
        fails: 'it ends the process: see test/e2e/process/shutdown.system.test.ts',
      },
    },
  },
} satisfies Tables;
