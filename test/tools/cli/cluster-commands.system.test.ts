import { describe, expect, it } from 'vitest';
import { isThorough } from '../../support/budget.ts';
import { bundledForTests } from '../../e2e/process/bundle.ts';
import { MEMBERS, startGuideCluster, Operator, SLOW_POLL } from './operator.ts';

const program = bundledForTests(['src/tools/cli/main.ts']);
const START_C = 'quorate cluster start --id c --directory /var/lib/quorate/c';
const TOKEN = 'sixteen-characters-and-more';

/** Starts a single-member cluster. */
async function startSingleMember(flags = ''): Promise<Operator> {
  const operator = await Operator.open(program('main'));
  await operator.type('export QUORATE_MEMBERS=c=10.0.0.3:4100');
  await operator.type(`sh -c 'echo ${TOKEN} > /var/lib/token'`);
  await operator.type(`${START_C} ${flags}`);
  return operator;
}

describe('quorate cluster', { timeout: 120_000 }, () => {
  it.runIf(isThorough)('keeps running after its stdout and stderr are closed', async () => {
    const operator = await startGuideCluster(program('main'));
    for (const { child } of operator.members.values())
      for (const stream of [child.stdout, child.stderr]) stream!.destroy();
    await operator.type('quorate cluster transfer b');
    await operator.type('quorate cluster transfer c');
    await operator.expectHealthy(MEMBERS);
  });

  it.runIf(isThorough)('refuses to remove a live member while another is dead', async () => {
    const operator = await startGuideCluster(program('main'));
    await operator.kill('c');
    const { code, text } = await operator.run('quorate cluster remove b');
    expect([code, text]).toEqual([1, expect.stringContaining('start or remove c first')]);
  });

  it.runIf(isThorough)('refuses to rejoin under the name of a running member', async () => {
    const operator = await startGuideCluster(program('main'));
    const second = `QUORATE_MEMBERS=${MEMBERS.replace('10.0.0.3', '10.0.0.4')} ${START_C}-again --rejoin`;
    expect(await operator.run(second)).toMatchObject({ code: 1, text: expect.stringContaining('[member-running]') });
    await operator.expectHealthy(MEMBERS);
  });

  it.runIf(isThorough)(
    'starts with --rejoin while its peers are down if the member still has its journal',
    async () => {
      const operator = await startGuideCluster(program('main'));
      await operator.kill('a', 'b', 'c');
      await operator.type(`${START_C} --rejoin`);
      await operator.type('quorate cluster start --id a --directory /var/lib/quorate/a');
      expect(await operator.run('quorate kv get greeting')).toEqual({ code: 0, text: 'hello\n' });
    },
  );

  it.runIf(isThorough)('promotes a member to voter after an interrupted rejoin', async () => {
    const operator = await startGuideCluster(program('main'));
    await operator.type('quorate cluster add c=10.0.0.3:4100 --learner');
    await operator.kill('c');
    await operator.type(`${START_C} --rejoin`);
    await operator.expectHealthy(MEMBERS);
  });

  it.runIf(isThorough)('leaves the directory empty when --rejoin is given the wrong cluster name', async () => {
    const operator = await startGuideCluster(program('main'));
    await operator.kill('c');
    await operator.type('rm -r /var/lib/quorate/c');
    const misspelt = operator.start(`${START_C} --rejoin --cluster shop`);
    await expect.poll(() => misspelt.text, SLOW_POLL).toContain('refuse');
    misspelt.child.kill('SIGINT');
    await misspelt.ended;
    await operator.type(`${START_C} --rejoin`);
    await operator.expectHealthy(MEMBERS);
  });

  it.runIf(isThorough)('reports that the cluster has the wrong address for a member', async () => {
    const operator = await startGuideCluster(program('main'));
    await operator.type('quorate cluster add c=10.0.0.9:4100');
    const told = operator.localize('the other members connect to it at 10.0.0.9:4100');
    expect((await operator.run('quorate cluster status')).text).toContain(told);
    await expect.poll(() => operator.members.get('c')!.text, SLOW_POLL).toContain(told);
  });

  it.runIf(isThorough)('reports that a listed node is not a member', async () => {
    const operator = await startGuideCluster(program('main'));
    await operator.type('quorate cluster remove c');
    expect((await operator.run('quorate cluster status')).text).toContain(
      'NOTE c is in your list, but it is not a member',
    );
  });

  it('serves probes and metrics without a token, but requires the token for the status', async () => {
    const operator = await startSingleMember('--http-port 0 --token-file /var/lib/token');
    const [url] = /http:[^;]+/.exec(operator.members.get('c')!.text)!;
    await expect.poll(async () => (await fetch(`${url}readyz`)).status, SLOW_POLL).toBe(200);
    expect(await (await fetch(`${url}metrics`)).text()).toMatch(
      /^quorate_raft_has_leader.* 1$[^]*^quorate_store_bytes/m,
    );
    const statusWith = async (token: string) =>
      (await fetch(`${url}cluster`, { headers: { authorization: `Bearer ${token}` } })).status;
    expect([await statusWith('wrong'), await statusWith(TOKEN)]).toEqual([401, 200]);
  });

  it('exits with 0 on SIGTERM while the status page and the etcd gateway are open', async () => {
    const member = (await startSingleMember('--http-port 0 --etcd-port 0')).members.get('c')!;
    member.child.kill('SIGTERM');
    expect(await member.ended).toBe(0);
  });

  it('exits with 1 when the HTTP port is already in use', async () => {
    const operator = await startSingleMember();
    const taken = operator.localize('10.0.0.3:4100').split(':')[1]!;
    const flags = `--member d=10.0.0.4:4100 --etcd-port 0 --http-port ${taken}`;
    const failed = await operator.run(`quorate cluster start --id d --directory /var/lib/quorate/d ${flags}`);
    expect(failed).toEqual({ code: 1, text: expect.stringContaining('[address-in-use]') });
  });
});

describe('quorate lock --wait', { timeout: 60_000 }, () => {
  it.runIf(isThorough)('gives up when the store is unavailable', async () => {
    const operator = await Operator.open(program('main'));
    const { code, text } = await operator.run('quorate lock job --wait 0.1 --member a=10.0.0.1:4100 -- true');
    expect([code, text]).toEqual([1, expect.stringContaining('check that the store runs')]);
  });
});

describe('a command whose output is closed', { timeout: 60_000 }, () => {
  it('exits `kv watch` with 0 at the next change', async () => {
    const operator = await startSingleMember();
    await operator.type('quorate kv put greeting hello');
    const watch = operator.start('quorate kv watch');
    await expect.poll(() => watch.text, SLOW_POLL).toContain('hello');
    watch.child.stdout!.destroy();
    await operator.type('quorate kv put greeting again');
    expect(await watch.ended).toBe(0);
  });

  it.runIf(process.platform === 'linux')('exits with 1 when stdout is redirected to a full device', async () => {
    const { code, text } = await (await Operator.open(program('main'))).run('quorate help > /dev/full');
    expect([code, text]).toEqual([1, expect.stringContaining('standard output cannot be written')]);
  });
});
