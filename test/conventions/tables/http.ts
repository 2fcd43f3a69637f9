import { once } from 'node:events';
import { createServer, type RequestListener } from 'node:http';
import type { AddressInfo } from 'node:net';
import { balancedFetch } from '../../../src/entries/http.ts';
import { fetchListener, GracefulServer, reverseProxy } from '../../../src/entries/http/node.ts';
import { blockedReady, type RowFixture, type Tables } from '../table.ts';

async function* invalidServers(): AsyncGenerator<string[]> {
  yield ['ftp://a'];
}

/** Serves one HTTP request with `listener`. */
async function serveOneRequest(listener: RequestListener, { keep }: RowFixture): Promise<void> {
  const server = keep(createServer(listener).listen(0, '127.0.0.1'));
  await once(server, 'listening');
  await (await fetch(`http://127.0.0.1:${(server.address() as AddressInfo).port}`)).text();
}

const skipReason = 'balancedFetch only calls this constructor';

export default {
  'quorate/http': {
    plain: `NoAnswerError NoServerError`,
    rows: {
      balancedFetch: {
        make: (more) => balancedFetch({ servers: [], ...more }),
        waits: { ready: blockedReady((options) => balancedFetch({ servers: [], ...options })) },
        fails: (options, { keep }) => keep(balancedFetch({ servers: invalidServers(), ...options } as never)),
      },
      BalancedFetch: { make: skipReason, fails: skipReason, waits: { ready: skipReason } },
    },
  },
  'quorate/http/node': {
    plain: ``,
    rows: {
      fetchListener: {
        make: (more) => fetchListener(() => new Response(), more),
        fails: (options, fixture) =>
          serveOneRequest(
            fetchListener(() => Promise.reject(new Error('a mistake')), options),
            fixture,
          ),
      },
      GracefulServer: {
        make: (more) => new GracefulServer(createServer(), more),
        fails: async (options) => {
          const server = createServer(() => void web.close()).listen(0, '127.0.0.1');
          const web = new GracefulServer(server, { ...options, timeoutMs: 0 });
          await once(server, 'listening');
          await fetch(`http://127.0.0.1:${(server.address() as AddressInfo).port}`).catch(() => {});
        },
      },
      reverseProxy: {
        make: (more) => reverseProxy({ servers: [], ...more }),
        protects: ['tls'],
        waits: { ready: blockedReady((options) => reverseProxy({ servers: [], ...options })) },
        fails: (options, fixture) =>
          serveOneRequest(fixture.keep(reverseProxy({ servers: [], ...options } as never)), fixture),
      },
    },
  },
} satisfies Tables;
