import { join } from 'node:path';
import { expect } from 'vitest';
import { MultiPaxosNode } from '../../../src/entries/paxos.ts';
import { defineState, openClient, openReplica, openReplicaOn, type ClusterCalls } from '../../../src/entries/state.ts';
import {
  connect,
  openMember,
  openMemberOn,
  sqliteStateMachine,
  stopOnSignals,
} from '../../../src/entries/state/node.ts';
import { MemoryNetwork } from '../../../src/entries/transport/memory.ts';
import { freePorts } from '../../e2e/process/free-ports.ts';
import { memoryNodeOptions } from '../../host/log/house-scenes.ts';
import type { RowFixture, Tables, WaitCheck } from '../table.ts';

const state = defineState({}, {});
const COVERED_BY_REPLICA = 'the row of openReplica tries the same code';
const COVERED_BY_CLIENT = 'the row of openClient tries the same code';
const adminWaits = {
  clusterStatus: COVERED_BY_CLIENT,
  changeMembers: COVERED_BY_CLIENT,
  transferLeadership: COVERED_BY_CLIENT,
};
const replicaWaits = { ask: COVERED_BY_REPLICA, ready: COVERED_BY_REPLICA, ...adminWaits };
const onRequest = (): never => JSON.parse('a mistake') as never;

/** Opens a replica whose cluster has no majority, and a client connected to it. */
async function openPair({ keep, clock }: RowFixture, more: object) {
  const network = new MemoryNetwork();
  const replica = keep(
    await openReplica({
      ...memoryNodeOptions('a', ['a', 'b'], network),
      state,
      clock,
      electionTimeoutMs: 60_000,
      ...more,
    }),
  );
  const client = keep(openClient({ transport: network.transport('client'), members: ['a'], state, clock }));
  await replica.node.read().catch(() => {}); // waits until the replica's first announcement has been rejected too
  return { replica, client };
}

const blockedAsk = (role: 'replica' | 'client'): WaitCheck => ({
  timesOut: 'timeout',
  async prepare(fixture) {
    const { promise, resolve: answer } = Promise.withResolvers<void>();
    const target = (await openPair(fixture, { onRequest: () => promise }))[role];
    return { call: (options) => target.ask('anything', options), answer };
  },
});

/** An admin call that blocks because there is no leader. */
const leaderless = (
  call: (client: ClusterCalls, options: { signal?: AbortSignal }) => Promise<unknown>,
): WaitCheck => ({
  async prepare(fixture) {
    const { client } = await openPair(fixture, {});
    return { call: (options) => call(client, options) };
  },
});

function memberOptionsFor({ folder }: RowFixture, more: object) {
  const listen = { host: '127.0.0.1', port: 0 };
  // A member never dials its own address.
  return { id: 'a', members: { a: '127.0.0.1:1' }, listen, directory: join(folder(), 'a'), state, ...more };
}

/** Connects a client to a member over TCP, and sends a request unless the client names another cluster. */
async function connectAndAsk(fixture: RowFixture, memberOptions: object, clientOptions: object): Promise<void> {
  const member = fixture.keep(await openMember(memberOptionsFor(fixture, memberOptions)));
  const client = fixture.keep(await connect({ members: { a: member.transport.address! }, state, ...clientOptions }));
  const answer = () => client.ask('anything').catch(({ code }: { code: string }) => code);
  if (!('cluster' in clientOptions)) await expect.poll(answer).toBe('internal');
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
          ask: blockedAsk('client'),
          clusterStatus: leaderless((client, options) => client.clusterStatus(options)),
          changeMembers: leaderless((client, options) =>
            client.changeMembers({ type: 'remove', member: 'b' }, options),
          ),
          transferLeadership: leaderless((client, options) => client.transferLeadership('b', options)),
        },
      },
      openReplica: {
        make: (more) => openReplica({ ...memoryNodeOptions('a'), state, ...more }),
        fails: async (options, fixture) =>
          (await openPair(fixture, { ...options, onRequest })).client.ask(1).catch(() => {}),
        waits: {
          ...adminWaits,
          ask: { ...blockedAsk('replica'), outlivesClose: 'it waits only for onRequest of this process' },
          ready: {
            timesOut: 'not-ready',
            async prepare(fixture) {
              const { replica } = await openPair(fixture, {});
              return { call: (options) => replica.ready(options) };
            },
          },
        },
      },
      openReplicaOn: {
        make(more) {
          const { members, ...parts } = memoryNodeOptions('a');
          return openReplicaOn({ ...parts, state, ...more }, (given) => MultiPaxosNode.open({ ...given, members }));
        },
        fails: COVERED_BY_REPLICA,
        waits: replicaWaits,
      },
    },
  },
  'quorate/state/node': {
    plain: ``,
    rows: {
      connect: {
        async make(more, fixture) {
          const { transport } = fixture.keep(await openMember(memberOptionsFor(fixture, {})));
          return connect({ members: { a: transport.address! }, state, ...more });
        },
        protects: ['secret', 'tls'],
        fails: (options, fixture) => connectAndAsk(fixture, { onError() {} }, { ...options, cluster: 'another' }),
        waits: {
          ...adminWaits,
          ask: COVERED_BY_CLIENT,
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
        make: (more, fixture) => openMember(memberOptionsFor(fixture, more)),
        protects: ['secret', 'tls', 'encryption'],
        fails: (options, fixture) => connectAndAsk(fixture, { ...options, onRequest }, {}),
        waits: replicaWaits,
      },
      openMemberOn: {
        make: (more, fixture) => openMemberOn(memberOptionsFor(fixture, more), (parts) => MultiPaxosNode.open(parts)),
        protects: ['secret', 'tls', 'encryption'],
        fails: 'the row of openMember tries the same code',
        waits: replicaWaits,
      },
      sqliteStateMachine: {
        make: (more, { folder }) => sqliteStateMachine({ file: join(folder(), 'data.db'), apply() {}, ...more }),
        fails: 'its errors stop the node that runs it',
      },
      stopOnSignals: {
        make: (more) => stopOnSignals(() => {}, more)(),
        fails: 'it ends the process: see test/e2e/process/shutdown.system.test.ts',
      },
    },
  },
} satisfies Tables;
