import { LeaseElection, LeaseMutex, type KubernetesClient } from '../../../src/entries/kubernetes.ts';
import { VirtualClock } from '../../../src/tools/testing/virtual-clock.ts';
import type { Row, WaitCheck, BlockedCall } from '../../conventions/table.ts';
import { LeaseServer, type LeaseObject, type Method } from './api-server.ts';
import { clientOn } from './world.ts';

/** A client whose server answers once `ready` has resolved. */
function clientOf(
  clock: KubernetesClient['clock'],
  ready?: Promise<void>,
  server = new LeaseServer(),
): KubernetesClient {
  return clientOn(clock, async ({ method, body }) => {
    await ready;
    return server.handle(method as Method, body === undefined ? undefined : (JSON.parse(body) as LeaseObject));
  });
}

function pendingCall(callOf: (client: KubernetesClient) => BlockedCall['call'], timesOut?: string): WaitCheck {
  const prepare: WaitCheck['prepare'] = ({ clock, keep }) => {
    const { promise, resolve } = Promise.withResolvers<void>();
    return { call: callOf(keep(clientOf(clock, promise))), answer: () => resolve() };
  };
  return { prepare, ...(timesOut !== undefined && { timesOut }) };
}

async function loseLease(acquire: (client: KubernetesClient) => Promise<unknown>): Promise<void> {
  const clock = new VirtualClock();
  await acquire(clientOf(clock));
  clock.advance(10_000);
}

const mutex = (client: KubernetesClient, options?: object): LeaseMutex => new LeaseMutex(client, 'a', options);
const election = (client: KubernetesClient, options?: object): LeaseElection => new LeaseElection(client, 'a', options);

/** The Lease rows of the API conventions table for `quorate/kubernetes`. */
export const leaseRows: Readonly<Record<string, Row>> = {
  LeaseMutex: {
    make: (more, { clock }) => mutex(clientOf(clock), more),
    waits: {
      lock: pendingCall((client) => (options) => mutex(client).lock(options), 'timeout'),
      run: pendingCall((client) => (options) => mutex(client).run(() => {}, options), 'timeout'),
      tryLock: pendingCall((client) => (options) => mutex(client).tryLock(options)),
      holder: pendingCall((client) => (options) => mutex(client).holder(options)),
    },
    fails: (options) => loseLease((client) => mutex(client, options).lock()),
  },
  LeaseElection: {
    make: (more, { clock }) => election(clientOf(clock), more),
    waits: {
      campaign: pendingCall((client) => (options) => election(client).campaign(options), 'timeout'),
      run: pendingCall((client) => (options) => election(client).run(() => {}, options)),
      leader: pendingCall((client) => (options) => election(client).leader(options)),
    },
    fails: (options) => loseLease((client) => election(client, options).campaign()),
  },
};
