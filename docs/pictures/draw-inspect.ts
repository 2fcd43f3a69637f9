/**
 * Takes `inspect.png`: the page of quorate/inspect for a store of three members, of which one is down. Needs Chromium, and the ports 4901 to 4903.
 * Run: node docs/pictures/draw-inspect.ts
 */
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Mutex } from 'quorate/coordination';
import { openStore } from 'quorate/coordination/node';
import { coordinationPart } from 'quorate/inspect';
import { openInspection } from 'quorate/inspect/node';
import { chromium } from 'playwright-core';

const token = 'a-token-for-the-picture';
const folder = await mkdtemp(join(tmpdir(), 'quorate-picture-'));
const members = { 'berlin-1': '127.0.0.1:4901', 'oslo-1': '127.0.0.1:4902', 'paris-1': '127.0.0.1:4903' };
const opening = Object.keys(members).map((id) => openStore({ id, members, directory: join(folder, id) }));
const opened = await Promise.all(opening);
const inspections = await Promise.all(
  opened.map((member) => openInspection({ member, locks: coordinationPart(member) }, { token })),
);
await Promise.all(opened.map((member) => member.ready()));

const away = opened.findIndex((member) => member.status().role === 'follower');
const store = opened[(away + 1) % 3]!;
await Promise.all(Array.from({ length: 120 }, (_, i) => store.put(`orders/${i}`, 'x'.repeat(50_000))));
const grant = await new Mutex(store, 'nightly-report', { owner: 'worker-7' }).lock();
await inspections[away]!.close();
await opened[away]!.close();

const executablePath = process.env['CHROMIUM'] ?? '/usr/bin/chromium';
const browser = await chromium.launch({ executablePath, args: ['--no-sandbox'] });
const page = await browser.newPage({ viewport: { width: 1180, height: 760 } });
await page.goto(`${inspections[(away + 1) % 3]!.url}#token=${token}`);
await page.waitForSelector('h1:has-text("works without")');
await page.waitForSelector('.events li:has-text("cannot be reached")');
await page.screenshot({ path: 'docs/pictures/inspect.png', fullPage: true });
await browser.close();
await grant.release();
for (const inspection of inspections) await inspection.close();
for (const member of opened) await member.close();
await rm(folder, { recursive: true });
