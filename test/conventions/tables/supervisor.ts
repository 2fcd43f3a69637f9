import { copyFileSync } from 'node:fs';
import { join } from 'node:path';
import { memoryStore } from '../../../src/entries/coordination.ts';
import { AgentClient, Fleet, openAgent, type Agent } from '../../../src/entries/supervisor.ts';
import type { RowFixture, Tables } from '../table.ts';

/** A program whose executable does not exist, so no process starts. */
const programs = { missing: { command: ['./not-there'] } };
const BY_STORE = 'waits only in calls of its store, which get its signal';

const open = (more: object, { folder }: RowFixture): Promise<Agent> => openAgent({ directory: folder(), ...more });

export default {
  'quorate/supervisor': {
    plain: `notifySupervisor`,
    rows: {
      openAgent: {
        make: open,
        fails: async (options, fixture) => fixture.keep(await open({ programs, ...options }, fixture)),
        waits: {
          fetch: 'needs an HTTP server: downloads.test.ts aborts and closes it',
          ready: {
            async prepare(fixture) {
              const agent = fixture.keep(await open({ programs, onError: () => {} }, fixture));
              return { call: (options) => agent.ready(options) };
            },
          },
        },
      },
      AgentClient: {
        waits: {
          abort: 'as deploy',
          deploy: {
            async prepare({ folder }) {
              const agentDirectory = folder();
              await using agent = await openAgent({ directory: agentDirectory });
              agent.setPrograms({});
              const directory = folder(); // has a running agent's status file, but no agent to respond
              copyFileSync(join(agentDirectory, 'status.json'), join(directory, 'status.json'));
              return { call: (options) => new AgentClient(directory).deploy('2', options) };
            },
          },
        },
      },
      Fleet: {
        make: (more, { keep }) => new Fleet(keep(memoryStore()), 'shop', more),
        async fails(options, fixture) {
          const store = memoryStore();
          await store.close();
          fixture.keep(new Fleet(store, 'shop', options).join(fixture.keep(await open({}, fixture)), 'a'));
        },
        waits: { set: BY_STORE, deploy: BY_STORE, abort: BY_STORE, status: BY_STORE },
      },
    },
  },
} satisfies Tables;
