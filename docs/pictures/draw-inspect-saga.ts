/**
 * Takes `inspect-saga.png`: the status page for a saga whose compensation keeps failing. Needs Chromium.
 * Run: node docs/pictures/draw-inspect-saga.ts
 */
import { openApp } from 'quorate/app';
import { openInspection } from 'quorate/inspect/node';
import { FinalError, saga } from 'quorate/transaction';
import { chromium } from 'playwright-core';

const refuse = (message: string) => () => Promise.reject(new FinalError(message, { outcome: 'failed' }));
const order = saga('order', async (step, { item }: { item: string }) => {
  await step('reserve', () => `${item} in aisle 4`, { undo() {} });
  await step('charge', () => 'payment 8841', { undo: refuse('the card account is closed') });
  await step.event('packed');
  await step('ship', refuse('the address does not exist'));
});

const token = 'a-token-for-the-picture';
await using app = await openApp('memory:', { onError() {} });
app.sagas.work([order]);
await using inspection = await openInspection(app, { token });
await app.sagas.start(order, 'order-1042', { item: 'desk lamp' });
await app.sagas.send('order-1042', 'packed', 'parcel 17');

const executablePath = process.env['CHROMIUM'] ?? '/usr/bin/chromium';
const browser = await chromium.launch({ executablePath, args: ['--no-sandbox'] });
const page = await browser.newPage({ viewport: { width: 1180, height: 760 } });
await page.goto(`${inspection.url}#token=${token}`);
await page.click('.stalled a');
await page.waitForSelector('.timeline');
// The stack trace is left out, since it has the paths of this machine.
const { y: height } = (await page.locator('h3:text-is("Stack trace")').boundingBox())!;
const clip = { x: 0, y: 0, width: 1180, height };
await page.screenshot({ path: 'docs/pictures/inspect-saga.png', fullPage: true, clip });
await browser.close();
