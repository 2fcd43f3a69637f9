import { expect, it, onTestFinished } from 'vitest';
import { isInstalled } from '../../support/servers/installed.ts';
import { postgresUrl, startPostgres } from '../../support/servers/postgres.ts';
import { bundledForTests } from '../../e2e/process/bundle.ts';
import { freePorts } from '../../e2e/process/free-ports.ts';
import { MEMBERS, Operator, SLOW_POLL, type RunningCommand } from './operator.ts';

const program = bundledForTests(['src/tools/cli/main.ts']);
const example = bundledForTests(['examples/shop/main.ts']);

/** The processes of the example shop, and what their customers saw. */
class Shops {
  readonly confirmed: string[] = [];
  readonly #operator: Operator;
  readonly #started: RunningCommand[] = [];
  #ports: number[] = [];

  constructor(operator: Operator) {
    this.#operator = operator;
  }

  async start(ids: string, folder: string, variables = ''): Promise<void> {
    for (const [at, port] of (await freePorts(ids.length)).entries()) {
      const own = `ID=${ids[at]} DATA=${folder}/${ids[at]} PORT=${port}`;
      this.#started.push(this.#operator.start(`${variables} ${own} "${process.execPath}" ${example('main')}`));
      this.#ports.push(port);
    }
  }

  async listening(): Promise<void> {
    for (const shop of this.#started) await expect.poll(() => shop.text, SLOW_POLL).toContain('the shop is at');
  }

  async call(method: string, input: unknown, turn = 0): Promise<unknown> {
    const url = `http://127.0.0.1:${this.#ports[turn % this.#ports.length]}/shop/${method}`;
    const headers = { 'content-type': 'application/json' };
    const response = await fetch(url, { method: 'POST', headers, body: JSON.stringify(input) });
    if (!response.ok) throw new Error(await response.text());
    return response.json();
  }

  /** Places 12 orders, round-robin across the processes. */
  async sell(): Promise<void> {
    await this.listening();
    for (let n = 0; n < 12; n++) this.confirmed.push(String(await this.call('order', { user: `user-${n % 5}` }, n)));
  }

  async expectAllMailedOnce(): Promise<void> {
    const mailed = () => this.#started.flatMap(({ text }) => text.match(/(?<=^mailed )\S+/gm) ?? []).sort();
    await expect.poll(mailed, SLOW_POLL).toEqual([...this.confirmed].sort());
    expect(new Set(this.confirmed).size).toBe(this.confirmed.length);
  }

  async stop(signal: NodeJS.Signals): Promise<void> {
    for (const { child } of this.#started) child.kill(signal);
    for (const { ended } of this.#started) await ended;
    this.#ports = [];
  }
}

it.runIf(isInstalled('postgres'))(
  'the example shop scales out, is restored and moves to PostgreSQL by following the guide',
  { timeout: 240_000 },
  async () => {
    const postgres = await startPostgres();
    onTestFinished(() => postgres.stop());
    const operator = await Operator.open(program('main'));
    const next = operator.read('outgrowing', (block) => block.replace(/postgres:\S+/, postgresUrl(postgres.port)));
    const shops = new Shops(operator);
    await operator.type(`sh -c 'umask 077; echo 0123456789abcdefghij > secret'`);

    await shops.start('a', '/var/lib/quorate', 'QUORATE_URL=quorate://a=10.0.0.1:4100?secret-file=secret');
    await shops.listening();
    await shops.call('restock', 100);
    await shops.sell();

    await shops.start('bc', '/var/lib/quorate', `JOIN=1 QUORATE_URL=quorate://${MEMBERS}?secret-file=secret`);
    await next();
    await operator.expectHealthy(MEMBERS);
    await shops.sell();
    await shops.expectAllMailedOnce();

    // Mail jobs pile up from here on, so the backup and the move must preserve them.
    await operator.type('quorate jobs pause mails');
    await shops.sell();
    await next();
    await shops.stop('SIGKILL');
    await next();
    await shops.start('abc', '/var/lib/shop-2');
    await shops.sell();
    expect(await shops.call('summary', undefined)).toEqual({ stock: 52, sold: 48 });

    const token = async () =>
      BigInt((await operator.run('quorate lock books -- printenv QUORATE_TOKEN')).text.match(/^\d+$/m)![0]);
    const oldToken = await token();
    await expect
      .poll(async () => (await operator.run('quorate stream groups --json')).text, SLOW_POLL)
      .not.toMatch(/"lag":[1-9]/);
    await next();
    await next();
    await shops.stop('SIGTERM');
    await shops.start('ab', 'unused', 'QUORATE_URL=$NEW_URL');
    await shops.listening();
    await next();
    await operator.type('quorate jobs resume mails');
    await shops.sell();
    await shops.expectAllMailedOnce();
    expect(await token()).toBeGreaterThan(oldToken);
  },
);
