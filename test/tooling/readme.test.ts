import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { GuideProgram } from './guide-program.js';

const ids = ['a', 'b', 'c'];

describe('the first program of the README', () => {
  let program: GuideProgram;
  beforeAll(async () => void (program = await GuideProgram.open('README.md', 4100)), 120_000);
  afterAll(() => program.close());

  it('has 25 lines at most', () => {
    expect(program.text.trimEnd().split('\n').length).toBeLessThanOrEqual(25);
  });

  it('goes on when a member is killed, which then comes back', async () => {
    const members = ids.map((id) => program.start(id));
    await Promise.all(ids.map((id, i) => members[i]!.said(`${id} is ready`)));
    const client = program.start();
    await client.said('stored 1');
    members[0]!.child.kill('SIGKILL');
    await client.said(`stored ${client.printed.length + 2}`);
    await program.start('a').said('a is ready');
  });
});

describe('the job of the guide to coordination', () => {
  let program: GuideProgram;
  beforeAll(async () => void (program = await GuideProgram.open('docs/guide/coordination.md', 4110)), 120_000);
  afterAll(() => program.close());

  it('runs in one process, and in another one when that is killed', async () => {
    const running = new Map(ids.map((id) => [id, program.start(id)]));
    const worker = (): Promise<string> =>
      Promise.any(Array.from(running, ([id, { said }]) => said(`${id} works`).then(() => id)));
    const first = await worker();
    expect([...running.values()].filter(({ printed }) => printed.length > 0)).toHaveLength(1);
    running.get(first)!.child.kill('SIGKILL');
    running.delete(first);
    expect(await worker()).not.toBe(first);
  });
});
