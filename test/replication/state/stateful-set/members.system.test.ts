import { mkdtempSync, readdirSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { describe, expect, it, onTestFinished } from 'vitest';
import { openStore } from '../../../../src/entries/coordination/node.ts';
import { inspect } from '../../../../src/entries/inspect.ts';
import { openJobs } from '../../../../src/entries/jobs/node.ts';
import { MultiPaxosNode } from '../../../../src/entries/paxos.ts';
import { defineState, map } from '../../../../src/entries/state.ts';
import { openMember, openMemberOn } from '../../../../src/entries/state/node.ts';
import { openStreams } from '../../../../src/entries/stream/node.ts';
import { freePorts } from '../../../e2e/process/free-ports.ts';
import { DOMAIN, resolvePodsBy } from './fake-dns.ts';

const state = defineState(
  { values: map<string, number>() },
  { put: ({ values }, key: string, value: number) => values.set(key, value) },
  { get: ({ values }, key: string) => values.get(key) },
);

const hostOf = (pod: string): string => `127.0.79.${Number(pod.slice('app-'.length)) + 1}`;

/** Returns option builders for in-process pods. Anything passed to `keep` is closed when the test ends. */
async function setup(founders: number) {
  const [port] = (await freePorts(1)) as [number];
  const folder = mkdtempSync(join(tmpdir(), 'quorate-pods-'));
  const opened: { close(): Promise<unknown> }[] = [];
  const restoreDns = resolvePodsBy(hostOf);
  onTestFinished(async () => {
    await Promise.all(opened.map((one) => one.close()));
    restoreDns();
    rmSync(folder, { recursive: true, force: true });
  });
  const common = (pod: string) => ({
    ...{ directory: join(folder, pod), listen: { host: hostOf(pod), port } },
    ...{ electionTimeoutMs: 300, stalledWriteMs: 10_000, reconnectMaxMs: 100, secret: null, log: () => {} },
  });
  return {
    port,
    common,
    options: (pod: string) => ({ ...common(pod), statefulSet: { pod, domain: DOMAIN, port, founders } }),
    keep: <Opened extends (typeof opened)[number]>(one: Opened): Opened => (opened.push(one), one),
  };
}

const INITIAL_PODS = ['app-0', 'app-1', 'app-2'];

describe('the option statefulSet', () => {
  it('works with `openMember`, and an added learner passes the readiness probe', async () => {
    const { options, keep } = await setup(1);
    const first = keep(await openMember({ ...options('app-0'), state }));
    await first.state.put('a', 1);
    const second = keep(await openMember({ ...options('app-1'), state }));
    const handler = keep(inspect({ second }));
    const probe = async (): Promise<number> => (await handler(new Request('http://localhost/readyz'))).status;
    await expect.poll(probe).toBe(200);
    expect([second.status().membership, await second.state.get('a')]).toEqual(['learner', 1]);
  });

  it('works with `openJobs`', async () => {
    const { options, keep } = await setup(1);
    const jobs = keep(await openJobs(options('app-0')));
    await jobs.member.ready();
    expect(jobs.member.status().members).toEqual(['app-0']);
  });

  it('works with `openStreams`, and restores records to a pod that lost its volume', async () => {
    const { options, keep } = await setup(3);
    const open = async (pod: string) => keep(await openStreams({ ...options(pod), trailingEntries: 0 }));
    const [first, second, third] = [await open('app-0'), await open('app-1'), await open('app-2')];
    await Promise.all([first, second, third].map(({ member }) => member.ready()));
    await first.stream<string>('notes').append({ data: 'kept' });
    await third.close();
    for (const { member } of [first, second])
      await member.node.read().then(
        () => member.node.snapshot(),
        () => {},
      );
    rmSync(options('app-2').directory, { recursive: true });
    const again = await open('app-2');
    await again.member.ready();
    expect(again.member.status().members).toEqual(INITIAL_PODS);
    expect(again.member.status().snapshotIndex).toBeGreaterThan(0); // so the records were transferred as files
    const { directory } = options('app-2');
    const files = readdirSync(directory).filter((name) => name.endsWith('.records'));
    expect(files.some((name) => readFileSync(join(directory, name)).includes('kept'))).toBe(true);
  });

  it('adopts a cluster bootstrapped with `members`, through a rolling restart', async () => {
    const { port, common, options, keep } = await setup(3);
    const members = Object.fromEntries(INITIAL_PODS.map((id) => [id, `${id}.${DOMAIN}:${port}`]));
    const stores = await Promise.all(
      INITIAL_PODS.map(async (id) => keep(await openStore({ ...common(id), id, members }))),
    );
    await stores[0]!.put('a', 'kept');
    for (const [at, pod] of INITIAL_PODS.entries()) {
      await stores[at]!.close();
      await keep(await openStore(options(pod))).ready();
    }
    const added = keep(await openStore(options('app-3')));
    await added.ready();
    expect((await added.get('a'))?.text).toBe('kept');
  });

  it('rejects Multi-Paxos without leaking the port or the directory lock', async () => {
    const { options, keep } = await setup(1);
    const opening = openMemberOn({ ...options('app-0'), state }, (parts) => MultiPaxosNode.open(parts));
    await expect(opening).rejects.toMatchObject({ code: 'invalid-option', option: 'statefulSet' });
    await keep(await openMember({ ...options('app-0'), state })).ready();
  });

  it.each([
    { id: 'a' },
    { members: {} },
    { join: true },
    { rejoin: true },
    { newCluster: true },
    { checkQuorum: false },
  ])('cannot be combined with %j', async (more) => {
    const { options } = await setup(3);
    const refusal = { code: 'invalid-option', option: Object.keys(more)[0] };
    await expect(openStore({ ...options('app-0'), ...more })).rejects.toMatchObject(refusal);
  });
});
