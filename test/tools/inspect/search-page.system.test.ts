import { chromium, type Browser, type Page } from 'playwright-core';
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { openApp, type App } from 'quorate/app';
import { openInspection } from 'quorate/inspect/node';
import { FinalError, saga } from 'quorate/transaction';
import { findProgram, isInstalled } from '../../support/servers/installed.ts';
import { postgresUrl, startPostgres } from '../../support/servers/postgres.ts';
import { TOKEN } from './ask.ts';
import { ORDER, startOrderIncident } from './order-incident.ts';

const quiet = { onError() {}, log() {} };

describe.runIf(isInstalled('chromium'))('the search on the status page', () => {
  let browser: Browser;
  beforeAll(async () => {
    const args = ['--no-sandbox', '--disable-gpu', '--disable-background-networking', '--disable-component-update'];
    browser = await chromium.launch({ executablePath: findProgram('chromium')!, args });
  });
  afterAll(() => browser.close());

  async function open(url: string): Promise<App> {
    const app = await openApp(url, quiet);
    onTestFinished(() => app.close());
    return app;
  }

  async function visit(app: App, query = ''): Promise<Page> {
    const inspection = await openInspection(app, { token: TOKEN });
    const page = await browser.newPage({ viewport: { width: 1280, height: 800 } });
    const errors: unknown[] = [];
    page.on('pageerror', (error) => errors.push(error));
    onTestFinished(async () => {
      await page.close();
      await inspection.close();
      expect(errors).toEqual([]);
    });
    await page.goto(`${inspection.url}${query}#token=${TOKEN}`);
    return page;
  }

  async function confirm(page: Page, button: string): Promise<string | null> {
    await page.click(button);
    await page.click('dialog .go');
    const result = await page.textContent('dialog [data-outcome]');
    await page.click('dialog button:text-is("Close")');
    return result!.trim();
  }

  /** Repairs the incident of `app` from the page of `operator`. */
  async function repairOrder(app: App, operator: App): Promise<void> {
    const fix = await startOrderIncident(app);
    const shipping = app.streams.stream('orders').group('shipping');
    await expect.poll(async () => (await shipping.status()).stuck, { timeout: 120_000, interval: 500 }).toBeDefined();
    const page = await visit(operator);
    await page.waitForSelector('td:text-is("waiting")');
    expect(await page.textContent('body')).not.toContain('ommitting');
    expect(await page.evaluate(() => document.documentElement.scrollHeight)).toBeLessThanOrEqual(1600);

    await page.fill('#find input', ORDER);
    await page.click('#find button');
    await page.waitForSelector('text=5 found, 5 with a problem');
    const states = ['Dead', 'Failing', 'Dead letter', 'Stuck', 'Stuck compensating'];
    expect((await page.locator('.problem b').allTextContents()).sort()).toEqual(states.sort());
    expect(await page.locator('.problem pre:has-text("order-incident.ts")').count()).toBe(5);

    expect(await confirm(page, '.problem button:text-is("Retry now")')).toMatch(/^The record has failed again: Cannot/);
    fix();
    for (const [label, text] of Object.entries({
      'Retry now orders': 'The group is no longer stuck on this record.',
      'Run now invoices': 'Moved up 1 job.',
      'Retry mails': 'Retried 1 job.',
      'Replay orders': 'The record was handled, and is no longer a dead letter.',
      [`Retry ${ORDER}`]: 'Requested the next attempt. The saga shows how it ends.',
    }))
      expect(await confirm(page, `[aria-label^="${label}"]`)).toBe(text);
    await page.waitForSelector('text=5 found, 0 with a problem');
    await page.waitForSelector('body[data-level="well"]');
  }

  it('shows the five problems of an order, and repairs each', { timeout: 180_000 }, async () => {
    const app = await open('memory:');
    await repairOrder(app, app);
  });

  it.runIf(isInstalled('postgres'))(
    'does so on PostgreSQL, from an app without workers',
    { timeout: 180_000 },
    async () => {
      const server = await startPostgres();
      onTestFinished(() => server.stop());
      await repairOrder(await open(postgresUrl(server.port)), await open(postgresUrl(server.port)));
    },
  );

  it.each([
    ['a\r\nb', 'a\\r\\nb'],
    ['  a', '  a'],
    ['a\u2069\u202eb', 'a\\u2069\\u202eb'],
  ])('shows the id %j, and sends it unchanged', async (id, shown) => {
    const app = await open('memory:');
    const mail = app.jobs.queue('mail');
    await mail.addMany([id, 'a', 'ab'].map((id) => ({ id, input: 1 })));
    const refuse = () => Promise.reject(new FinalError('no'));
    const order = saga('order', async (step) => step('charge', () => {}, { undo: refuse }).then(refuse));
    app.sagas.work([order]);
    await app.sagas.start(order, id);
    const page = await visit(app);
    expect(await page.textContent('.stalled bdi')).toBe(shown);
    await page.goto(new URL(`?${new URLSearchParams({ view: 'find', id })}`, page.url()).href);
    expect(await confirm(page, '.problem button:text-is("Cancel")')).toBe('Cancelled 1 job.');
    expect(await confirm(page, '.problem button:text-is("Settle")')).toBe('Done.');
    expect((await mail.list('dead')).jobs.map((job) => job.id)).toEqual([id]);
  });

  it('says that a result is partial, and runs all retries of a queue', async () => {
    const app = await open('memory:');
    const mail = app.jobs.queue('mail', { backoffMs: 3_600_000, maxBackoffMs: 3_600_000 });
    await mail.addMany(Array.from({ length: 30 }, (_, input) => ({ input, key: 'busy', delayMs: 3_600_000 })));
    await mail.addMany([{ input: 1 }, { input: 2 }]);
    const worker = mail.work(() => Promise.reject(new Error('down')));
    await expect.poll(async () => (await mail.counts()).delayed).toBe(3); // only the first job of a key counts
    await worker.close();
    const page = await visit(app, '?view=find&id=busy');
    expect(await page.textContent('.stalled')).toMatch(/^This result is partial.* in mail after the first 25\.$/);
    await page.goto(new URL('?part=jobs&view=jobs&queue=mail&state=delayed', page.url()).href);
    expect(await confirm(page, 'text=Run all retries now')).toBe('Done. Retries that are due now: 2.');
  });
});
