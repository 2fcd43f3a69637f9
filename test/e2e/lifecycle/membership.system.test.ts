import dns from 'node:dns/promises';
import { syncBuiltinESMExports } from 'node:module';
import { expect, vi } from 'vitest';
import { openMembership, type GroupMember } from 'quorate/membership/node';
import { freePorts } from '../process/free-ports.ts';
import type { Deployment } from './deployment.ts';
import { describeLifecycle } from './scenarios.ts';

/** Real sockets. The seed is one DNS name with a record for each member, newest first, like a headless Service. */
async function deploy(): Promise<Deployment> {
  const [port] = (await freePorts(1)) as [number];
  const [running, records] = [new Map<string, GroupMember>(), new Map<string, string>()];
  const lookup = vi
    .spyOn(dns, 'lookup')
    .mockImplementation((async (name: string) =>
      name === 'peers.test'
        ? [...records.values()].reverse().map((address) => ({ address }))
        : { address: name }) as never);
  syncBuiltinESMExports();
  let starts = 0;
  async function stop(id: string): Promise<void> {
    await running.get(id)!.stop();
    running.delete(id);
    records.delete(id);
  }
  return {
    async start({ id }) {
      const listen = { host: `127.0.0.${++starts}`, port };
      records.set(id, listen.host);
      running.set(id, await openMembership({ name: id, listen, seeds: [`peers.test:${port}`] }));
      await running.get(id)!.ready();
    },
    stop,
    crash: stop,
    async discover() {},
    async work() {},
    async verify() {
      for (const member of running.values()) {
        const alive = () => member.members().flatMap(({ name, state }) => (state === 'alive' ? [name] : []));
        await expect.poll(() => alive().sort()).toEqual([...running.keys()].sort());
      }
    },
    verifyBounds: () => running.forEach((member) => expect(member.members().length).toBeLessThanOrEqual(10)),
    async [Symbol.asyncDispose]() {
      for (const member of running.values()) await member.close();
      lookup.mockRestore();
      syncBuiltinESMExports();
    },
  };
}

describeLifecycle('openMembership', deploy, {
  'a partition of six hours, with a restart on each side': 'it needs virtual time: see membership.test.ts',
  'a month of steady load': 'it needs virtual time: see membership.test.ts',
  'a restore from backup': 'it stores nothing',
});
