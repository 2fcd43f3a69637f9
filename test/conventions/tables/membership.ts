import { memberEndpoints, Membership } from '../../../src/entries/membership.ts';
import { openMembership, type GroupMember } from '../../../src/entries/membership/node.ts';
import { MemoryNetwork } from '../../../src/entries/transport/memory.ts';
import type { Tables } from '../table.ts';

const MACHINE = { make: 'a machine is given the options of its host, which has checked them' };
const gpid = { ip: '10.0.0.1', port: 1, startTimeUs: 1, pid: 1 };
const secret = 'sixteen or more random bytes';

function member(more: object = {}, network = new MemoryNetwork(), name = 'a'): Membership {
  return new Membership({ transport: network.transport(name), gpid, ...more });
}

function open(more: object): Promise<GroupMember> {
  return openMembership({ name: 'a', listen: { host: '127.0.0.1', port: 0 }, ...more });
}

async function failToAnswer(asked: Membership): Promise<void> {
  asked.answer('q', () => Promise.reject(new Error('no answer')));
  await asked.query('q', null, { timeoutMs: 1 });
}

export default {
  'quorate/membership': {
    plain: `MAX_METADATA_BYTES MAX_METADATA_ENTRIES memberHealth packMessage parseMessage presets`,
    rows: {
      Distances: { make: 'it takes no options; test/replication/membership/reports.test.ts closes it' },
      memberEndpoints: { make: (more, { keep }) => memberEndpoints(keep(member()), more) },
      create: MACHINE,
      initialState: MACHINE,
      MembershipMachine: MACHINE,
      Membership: {
        make: (more) => member(more),
        fails: (options, { keep }) => failToAnswer(keep(member(options))),
        waits: {
          join: {
            timesOut: 'no-seed',
            prepare({ keep, clock }) {
              const a = keep(member({ clock }));
              return { call: (options) => a.join(['b'], options) };
            },
          },
          query: {
            outlivesClose: 'it resolves with the answers so far',
            prepare({ keep }) {
              const a = keep(member());
              return { call: (options) => a.query('q', null, options) };
            },
          },
        },
      },
    },
  },
  'quorate/membership/node': {
    plain: ``,
    rows: {
      openMembership: {
        make: open,
        protects: ['secret'],
        fails: async (options, { keep }) => failToAnswer(keep(await open(options))),
        waits: {
          join: 'that of Membership',
          query: 'that of Membership',
          ready: {
            timesOut: 'no-seed',
            async prepare({ keep }) {
              const stranger = keep(await open({ name: 'b', cluster: 'another' }));
              const a = keep(await open({ seeds: [stranger.transport.address], onError: () => {} }));
              return { call: (options) => a.ready(options) };
            },
          },
          rotateKey: {
            outlivesClose: 'it resolves with `isDone: false`',
            async prepare({ keep }) {
              const a = keep(await open({ secret }));
              a.answer('quorate/key/add', () => undefined);
              return { call: (options) => a.rotateKey(`${secret}!`, options) };
            },
          },
        },
      },
    },
  },
} satisfies Tables;
