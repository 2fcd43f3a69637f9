import { writeFileSync } from 'node:fs';
import { describe, expect, it } from 'vitest';
import { isThorough } from '../../support/budget.ts';
import { bundledForTests } from '../../e2e/process/bundle.ts';
import { MEMBERS, startGuideCluster, SLOW_POLL, type Operator } from './operator.ts';

const program = bundledForTests(['src/tools/cli/main.ts']);
const START_C = 'quorate cluster start --id c --directory /var/lib/quorate/c';

async function expectData(operator: Operator): Promise<void> {
  expect(await operator.run('quorate kv get greeting')).toEqual({ code: 0, text: 'hello\n' });
}

async function takeToken(operator: Operator): Promise<bigint> {
  return BigInt((await operator.run('quorate lock job -- printenv QUORATE_TOKEN')).text);
}

describe('disaster recovery guide', { timeout: 180_000 }, () => {
  it.runIf(isThorough)('replaces a member that lost its disk, under the same name and under a new name', async () => {
    const operator = await startGuideCluster(program('main'));
    const next = operator.read('disasters/lost-disk');
    await operator.kill('c');
    await operator.type('rm -r /var/lib/quorate/c');
    await next();
    expect(await operator.run(START_C)).toMatchObject({ code: 1, text: expect.stringContaining('[journal-lost]') });
    await next();
    await operator.expectHealthy(MEMBERS);
    await operator.kill('c');
    await next();
    await operator.expectHealthy('a=10.0.0.1:4100,b=10.0.0.2:4100,d=10.0.0.4:4100');
    await operator.kill('a');
    await expectData(operator);
  });

  it.runIf(isThorough)('bootstraps a new cluster from the only surviving member', async () => {
    const operator = await startGuideCluster(program('main'));
    const next = operator.read('disasters/lost-majority');
    await operator.kill('b', 'c');
    await next();
    await operator.kill('a');
    await next();
    await next();
    await expectData(operator);
  });

  it('restores a backup and keeps fencing tokens increasing', async () => {
    const operator = await startGuideCluster(program('main'));
    const next = operator.read('disasters/restore');
    await next();
    await takeToken(operator);
    const last = await takeToken(operator);
    await operator.kill('a', 'b', 'c');
    await next();
    await next();
    await expectData(operator);
    expect(await takeToken(operator)).toBeGreaterThan(last);
  });

  it.runIf(isThorough)("recovers a member after a full disk and raises the store's size limit", async () => {
    const operator = await startGuideCluster(program('main'));
    const next = operator.read('disasters/full-disk');
    await operator.kill('c');
    await operator.type(START_C, `trap '' XFSZ; ulimit -f 64`);
    await operator.type(`quorate kv put reports/last-year ${'x'.repeat(100_000)}`);
    expect(await operator.members.get('c')!.ended).toBe(1);
    await next();
    await next();
    await next();
    await operator.kill('c');
    await next();
    await operator.type('quorate cluster transfer c');
    expect((await operator.run('quorate cluster status')).text).toContain('of at most 1000000000');
  });

  it.runIf(isThorough)('replaces the log of a member that runs on a stale copy of its disk', async () => {
    const operator = await startGuideCluster(program('main'));
    const next = operator.read('disasters/old-copy');
    await operator.kill('c');
    await operator.type('cp -r /var/lib/quorate/c /backups/snapshot');
    await operator.type(START_C);
    await operator.type('quorate kv put later yes');
    await expect
      .poll(async () => (await operator.run('quorate cluster status')).text, SLOW_POLL)
      .toMatch(/^c .* 0 entries/m);
    await operator.kill('c');
    await operator.type('rm -r /var/lib/quorate/c');
    await operator.type('mv /backups/snapshot /var/lib/quorate/c');
    await operator.type(START_C);
    await operator.kill('c');
    await next();
    await operator.expectHealthy(MEMBERS);
  });

  it.runIf(isThorough)('changes the address of one member, then of all members', async () => {
    const operator = await startGuideCluster(program('main'));
    const next = operator.read('disasters/new-addresses');
    await operator.kill('c');
    await next();
    await operator.expectHealthy('a=10.0.0.1:4100,b=10.0.0.2:4100,c=10.0.1.3:4100');
    await operator.kill('a', 'b', 'c');
    await next();
    await operator.expectHealthy('a=10.0.2.1:4100,b=10.0.2.2:4100,c=10.0.2.3:4100');
    await expectData(operator);
  });

  it.runIf(isThorough)('detects a wrong clock, and stops reporting it once corrected', async () => {
    const operator = await startGuideCluster(program('main'));
    const next = operator.read('disasters/wrong-clock');
    const clock = `const { now } = Date; let ms = 3600000; Date.now = () => now() + ms; process.on('SIGUSR2', () => (ms = 0));`;
    writeFileSync(operator.localize('/var/lib/clock.cjs'), clock);
    await operator.kill('c');
    await operator.type(`NODE_OPTIONS=--require=/var/lib/clock.cjs ${START_C}`);
    await expect.poll(async () => (await operator.run('quorate cluster status')).text, SLOW_POLL).toContain('clock');
    await next();
    await next();
    operator.members.get('c')!.child.kill('SIGUSR2');
    await next();
  });
});
