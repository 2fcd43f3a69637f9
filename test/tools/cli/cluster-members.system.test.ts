import { rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it, onTestFinished } from 'vitest';
import { freePorts } from '../../e2e/process/free-ports.ts';
import { temporaryDirectory } from '../../storage/temporary-journal.ts';
import { latestSighupHandler, quorate, start } from './in-process.ts';

/** Addresses and folders for the members a, b and c, which run in this process. */
async function newCluster() {
  const root = await temporaryDirectory();
  const ports = await freePorts(3);
  const named = (id: string): string => `${id}=127.0.0.1:${ports['abc'.indexOf(id)]}`;
  const flagsOf = (ids: string): string[] => [...ids].flatMap((id) => ['--member', named(id)]);
  const call = (...args: string[]) => quorate(...args, ...flagsOf('abc'));

  /** @param members - the member list to start with, one letter per member */
  async function startMember(id: string, members: string, ...flags: string[]) {
    const own = ['--id', id, '--directory', join(root, id)];
    const { printed, code } = start(['cluster', 'start', ...own, ...flagsOf(members), ...flags]);
    await expect.poll(() => printed.out + printed.error).toContain(`${id} listens on`);
    const hangUp = latestSighupHandler();
    const stop = async (): Promise<void> => {
      hangUp();
      expect(await code).toBe(0);
    };
    onTestFinished(stop);
    return { printed, stop };
  }

  /** Whether each member votes. */
  async function votes(): Promise<object> {
    const { out } = await call('cluster', 'status', '--json');
    const { members } = JSON.parse(out) as { members: { id: string; voter: boolean }[] };
    return Object.fromEntries(members.map(({ id, voter }) => [id, voter]));
  }

  return { root, named, flagsOf, call, startMember, votes };
}

/** A cluster that has grown from one member to three. */
async function growCluster(...flagsOfC: string[]) {
  const cluster = await newCluster();
  await cluster.startMember('a', 'a');
  await cluster.startMember('b', 'ab', '--join');
  const c = await cluster.startMember('c', 'abc', '--join');
  expect(await cluster.call('cluster', 'add', cluster.named('b'))).toMatchObject({ code: 0 });
  expect(await cluster.call('cluster', 'add', cluster.named('c'), ...flagsOfC)).toMatchObject({ code: 0 });
  return { ...cluster, c };
}

describe('quorate cluster', () => {
  it('adds, promotes and removes members, and transfers leadership', async () => {
    const { call, named, votes } = await growCluster('--learner');
    expect(await votes()).toEqual({ a: true, b: true, c: false });
    await call('cluster', 'add', named('c'));
    await expect.poll(() => call('cluster', 'transfer', 'c')).toMatchObject({ code: 0, out: 'c leads\n' });
    expect(await call('cluster', 'remove', 'b')).toMatchObject({ code: 0 });
    expect(await votes()).toEqual({ a: true, c: true });
    expect((await call('cluster', 'status')).out).toContain('NOTE b is in your list, but it is not a member');
  });

  it('reports a member that lost its disk, and readmits the member with --rejoin', async () => {
    const { root, c, call, startMember, votes } = await growCluster();
    await c.stop();
    rmSync(join(root, 'c'), { recursive: true });
    const problem = { code: 1, out: expect.stringContaining('PROBLEM') };
    await expect.poll(() => call('cluster', 'status'), { interval: 500 }).toMatchObject(problem);
    const refusal = { code: 1, error: expect.stringContaining('start or remove c first') };
    expect(await call('cluster', 'remove', 'b')).toMatchObject(refusal);
    await startMember('c', 'abc', '--rejoin');
    await expect.poll(votes, { interval: 200 }).toEqual({ a: true, b: true, c: true });
  });

  it('starts a member with --key-file, --max-bytes and --token-file', async () => {
    const { root, call, flagsOf, startMember } = await newCluster();
    const file = join(root, 'secret');
    const secret = '01'.repeat(32);
    writeFileSync(file, `${secret}\n`);
    const page = ['--http-port', '0', '--token-file', file];
    const { printed, stop } = await startMember('a', 'a', '--key-file', file, '--max-bytes', '54321', ...page);
    expect((await call('cluster', 'status')).out).toContain('of at most 54321');
    const [url] = /http:\/\/127\.0\.0\.1[^;]+/.exec(printed.out)!;
    const statusWith = async (token: string) =>
      (await fetch(`${url}cluster`, { headers: { authorization: `Bearer ${token}` } })).status;
    expect([await statusWith('wrong'), await statusWith(secret)]).toEqual([401, 200]);
    await stop();
    const withoutKeys = await quorate('cluster', 'start', '--id', 'a', '--directory', join(root, 'a'), ...flagsOf('a'));
    expect(withoutKeys).toMatchObject({ code: 1, error: expect.stringContaining('[journal-key]') });
  });
});
