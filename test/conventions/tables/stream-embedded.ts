import { MemoryJournal } from '../../../src/entries/storage/memory.ts';
import { memorySegmentFiles, openStreamsClient, openStreamsReplica } from '../../../src/entries/stream/embedded.ts';
import { connectStreams, openStreams } from '../../../src/entries/stream/node.ts';
import { MemoryNetwork } from '../../../src/entries/transport/memory.ts';
import { freePorts } from '../../e2e/process/free-ports.ts';
import type { RowFixture, Tables } from '../table.ts';

const freeAddress = async (): Promise<string> => `127.0.0.1:${(await freePorts(1))[0]!}`;
const networkOptions = ({ clock }: RowFixture) => ({ transport: new MemoryNetwork({ clock }).transport('a'), clock });

const AS_STREAMS = { waits: { streams: 'that of Streams' }, fails: 'passes onError and log to Streams' };

export default {
  'quorate/stream/embedded': {
    plain: ``,
    rows: {
      memorySegmentFiles: { make: 'it has no options, and nothing to close' },
      openStreamsClient: {
        make: (more, fixture) => openStreamsClient({ ...networkOptions(fixture), members: ['b'], ...more }),
        ...AS_STREAMS,
      },
      openStreamsReplica: {
        make: (more, fixture) => {
          const stored = { journal: new MemoryJournal(), files: memorySegmentFiles() };
          return openStreamsReplica({ ...networkOptions(fixture), ...stored, members: { a: null, b: null }, ...more });
        },
        ...AS_STREAMS,
      },
    },
  },
  'quorate/stream/node': {
    plain: ``,
    rows: {
      connectStreams: {
        make: async (more) => connectStreams({ members: { a: await freeAddress() }, ...more }),
        protects: ['secret', 'tls'],
        ...AS_STREAMS,
      },
      openStreams: {
        make: async (more, { folder }) =>
          openStreams({ id: 'a', members: { a: await freeAddress() }, directory: folder(), ...more }),
        protects: ['secret', 'tls', 'encryption'],
        ...AS_STREAMS,
      },
    },
  },
} satisfies Tables;
