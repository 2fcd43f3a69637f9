/** In a browser, the status page states only what it has just read. */
import type { Browser, Page } from 'playwright-core';
import { afterAll, beforeAll, describe, expect, it, onTestFinished, vi } from 'vitest';
import { openApp, type App } from 'quorate/app';
import { openInspection } from 'quorate/inspect/node';
import { MemoryJournal } from 'quorate/storage/memory';
import { memorySegmentFiles } from 'quorate/stream/embedded';
import { FinalError, saga } from 'quorate/transaction';
import { MemoryNetwork } from 'quorate/transport/memory';
import { openAppReplica } from '../../../src/services/app/embedded/member.ts';
import { launchChromium } from '../../e2e/browser/chromium.ts';
import { isInstalled } from '../../support/servers/installed.ts';
import { TOKEN } from './ask.ts';
import { JumpingClock } from './jumping-clock.ts';

const quiet = { onError() {}, log() {} };
const SLOW = { timeout: 30_000 };
const fail = (): Promise<void> => Promise.reject(new Error('down'));
const RETRYING = { from: 'start', maxAttempts: Infinity, backoffMs: 50, maxBackoffMs: 50 } as const;

/** Shortens the pauses between polls, which last 2 to 5 s. */
const FAST_POLLS = `{
  const { setTimeout } = window;
  window.setTimeout = (run, ms) => setTimeout(run, ms >= 2000 && ms <= 5000 ? 200 : ms);
}`;

describe.runIf(isInstalled('chromium'))('the live status page', { timeout: 90_000 }, () => {
  let browser: Browser;
  beforeAll(async () => void (browser = (await launchChromium())!));
  afterAll(() => browser.close());

  async function open(clock = new JumpingClock()): Promise<App> {
    const app = await openApp('memory:', { ...quiet, clock });
    onTestFinished(() => app.close());
    return app;
  }

  async function visit(parts: Parameters<typeof openInspection>[0], path: string, token = TOKEN): Promise<Page> {
    const inspection = await openInspection(parts, { token });
    const page = await browser.newPage();
    const errors: unknown[] = [];
    page.on('pageerror', (error) => errors.push(error));
    onTestFinished(async () => {
      await page.close();
      await inspection.close();
      expect(errors).toEqual([]);
    });
    await page.addInitScript(FAST_POLLS);
    await page.goto(inspection.url + path);
    return page;
  }

  const signedIn = (query = ''): string => `${query}#token=${TOKEN}`;
  const searchFor = (id: string): string => signedIn(`?view=find&id=${id}`);

  /** Waits until the result has these rows, in any order. */
  const expectRows = (page: Page, ...rows: string[]) =>
    expect
      .poll(async () => (await page.locator('.view .problem > div > p').allTextContents()).sort(), SLOW)
      .toEqual(rows.sort());

  async function outlastPolls(page: Page): Promise<void> {
    for (let poll = 0; poll < 5; poll++) await page.waitForResponse('**/overview');
  }

  async function confirm(page: Page, label: string, fill = async (): Promise<unknown> => null): Promise<string> {
    await page.click(`button[aria-label^="${label}"]`);
    await fill();
    await page.click('dialog .go');
    const result = await page.textContent('dialog [data-outcome]');
    await page.click('dialog button:text-is("Close")');
    return result!;
  }

  it('follows a retried job whose handler outlasts several polls, until it is dead or done', async () => {
    const app = await open();
    const [mails, handler] = [app.jobs.queue('mails', { maxAttempts: 1 }), vi.fn(fail)];
    mails.work(handler);
    await mails.add(0, { id: 'order-1-mail' });
    const page = await visit(app, searchFor('order-1'));
    for (const [state, end] of Object.entries({ Dead: fail, Done: async () => {} })) {
      const gate = Promise.withResolvers<void>();
      onTestFinished(() => gate.resolve());
      handler.mockImplementationOnce(() => gate.promise.then(end));
      expect(await confirm(page, 'Retry mails')).toBe('Retried 1 job.');
      await outlastPolls(page);
      await expectRows(page, 'Running order-1-mail · job in mails');
      gate.resolve();
      await expectRows(page, `${state} order-1-mail · job in mails`);
    }
    await mails.remove(['order-1-mail']);
    await expectRows(page, 'No longer stored order-1-mail · job in mails');
  });

  it("shows a colleague's repair in a list", async () => {
    const app = await open();
    const mails = app.jobs.queue('mails');
    await mails.cancel([(await mails.add(0, { id: 'a' })).id]);
    const page = await visit(app, signedIn('?part=jobs&view=jobs&queue=mails&state=dead'));
    await page.waitForSelector('td:text-is("dead")');
    await outlastPolls(page);
    await mails.retry(['a']);
    await page.waitForSelector('text=There are none.');
  });

  it('shows an aborted saga as compensating, and then with the error of its compensation', async () => {
    const app = await open();
    const gate = Promise.withResolvers<void>();
    onTestFinished(() => gate.resolve());
    const undo = () => gate.promise.then(() => Promise.reject(new FinalError('the account is closed')));
    const order = saga('order', (step) => step('charge', () => 1, { undo }).then(() => step.event('packed')));
    app.sagas.work([order]);
    await app.sagas.start(order, 'ben/order-2');
    const page = await visit(app, searchFor('order-2'));
    await page.waitForSelector('small:has-text("event packed")');
    await confirm(page, 'Abort', () => page.fill('[name="reason"]', 'out of stock'));
    await outlastPolls(page);
    await expectRows(page, 'Compensating ben/order-2 · saga order');
    gate.resolve();
    await expectRows(page, 'Stuck compensating ben/order-2 · saga order');
    expect(await page.textContent('.problem summary')).toContain('the account is closed');
  });

  it('shows a record in one row while it is stuck, a dead letter, and consumed', async () => {
    const clock = new JumpingClock();
    const app = await open(clock);
    const [orders, handler] = [app.streams.stream('orders', { partitions: 1 }), vi.fn(fail)];
    await orders.append({ id: 'order-2-paid', data: 0 });
    orders.consume('hooks', handler, RETRYING);
    await expect.poll(() => handler.mock.calls.length).toBeGreaterThan(1);
    await clock.untilStuck(orders.group('hooks'));
    const page = await visit(app, searchFor('order-2'));
    await confirm(page, 'Skip');
    await expectRows(page, 'Dead letter order-2-paid · record in hooks of orders');
    handler.mockResolvedValue();
    await confirm(page, 'Replay');
    await expectRows(page, 'Consumed order-2-paid · record in hooks of orders');
  });

  it('says that the search could not run without a majority, and recovers with the cluster', async () => {
    const network = new MemoryNetwork();
    const members = { a: null, b: null, c: null };
    const disks = new Map<string, object>();
    const start = async (id: string) => {
      const disk = { journal: new MemoryJournal(), files: memorySegmentFiles(), ...disks.get(id) };
      disks.set(id, disk);
      const member = await openAppReplica({ ...quiet, ...disk, transport: network.transport(id), members });
      const stop = (): Promise<void> => member.close().then(() => member.store.transport.close());
      onTestFinished(stop);
      return { jobs: member.jobs, stop };
    };
    const [{ jobs }, ...others] = await Promise.all([start('a'), start('b'), start('c')]);
    await jobs.queue('mails').add(0, { id: 'order-3' });
    const page = await visit({ jobs }, searchFor('order-3'));
    await expectRows(page, 'Waiting order-3 · job in mails');
    for (const { stop } of others) await stop();
    await expectRows(page, 'Not known order-3 · job in mails');
    expect(await page.textContent('.title .actions')).toBe('The search could not run.');
    await page.reload();
    expect(await page.textContent('.title .actions')).toBe('The search could not run.');
    await start('b');
    await expectRows(page, 'Waiting order-3 · job in mails');
    expect(await page.textContent('.title .actions')).toBe('1 found, 0 with a problem.');
  });

  it("finds an order's items under the ids that the guides teach, and no other order's", async () => {
    const app = await open();
    const [mails, orders] = [app.jobs.queue('mails', { maxAttempts: 1 }), app.streams.stream('orders')];
    const order = saga('order', (step) => step.event('packed'));
    mails.work(fail);
    app.sagas.work([order]);
    orders.consume('hooks', fail, { from: 'start', maxAttempts: 1 });
    for (const id of ['order-6', 'order-61']) {
      await mails.addMany([id, `${id}-invoice`].map((id) => ({ id, key: 'ben', input: 0 })));
      await orders.append({ key: 'ben', id: `${id}-paid`, data: 0 });
      await app.sagas.start(order, id);
    }
    await expectRows(
      await visit(app, searchFor('order-6')),
      'Dead order-6 · job in mails',
      'Dead order-6-invoice · job in mails',
      'Dead letter order-6-paid · record in hooks of orders',
      'Waiting order-6 · saga order',
    );
  });

  it("finds a record behind a stuck one, and opens no other order's buttons", async () => {
    const clock = new JumpingClock();
    const app = await open(clock);
    const orders = app.streams.stream('orders', { partitions: 2 });
    const ids = Array.from({ length: 9 }, (_, index) => `order-${index}`);
    await orders.append(ids.map((id) => ({ key: id, id: `${id}-paid`, data: 0 })));
    const failed = new Set<number>();
    orders.consume('hooks', ({ partition }) => (failed.add(partition), fail()), RETRYING);
    await expect.poll(() => failed.size).toBe(2);
    const stuck = await clock.untilStuck(orders.group('hooks'), 2);
    const behind = ids.find((id) => stuck.every(({ key }) => key !== id))!;
    const page = await visit(app, searchFor(behind));
    await expectRows(page, `Behind a stuck record ${behind}-paid · record in hooks of orders`);
    expect(await page.textContent('.title .actions')).toBe('Partial: 1 found, 1 with a problem.');
    await page.goto(new URL(`?view=find&id=${stuck[1]!.key}`, page.url()).href);
    await page.click('.view .problem a');
    await page.waitForSelector('text=Show 1 other stuck record');
    expect(await page.locator('.title:has-text("Skip") h2').allTextContents()).toEqual([
      `Stuck on record ${stuck[1]!.id}`,
    ]);
  });

  it('says why "Retry all" retried nothing, and logs each command with its arguments', async () => {
    const app = await open();
    await app.jobs.queue('mails').cancel([(await app.jobs.queue('mails').add(0)).id]);
    const page = await visit(app, signedIn());
    expect(await confirm(page, 'Retry all')).toMatch(/^Retried 0 jobs\. Left out 1 job that someone cancelled/);
    expect(await confirm(page, 'Clear', () => page.selectOption('dialog select', 'dead'))).toBe('Removed 1 job.');
    await page.waitForSelector(
      '.events span:text-is("operator ran the command clear (queue: mails, state: dead): done")',
    );
  });

  it('says whether the replay of one of several dead letters has worked', async () => {
    const app = await open();
    const [orders, handler] = [app.streams.stream('orders', { partitions: 1 }), vi.fn(fail)];
    await orders.append(['a', 'b', 'c'].map((id) => ({ id, data: 0 })));
    orders.consume('hooks', handler, { from: 'start', maxAttempts: 1 });
    await expect.poll(async () => (await orders.group('hooks').status()).dead).toBe(3);
    const page = await visit(app, signedIn('?part=streams&view=dead-letter&stream=orders&group=hooks&id=b'));
    expect(await confirm(page, 'Replay')).toBe('The record has failed again: down');
    handler.mockResolvedValue();
    expect(await confirm(page, 'Replay')).toBe('The record was handled, and is no longer a dead letter.');
    await page.waitForSelector('.view p:has-text("This record is no longer a dead letter.")');
  });

  const part = { status: () => ({ count: 3 }) };

  it.each(['another-token-than-that', `“${TOKEN}”`])(
    'says that the token %s was refused, and asks again',
    async (token) => {
      const page = await visit({ part }, '');
      await page.waitForSelector('h1:text-is("This page needs a token.")');
      await page.fill('input', token);
      await page.keyboard.press('Enter');
      await page.waitForSelector('h1:text-is("That token was refused.")');
      await page.fill('input', TOKEN);
      await page.keyboard.press('Enter');
      await page.waitForSelector('dd:text-is("3")');
    },
  );

  it.each(['a+token/of+a&test==', 'a-token-with-100%'])(
    'takes the token %s from the URL of an open page',
    async (token) => {
      const page = await visit({ part }, '', token);
      await page.waitForSelector('form.token');
      await page.evaluate((token) => void (location.hash = `token=${token}`), token);
      await page.waitForSelector('dd:text-is("3")');
      expect(new URL(page.url()).hash).toBe('');
    },
  );

  it('calls the outcome of a command unknown until it answers', async () => {
    const gate = Promise.withResolvers<object>();
    const commands = { flush: { description: 'Flushes.', run: () => gate.promise } };
    const page = await visit({ part: { ...part, commands } }, signedIn());
    await page.clock.install();
    await page.click('[data-steer="part"]');
    await page.click('dialog li button');
    await page.click('dialog .go');
    await page.clock.fastForward(10_000);
    expect(await page.textContent('[data-outcome="unknown"]')).toMatch(/^No answer after 10 s/);
    gate.resolve({ flushedRows: 2 });
    expect(await page.textContent('[data-outcome="done"]')).toBe('Done: flushed rows 2.');
  });

  it("keeps a queue's counts and buttons on the screen of a phone", async () => {
    const app = await open();
    await app.jobs.queue('order-confirmation-mails').add(0);
    const page = await visit(app, signedIn());
    await page.setViewportSize({ width: 375, height: 700 });
    for (const selector of ['td a[href$="state=dead"]', '[aria-label^="Pause"]', '[aria-label^="Clear"]']) {
      const { x, width } = (await page.locator(selector).boundingBox())!;
      expect(x + width, selector).toBeLessThanOrEqual(375);
    }
  });
});
