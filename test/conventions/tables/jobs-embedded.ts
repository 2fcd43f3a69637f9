import { memoryJobs, openJobsClient, openJobsReplica } from '../../../src/entries/jobs/embedded.ts';
import { connectJobs, openJobs } from '../../../src/entries/jobs/node.ts';
import { MemoryJournal } from '../../../src/entries/storage/memory.ts';
import { MemoryNetwork } from '../../../src/entries/transport/memory.ts';
import { freePorts } from '../../e2e/process/free-ports.ts';
import type { RowFixture, Tables } from '../table.ts';

const freeAddress = async (): Promise<string> => `127.0.0.1:${(await freePorts(1))[0]!}`;
const networkOptions = ({ clock }: RowFixture) => ({ transport: new MemoryNetwork({ clock }).transport('a'), clock });

const AS_JOBS = { waits: { queues: 'that of Jobs' }, fails: 'passes onError and log to Jobs' };

export default {
  'quorate/jobs/embedded': {
    plain: ``,
    rows: {
      memoryJobs: { make: (more, { clock }) => memoryJobs({ clock, ...more }), ...AS_JOBS },
      openJobsClient: {
        make: (more, fixture) => openJobsClient({ ...networkOptions(fixture), members: ['b'], ...more }),
        ...AS_JOBS,
      },
      openJobsReplica: {
        make: (more, fixture) =>
          openJobsReplica({
            ...networkOptions(fixture),
            journal: new MemoryJournal(),
            members: { a: null, b: null },
            ...more,
          }),
        ...AS_JOBS,
      },
    },
  },
  'quorate/jobs/node': {
    plain: ``,
    rows: {
      connectJobs: {
        make: async (more) => connectJobs({ members: { a: await freeAddress() }, ...more }),
        protects: ['secret', 'tls'],
        ...AS_JOBS,
      },
      openJobs: {
        make: async (more, { folder }) =>
          openJobs({ id: 'a', members: { a: await freeAddress() }, directory: folder(), ...more }),
        protects: ['secret', 'tls', 'encryption'],
        ...AS_JOBS,
      },
    },
  },
} satisfies Tables;
