import { openRequests, type RequestsOptions } from '../../../src/entries/host.ts';
import { LeaderRoute, openSession, withSessions, type Proposer } from '../../../src/entries/host/sessions.ts';
import { VirtualClock } from '../../../src/entries/testing.ts';
import { MemoryNetwork } from '../../../src/entries/transport/memory.ts';
import { noopStateMachine, PART } from '../../host/log/house-scenes.ts';
import type { RowFixture, Tables } from '../table.ts';

/** A client and a server `a`. The server answers `members` requests at once, and all others only after `answer()`. */
function connectPair({ keep, clock }: RowFixture, server: RequestsOptions = {}) {
  const [network, answer] = [new MemoryNetwork(), Promise.withResolvers<void>()];
  const handler = (body: unknown): unknown => (body === 'members' ? {} : answer.promise);
  keep(openRequests(network.transport('a').channel('c'), { handler, ...server }));
  const transport = network.transport('client');
  return { transport, requests: keep(openRequests(transport.channel('c'), { clock })), answer: answer.resolve };
}

/** A fake log that applies the first command, which opens a session, and passes later commands to `then`. */
function sessionLog(then: Proposer['propose']): Proposer {
  const machine = withSessions(noopStateMachine);
  let index = 0;
  return {
    propose: async (data, options) =>
      index > 0 ? then(data, options) : (await machine.apply([{ index: ++index, data }]))[0]!,
  };
}

const never = (): Promise<never> => new Promise(() => {});
const refuse = (): Promise<never> => Promise.reject(new Error('no log'));

export default {
  'quorate/host': {
    plain: `MAX_ADDRESS_LENGTH MAX_MEMBERS NotLeaderError NotReadyError RequestError`,
    rows: {
      openRequests: {
        make: (more) => openRequests(new MemoryNetwork().transport('a').channel('c'), more),
        fails: (options, fixture) =>
          connectPair(fixture, { ...options, handler: refuse })
            .requests.request('a', 1)
            .catch(() => {}),
        waits: {
          request: {
            timesOut: 'timeout',
            prepare(fixture) {
              const { requests, answer } = connectPair(fixture);
              return { call: (options) => requests.request('a', 1, options), answer };
            },
          },
        },
      },
      ChannelDriver: { make: PART },
      Driver: { make: PART },
    },
  },
  'quorate/host/sessions': {
    plain: `SessionExpiredError isWorthRepeating plainCommand resultOf serveClients sessionLimits sessionRules`,
    rows: {
      LeaderRoute: {
        make(more, fixture) {
          const { transport, requests } = connectPair(fixture);
          return new LeaderRoute({ transport, requests, members: ['a'], ...more });
        },
        waits: {
          propose: {
            prepare(fixture) {
              const { transport, requests } = connectPair(fixture);
              const route = new LeaderRoute({ transport, requests, members: ['a'] });
              return { call: (options) => route.propose(Uint8Array.of(1), options) };
            },
          },
        },
      },
      openSession: {
        make: (more) => openSession(sessionLog(refuse), more),
        async fails(options, { keep }) {
          const clock = new VirtualClock();
          keep(await openSession(sessionLog(refuse), { ...options, clock, keepAlive: true }));
          await clock.run(3_600_000);
        },
        waits: {
          call: { prepare: () => ({ call: (options) => openSession({ propose: never }, options) }) },
          propose: {
            async prepare({ keep }) {
              const session = keep(await openSession(sessionLog((data) => (data.length > 100 ? never() : refuse()))));
              return { call: (options) => session.propose(new Uint8Array(100), options) };
            },
          },
        },
      },
      withSessions: { make: (more) => withSessions(noopStateMachine, more) },
    },
  },
} satisfies Tables;
