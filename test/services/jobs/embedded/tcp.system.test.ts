import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { inspect } from '../../../../src/entries/inspect.ts';
import type { MemberJobs } from '../../../../src/entries/jobs/embedded.ts';
import { connectJobs, openJobs } from '../../../../src/entries/jobs/node.ts';
import { jobEngineCases } from '../../../../src/entries/testing.ts';
import { freePorts } from '../../../e2e/process/free-ports.ts';
import { runCases, sampleOf } from '../../../tools/testing/conformance/run-cases.ts';

const folder = mkdtempSync(join(tmpdir(), 'quorate-jobs-'));
afterAll(() => rmSync(folder, { recursive: true, force: true }));

async function addresses(...ids: string[]): Promise<Record<string, string>> {
  const ports = await freePorts(ids.length);
  return Object.fromEntries(ids.map((id, at) => [id, `127.0.0.1:${ports[at]!}`]));
}

describe('a three-member jobs cluster over TCP', () => {
  let members: Record<string, string>;
  let opened: MemberJobs[];
  beforeAll(async () => {
    members = await addresses('a', 'b', 'c');
    opened = await Promise.all(
      Object.keys(members).map((id) => openJobs({ id, members, directory: join(folder, id) })),
    );
    await Promise.all(opened.map(({ member }) => member.ready()));
  });
  afterAll(async () => {
    for (const jobs of opened) await jobs.close();
  });

  const open = async () => (await connectJobs({ members })).engine;
  runCases(sampleOf(jobEngineCases({ place: () => ({ open }) })));

  it("runs a client's job on a member, and serves status and backup requests", async () => {
    await using client = await connectJobs({ members });
    await using _ = opened[1]!.queue<number>('squares').work(({ input }) => input ** 2);
    const squares = client.queue<number, number>('squares');
    expect(await squares.result((await squares.add(7)).id)).toBe(49);
    expect((await client.cluster.clusterStatus()).leader).toMatch(/^[abc]$/);
    await inspect({ member: opened[0]!.member }).close();
    await client.cluster.backUp(join(folder, 'backup'));
  });
});

it('a member drains its workers before stopping, and keeps their results across a restart', async () => {
  const options = { id: 'lone', members: await addresses('lone'), directory: join(folder, 'lone') };
  const jobs = await openJobs(options);
  await jobs.queue('mail').addMany([
    { input: 1, id: 'first' },
    { input: 2, id: 'second' },
  ]);
  await new Promise((resolve) => jobs.queue('mail').work(() => (resolve(jobs.close()), 'sent')));
  await using again = await openJobs(options);
  expect(await again.queue('mail').get('first')).toMatchObject({ state: 'done', result: 'sent' });
  expect(await again.queue('mail').get('second')).toMatchObject({ state: 'waiting', attempts: 0 });
});
